"""Parses and evaluates the PromQL subset for alerting rules; errors name what is unsupported."""
