"""The notebook API for self-healing: ``deployment.healing``."""
