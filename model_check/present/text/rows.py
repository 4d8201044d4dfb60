"""Formats the labelled rows that follow a verdict, such as `` servers 3``.

This module imports little, so that commands which use it start fast.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from raft_ref.files.text import abridged


def as_line(text: str) -> str:
    """Return ``text`` as one line of bounded length, with control characters escaped.

    The text may quote a user's file or the output of the program under test.
    """
    return abridged(text, 4000)


def as_rows(rows: Iterable[tuple[str, str]]) -> Iterator[str]:
    """Yield an aligned line for each label and text, skipping rows whose text is empty."""
    return (f"  {label:<12} {as_line(text)}" for label, text in rows if text)
