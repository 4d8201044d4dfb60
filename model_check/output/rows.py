"""Formats labelled rows, such as ``  servers     3``, as aligned lines."""

from collections.abc import Iterable, Iterator

from model_check.output.answer import Row
from raft_ref.support.text import abridged

INDENT = 14
"""The column at which the text of a row begins."""


def as_line(text: str) -> str:
    """Return ``text`` as one line of bounded length, with control characters escaped.

    The text may quote a user's file or the output of the program under test.
    """
    return abridged(text, 4000)


def label_column(label: str) -> str:
    """Return what precedes the text of a row with this ``label``."""
    return f"  {as_line(label)} ".ljust(INDENT)


def as_rows(rows: Iterable[Row]) -> Iterator[str]:
    """Yield a line for each row that has a text."""
    return (label_column(label) + as_line(text) for label, text in rows if text)


def by_label(rows: Iterable[Row]) -> dict[str, list[str]]:
    """Return the distinct, non-empty texts of each label, in their order."""
    texts: dict[str, list[str]] = {}
    for label, text in dict.fromkeys(rows):
        if text:
            texts.setdefault(label, []).append(text)
    return texts


def joined(texts: Iterable[str]) -> str:
    """Return ``texts`` as one list: of names with commas, of phrases with semicolons.

    >>> joined(["reads", "snapshots"]), joined(["3 servers", "no proof"])
    ('reads, snapshots', '3 servers; no proof')
    """
    texts = list(texts)
    separator = "; " if any(" " in text for text in texts) else ", "
    return separator.join(texts)


def count(number: int, singular: str, plural: str | None = None) -> str:
    """Return ``number`` with the right form of a noun.

    >>> count(1, "run"), count(1200, "entry", "entries")
    ('1 run', '1,200 entries')
    """
    noun = singular if number == 1 else plural or f"{singular}s"
    return f"{number:,} {noun}"
