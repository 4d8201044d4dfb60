"""Runs that are stored, because finding them takes long."""
