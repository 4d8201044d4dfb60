"""Finds the code that runs inside the program under test, and connects its Raft to the checker.

An adapter is a small program that links a Raft, and lets the checker feed its servers one event at
a time. Most of that code is in Go, Rust or Java, and lies in the repository's ``adapters/``.

- `libraries/` finds the finished adapters for public Raft libraries.
- `kits/` reads the network, disk and clock that a user's adapter in Go or Rust builds on.
- `skeletons/` reads a small Raft with its adapter in each language, from which users start.

`model_check.building` builds this code, and `model_check.stepped` talks to it.
"""

from pathlib import Path

_HERE = Path(__file__).parent
SOURCES = _HERE if (_HERE / "kits/go/go.mod").is_file() else _HERE.parents[1] / "adapters"
"""The folder with that code: this package in a wheel, and ``adapters/`` in a checkout."""
