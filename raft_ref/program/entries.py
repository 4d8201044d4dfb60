"""Reads the entries of a program's log, in whatever form its adapter returns them.

Only an entry's term and the clients' *values* in it count. Each write has a unique value, such as
``v0017``, which can be found in a command of any encoding that keeps texts as they are. All else is
left out, since it may differ between the servers' copies, as a time of arrival does.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from typing import TypedDict

from raft_ref.program import values
from raft_ref.program.values import AdapterMistake, plain

VALUE = re.compile(r"v[0-9]{4}")
"""Matches the beginning of each value that a client writes."""
_TERM_NAMES = "term", "Term"
_INDEX_NAMES = "index", "Index"
_DEEPEST = 10


class Entry(TypedDict):
    """A ``protocol.Entry``: a term, and the clients' values, joined by commas."""

    Term: int
    Values: str


def listed(given: object, where: str) -> list[object]:
    """Return the entries of the list that is named ``where``, as they are."""
    if isinstance(given, str | bytes | Mapping) or not isinstance(given, Iterable):
        raise AdapterMistake(f"{where} is {given!r:.60}: give a list of entries")
    return [*given]


def read_entry(given: object, where: str) -> Entry:
    """Return the term and the values of an entry of the list that is named ``where``.

    >>> read_entry((2, b"set x v0017"), "State.log")
    {'Term': 2, 'Values': 'v0017'}
    >>> read_entry({"term": 3, "batch": ["v0002", "v0001"]}, "State.log")
    {'Term': 3, 'Values': 'v0002,v0001'}
    """
    term = _field(given, _TERM_NAMES)
    if term is None and isinstance(given, tuple | list) and len(given) == 2:
        term = given[0]
    elif term is None and type(plain(given)) is int:
        term = given
    if (number := values.number(f"the term of an entry of {where}", term)) is None:
        raise AdapterMistake(
            f"{where} has the entry {given!r:.60}: give a pair of a term and a command, or a dict "
            "or an object with a term"
        )
    return {"Term": number, "Values": ",".join(dict.fromkeys(_values_in(given, _DEEPEST)))}


def index_of(given: object) -> int | None:
    """Return the index that an entry has as a field, if any."""
    return values.number("the index of an entry of State.log", _field(given, _INDEX_NAMES))


def _field(given: object, names: tuple[str, ...]) -> object:
    for name in names:
        found = given.get(name) if isinstance(given, Mapping) else getattr(given, name, None)
        # Each tuple has a method index.
        if found is not None and not callable(found):
            return found
    return None


def _values_in(given: object, depth: int) -> Iterator[str]:
    """Yield the clients' values in a text, or in the parts of a container or an object."""
    if isinstance(found := plain(given), str):
        yield from VALUE.findall(found)
    elif depth == 0 or isinstance(found, int | float | None):
        return
    elif isinstance(found, tuple | list):
        for part in found:
            yield from _values_in(part, depth - 1)
    elif isinstance(found, Mapping):
        # The servers may list the fields of one entry in different orders.
        for _, part in sorted(found.items(), key=lambda item: str(item[0])):
            yield from _values_in(part, depth - 1)
    elif fields := getattr(found, "__dict__", None):
        yield from _values_in(fields, depth - 1)
    else:
        yield from VALUE.findall(repr(found))
