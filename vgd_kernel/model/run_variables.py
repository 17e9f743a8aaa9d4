"""Environment variables that tell the code of a job's run which time it is for."""

DUE_TIME_VARIABLE = "VGD_DUE_TIME"
"""The environment variable with a job run's due time, in ISO 8601 in the job's zone."""

DUE_PARAMETER_VARIABLE = "VGD_DUE_PARAMETER"
"""The environment variable that names the parameter for the due time, if any."""

DATE_PLACEHOLDER = "{date}"
"""In the name of a file that a node writes: the date of the due time, or today outside of jobs."""
