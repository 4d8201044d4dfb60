"""Programs to read, run and copy. Each is one file, and needs only the standard library."""
