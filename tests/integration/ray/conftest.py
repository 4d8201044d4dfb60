"""The fixture that builds other implementations."""

from tests.support.peers import build

__all__ = ["build"]
