"""Functions on message values: property paths, typed inputs, JSON and previews."""
