"""Tables that the flows of a machine share, and that become equal on all workers."""
