"""Adapters in Python run in the process of these tests, as in `tests.stepped`."""

from tests.stepped.conftest import _small  # noqa: F401
