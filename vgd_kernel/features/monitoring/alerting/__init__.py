"""Alerting rules, the state of alerts, and the grouping of their notifications. No I/O."""
