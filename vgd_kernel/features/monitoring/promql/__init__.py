"""The part of PromQL that alerts are written in; the rest is refused by name."""
