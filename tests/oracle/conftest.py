"""Fixtures of the tests of the oracle."""

from tests.support.peers import build

__all__ = ["build"]
