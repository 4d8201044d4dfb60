"""Everything that `model_check` keeps only for earlier releases."""
