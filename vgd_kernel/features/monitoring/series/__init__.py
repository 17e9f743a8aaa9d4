"""The platform's time series: stored in SQLite, and exported to InfluxDB or VictoriaMetrics."""
