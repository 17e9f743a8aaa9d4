"""What all protocols share: credentials, time-outs, retries, circuit breakers, dead letters."""
