"""The subset of PromQL for alerting rules; anything else is refused by name."""
