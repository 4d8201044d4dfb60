"""The rows under a verdict. This module imports little, for commands that must start fast."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from raft_ref.files.text import abridged


def as_line(text: str) -> str:
    """A line of a result, which may quote users and adapters: `printable`, and not too long."""
    return abridged(text, 4000)


def as_rows(rows: Iterable[tuple[str, str]]) -> Iterator[str]:
    """One line for each label and text, without rows whose text is empty."""
    return (f"  {label:<12} {as_line(text)}" for label, text in rows if text)
