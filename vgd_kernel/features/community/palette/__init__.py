"""Community nodes for people: finding packages on npm, installing them, their original forms."""
