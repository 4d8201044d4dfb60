"""Leases (dissertation §6.4.1). A lease confirms a read, so its evidence is in `reads`."""
