"""The notebook API for publishing tools and inspecting outgoing calls."""
