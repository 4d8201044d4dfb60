"""Everything that `spec` keeps only for earlier releases."""
