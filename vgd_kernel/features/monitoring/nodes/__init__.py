"""The InfluxDB nodes."""
