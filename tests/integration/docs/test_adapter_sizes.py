"""The how-to gives the real sizes of adapters."""

from __future__ import annotations

import re

from tests.support.paths import PEERS, ROOT

SOURCES = {".c", ".cjs", ".erl", ".go", ".h", ".py"}


def lines_of(peer: str) -> int:
    files = (it for it in (PEERS / peer).iterdir() if it.suffix in SOURCES and it.stem != "mutants")
    return sum(len(each.read_text("utf-8").splitlines()) for each in files)


def test_each_size_is_that_of_the_adapter() -> None:
    page = (ROOT / "docs/how-to/write-an-adapter.md").read_text("utf-8")
    rows = re.findall(r"^\| \[.*\]\(\.\./\.\./tests/peers/(\w+)\) .*\| ([\d,]+) \|$", page, re.M)
    assert "etcd" in dict(rows)
    assert dict(rows) == {peer: f"{50 * round(lines_of(peer) / 50):,}" for peer, _ in rows}
