"""Time series of the platform: kept in SQLite, and handed on to InfluxDB or VictoriaMetrics."""
