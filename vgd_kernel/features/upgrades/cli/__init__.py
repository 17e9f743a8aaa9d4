"""The ``vgd device upgrade`` command."""
