"""The features: one folder for each."""
