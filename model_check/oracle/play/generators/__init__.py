"""Random runs of the core, one module for each kind."""
