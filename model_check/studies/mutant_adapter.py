"""``python -m model_check.studies.mutant_adapter``: see `model_check.oracle.adapter.core`."""

from model_check.oracle.adapter.core import main

__all__ = ["main"]

if __name__ == "__main__":
    main()
