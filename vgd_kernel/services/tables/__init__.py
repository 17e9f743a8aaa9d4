"""Serializes pandas tables for transfer to other processes."""
