"""Environment variables that tell the code of a job's run which time it is for."""

DUE_TIME_VARIABLE = "VGD_DUE_TIME"
"""The due time of the run, as ISO 8601 with the UTC offset of the job's zone."""

DUE_PARAMETER_VARIABLE = "VGD_DUE_PARAMETER"
"""The name of the parameter that gets the due time; may be empty."""

DATE_PLACEHOLDER = "{date}"
"""In the name of a file that a node writes: the date of the due time, or today outside of jobs."""
