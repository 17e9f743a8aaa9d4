"""The cache, outbox and table nodes, which store data on the local disk."""
