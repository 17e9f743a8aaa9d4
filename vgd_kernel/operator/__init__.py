"""The public names of the Kubernetes operator, whose code is in `features.kubernetes`."""
