"""The notebook, job, notify and send email nodes."""
