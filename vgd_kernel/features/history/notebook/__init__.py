"""The notebook API for the history of jobs' runs and deployments' messages."""
