"""``python -m model_check.studies.mutant_adapter``: see `model_check.stepped.protocol.core`."""

from model_check.stepped.protocol.core import main

__all__ = ["main"]

if __name__ == "__main__":
    main()
