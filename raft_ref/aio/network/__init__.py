"""A server's network in memory. The checker decides which messages arrive, and when."""
