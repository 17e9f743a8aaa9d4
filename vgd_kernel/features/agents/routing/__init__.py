"""The router's implementation: credentials, timeouts, retries, circuit breakers, dead letters."""
