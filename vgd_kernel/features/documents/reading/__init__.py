"""Documents: files and pages read into texts that know their page, heading or row."""
