"""The rows under a verdict. This module imports nothing, for commands that must start fast."""

from __future__ import annotations

from collections.abc import Iterable, Iterator


def as_rows(rows: Iterable[tuple[str, str]]) -> Iterator[str]:
    """One line for each label and text, without rows whose text is empty."""
    return (f"  {label:<12} {text}" for label, text in rows if text)
