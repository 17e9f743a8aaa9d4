"""The objects of this feature in a notebook."""
