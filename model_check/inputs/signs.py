"""Decides whether a text may be a record, however a program has printed it.

A reader skips the lines that its application logs for people. It must not skip a record that is
damaged, or that was printed in a language's own notation, since the verdict could then be wrong.
Every reader describes its format by `RecordSigns`, and asks `may_be_record` before it skips a line.
"""

import re
from collections.abc import Collection, Mapping
from functools import cached_property
from typing import Any

from model_check.inputs.loggers import plain

_QUOTE = r"""\\*["'“”„‘’`]{1,2}"""
"""It may be escaped, or doubled as in CSV."""
_ASSIGNMENT = r"\s*(?:=>|->|[:=])\s*"
_FIELD = re.compile(rf"(?<![\w-])([\w-]++)(?:{_QUOTE})?{_ASSIGNMENT}|(?<![\w:]):([\w-]++)\s")
"""A name, as JSON, logfmt, EDN and the printed values of the usual languages have it."""
_MOST_CONTEXT = 2
"""The most fields of a format that a logger is taken to add to a record."""


class RecordSigns:
    """The names and words by which the records of a format are known.

    Args:
        marks: the fields that only a record has. A pattern of the name gives the words that it may
            hold, or a pattern of the beginning of its value.
        fields: the names of a record's fields.
        parts: matches a piece of a record that has no mark.
    """

    def __init__(
        self, marks: Mapping[str, str | Collection[str]], fields: Collection[str], parts: str = ""
    ) -> None:
        self.fields = frozenset(fields)
        self.plain_fields = frozenset(map(plain, fields))
        self._marks = marks
        self._parts = parts or "(?!)"

    @cached_property
    def mark(self) -> re.Pattern[str]:
        """Matches a mark from its name on."""
        marks = "|".join(
            rf"(?:{name})(?:(?:{_QUOTE})?{_ASSIGNMENT}|\s+(?=:))(?:{_QUOTE}|:)?"
            f"(?:{value if isinstance(value, str) else _one_of(value)})"
            for name, value in self._marks.items()
        )
        return re.compile(rf"(?<![\w-])(?:{marks})", re.IGNORECASE)

    @cached_property
    def part(self) -> re.Pattern[str]:
        """Matches the ``parts``, and JSON with either half of a mark before another field."""
        words = [word for it in self._marks.values() if not isinstance(it, str) for word in it]
        fields = "|".join(sorted(self.fields))
        half = rf'"(?:{"|".join(self._marks)})":.{{1,40}}|"{_one_of(words)}"'
        return re.compile(rf'{self._parts}|(?:{half}),\s*"(?:{fields})":')


def _one_of(words: Collection[str]) -> str:
    """A pattern for any of the words, with or without its separators."""
    return rf"(?:{'|'.join(sorted(words)).replace('_', '[-_]?') or '(?!)'})(?![\w-])"


def may_be_record(text: str, signs: RecordSigns, *, is_whole: bool = False) -> bool:
    """Whether a text, in which no record was found, may be meant as one.

    It is if it has a mark and another field of the format. A quoted mark or a part suffices, unless
    the text ``is_whole``, and so has lost no field.

    >>> signs = RecordSigns({"e": ["up"]}, ["e", "life"])
    >>> [may_be_record(it, signs) for it in ("e=up life=1", "{E:up Life:1}", "'e': 'up'", "e=up")]
    [True, True, True, False]
    """
    if not is_whole and signs.part.search(text):
        return True
    mark = signs.mark.search(text)
    if mark is None:
        return False
    if not is_whole and re.match(rf"[\w-]+{_QUOTE}", mark[0]):
        return True
    others = (it for it in _FIELD.finditer(text) if not it.start() <= mark.start() < it.end())
    return any(plain(it[1] or it[2]) in signs.plain_fields for it in others)


def is_other_record(text: str, record: Mapping[str, Any], signs: RecordSigns) -> bool:
    """Whether the text beside a record may be another one, and not a logger's context.

    Context agrees with the record, and adds few fields of the format.

    >>> signs = RecordSigns({"e": ["up"]}, ["e", "life"])
    >>> [is_other_record(f"e=up life={it}", {"e": "up", "life": 1}, signs) for it in (1, 2)]
    [False, True]
    """
    if not may_be_record(text, signs):
        return False
    own = {plain(name): value for name, value in record.items()}
    added = set()
    for field in _FIELD.finditer(text):
        name = plain(field[1] or field[2])
        if name not in signs.plain_fields and not signs.mark.match(text, field.start()):
            continue
        if name not in own:
            added.add(name)
        elif type(own[name]) in (int, str):
            same = rf"(?:{_QUOTE}|:)?{re.escape(str(own[name]))}(?![\w-])"
            if not re.compile(same, re.IGNORECASE).match(text, field.end()):
                return True
    return len(added) > _MOST_CONTEXT
