"""REST routes for metrics, time series and alerts."""
