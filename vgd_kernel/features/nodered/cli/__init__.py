"""The flows file of ``vgd serve``, and the processes that it starts."""
