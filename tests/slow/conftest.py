"""The option ``--shard``, with which ``.ci/slow`` runs a share of a long part's tests; and the
garbage collection of slow tests."""

from __future__ import annotations

import gc
import re
from argparse import ArgumentTypeError

import pytest


def parse_shard(text: str) -> slice:
    """The tests of a shard, as a slice of all. They are dealt in turn, since neighbouring tests
    take similar times."""
    match = re.fullmatch(r"(\d+)/(\d+)", text)
    if not match or not 1 <= int(match[1]) <= int(match[2]):
        raise ArgumentTypeError(f"{text!r} is not a shard; write 2/3 for the second of three")
    return slice(int(match[1]) - 1, None, int(match[2]))


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--shard", type=parse_shard, metavar="K/N", help="every Nth test from the Kth")


def pytest_configure() -> None:
    """Collect garbage rarely: long searches would spend up to a fifth of their time on it."""
    gc.set_threshold(500_000)


def pytest_runtest_teardown() -> None:
    """Free a test's last cycles, which may hold large arrays."""
    gc.collect(0)


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if shard := config.getoption("shard", None):
        # Sorted, so that all shards agree even if the order of collection depends on hashes.
        chosen = set(sorted(items, key=lambda item: item.nodeid)[shard])
        config.hook.pytest_deselected(items=[item for item in items if item not in chosen])
        items[:] = [item for item in items if item in chosen]
