"""Names the fields in which two fingerprints of a server differ.

A fingerprint is any text. Most are JSON, or what a language prints for an object, such as
``Node(term=1, votes={2})`` or ``Raft { term: 1 }``. All of these nest brackets, part their items by
commas or spaces, and put ``=`` or ``:`` after a name. So one lenient reader serves for all.
"""

import re
from dataclasses import dataclass, field

_WORD = re.compile(r""""(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[][(){},=:]|[^][(){},=:\s]+""")
_OPENING = frozenset("([{")
_CLOSING = frozenset(")]}")
_MOST_DEPTH = 20
"""Deeper brackets are read as plain text."""


@dataclass
class _Item:
    """A value with its name, if it has one."""

    name: str = ""
    words: list[str] = field(default_factory=list)
    """The value, without what is in its brackets."""
    parts: list[_Item] = field(default_factory=list)


def _parsed(text: str) -> _Item:
    words = _WORD.findall(text)
    root = _Item(parts=[_Item()])
    enclosing = [root]
    for word, following in zip(words, [*words[1:], ""], strict=False):
        parts = enclosing[-1].parts
        item = parts[-1]
        if word in _OPENING and len(enclosing) < _MOST_DEPTH:
            item.parts.append(_Item())
            enclosing.append(item)
        elif word in _CLOSING and len(enclosing) > 1:
            enclosing.pop()
        elif word == ",":
            parts.append(_Item())
        elif following in ("=", ":"):
            if item != _Item():
                parts.append(_Item())
            parts[-1].name = word.strip("\"'")
        elif word not in ("=", ":"):
            item.words.append(word)
    return root


def _differing(one: _Item, other: _Item, path: tuple[str, ...]) -> list[tuple[str, ...]]:
    """The paths of the smallest items that differ. A grown collection differs as a whole."""
    if one == other:
        return []
    names = [part.name for part in one.parts]
    if one.words != other.words or names != [part.name for part in other.parts]:
        return [path]
    found = []
    for number, (part, its) in enumerate(zip(one.parts, other.parts, strict=True), start=1):
        step = (part.name,) if part.name else (f"item {number}",) * (len(names) > 1)
        found += _differing(part, its, path + step)
    return found


def differing_fields(fingerprint: str, other: str) -> list[str]:
    """The fields that differ; none if the texts have no fields, as digests do.

    >>> differing_fields("Node(term=1, sent={2: 7})", "Node(term=1, sent={2: 8})")
    ['sent.2']
    >>> differing_fields('[1, {"seen": [4]}]', '[1, {"seen": [4, 4]}]')
    ['item 2.seen']
    """
    return [".".join(path) for path in _differing(_parsed(fingerprint), _parsed(other), ()) if path]
