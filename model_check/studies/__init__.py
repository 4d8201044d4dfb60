"""Only the public path of the core's adapter, `mutant_adapter`."""
