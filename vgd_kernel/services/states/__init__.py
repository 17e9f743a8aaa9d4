"""Matches state folders to their project folders, including after a move."""
