"""What spaces, deployments and jobs use of a machine, and the limits that they are held to."""
