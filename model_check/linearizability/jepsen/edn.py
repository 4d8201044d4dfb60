"""Parses EDN line by line, with what Clojure's printer adds to it.

The library ``edn_format`` does not fit: it takes 0.2 ms for each of Jepsen's maps and 0.16 s to
start, needs the whole text at once, and refuses tags such as ``#object`` that it was not told of.

Keywords and symbols become their text, vectors and lists tuples, and maps dictionaries. A set
becomes a text that is the same for equal sets. Tags are dropped.

>>> first_form('#jepsen.history.Op{:f :cas, :value [1 ("a" nil)]} ; a comment')
{':f': ':cas', ':value': (1, ('a', None))}
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

from raft_ref.files.errors import TOO_DEEP
from raft_ref.files.limits import MAX_LINE, MAX_NESTING, size

_TOKEN = re.compile(
    r"""[\s,\x1a]*+(
        "(?:[^"\\]++|\\.)*+(?:"|\\?$) | ;.* | \#[{_] | \#<[^>]*> | \\.\w*
        | [^\s,\x1a"();\[\]{}]++ | .
    )""",
    re.VERBOSE | re.DOTALL,
)
_STRING = re.compile(r'"(?:[^"\\]++|\\.)*+"', re.DOTALL)
_ESCAPE = re.compile(r"\\(u[0-9a-fA-F]{4}|.)", re.DOTALL)
_ESCAPED = dict(zip("ntrbf", "\n\t\r\b\f", strict=True))
_CLOSING = {"[": "]", "(": ")", "{": "}", "#{": "}"}
_ATOMS = "##", "#<", "#'"
"""Other tokens that begin with # are tags, as is that before a regular expression."""
_DISCARD = object()


class NotEdn(ValueError):
    """A text is no EDN. The arguments are the cause and the remedy."""


class EdnParser:
    """Gives the forms of a text. With ``is_wrapped``, one vector or list may be around them."""

    def __init__(self, *, is_wrapped: bool = False) -> None:
        self._is_wrapped = is_wrapped
        self.wrapper: str | None = None
        """The bracket that will close the vector or list; empty once it has."""
        self.unfinished: list[tuple[str, list[Any]]] = []
        """The collections that are open, and a string that goes on in the next line."""
        self._discards: list[int] = []
        """The depth of each ``#_`` whose form is still to come."""
        self._length = 0

    @property
    def is_between_forms(self) -> bool:
        """Whether the next line can be read without this parser."""
        return not self.unfinished and not self._discards and self.wrapper != ""

    def feed(self, line: str) -> Iterator[Any]:
        """The forms that end in the next line.

        Raises:
            NotEdn: if it cannot be parsed.
        """
        unfinished = self.unfinished
        self._length = len(line) + (self._length if unfinished else 0)
        if self._length > MAX_LINE:
            cause = f"the record is longer than {size(MAX_LINE)}, which is the limit"
            raise NotEdn(cause, "look for a bracket or a quote that is not closed")
        if unfinished and unfinished[-1][0] == '"':
            line = '"\n' + line
        for token in _TOKEN.findall(line.rstrip(" \t,\x1a")):
            value = token if token[0] == ":" else self._value(token)
            if value is _DISCARD:
                continue
            if self._discards and self._discards[-1] == len(unfinished):
                self._discards.pop()
            elif unfinished:
                unfinished[-1][1].append(value)
            else:
                yield value

    def _value(self, token: str) -> Any:
        """The value that ends with a token, or `_DISCARD` if none does."""
        first = token[0]
        if token in _CLOSING:
            self._open(token)
        elif first in "])}":
            return self._close(token)
        elif first == '"':
            return self._string(token)
        elif token == "#_":  # noqa: S105 - no password
            self._discards.append(len(self.unfinished))
        elif first != ";" and not first.isspace() and (first != "#" or token[:2] in _ATOMS):
            return atom(token)
        return _DISCARD

    def _open(self, bracket: str) -> None:
        if self._is_wrapped and not self.unfinished and not self._discards:
            if self.wrapper == "":
                raise NotEdn("a second history begins here", "put each run in a file of its own")
            if self.wrapper is None and bracket in "[(":
                self.wrapper = _CLOSING[bracket]
                return
        if len(self.unfinished) >= MAX_NESTING:
            raise NotEdn(*TOO_DEEP)
        self.unfinished.append((bracket, []))

    def _close(self, bracket: str) -> Any:
        if not self.unfinished and bracket == self.wrapper:
            self.wrapper = ""
            return _DISCARD
        if not self.unfinished or _CLOSING.get(self.unfinished[-1][0]) != bracket:
            raise NotEdn(f"it is not valid EDN: {bracket} does not match", "correct the brackets")
        opening, items = self.unfinished.pop()
        if opening == "#{":
            return f"#{{{' '.join(sorted(map(as_text, items)))}}}"
        if opening != "{":
            return tuple(items)
        if len(items) % 2:
            raise NotEdn("it is not valid EDN: a key of a map has no value", "add it")
        keys = (each if type(each) is str else as_text(each) for each in items[::2])
        return dict(zip(keys, items[1::2], strict=True))

    def _string(self, token: str) -> Any:
        is_open = bool(self.unfinished) and self.unfinished[-1][0] == '"'
        parts = self.unfinished.pop()[1] if is_open else []
        if _STRING.fullmatch(token):
            return _unescaped("".join(parts) + token[1:-1])
        parts.append(token[1:])
        self.unfinished.append(('"', parts))
        return _DISCARD


def _unescaped(text: str) -> str:
    def character(found: re.Match[str]) -> str:
        return chr(int(found[1][1:], 16)) if found[1][1:] else _ESCAPED.get(found[1], found[1])

    if "\\" not in text:
        return text
    units = _ESCAPE.sub(character, text).encode("utf-16", "surrogatepass")
    return units.decode("utf-16", "surrogatepass")  # which joins the halves of a character


def atom(token: str) -> Any:
    """The value of a number or of nil; the text of anything else."""
    if token == "nil":  # noqa: S105 - no password
        return None
    if token[0] in "0123456789+-":
        try:
            return int(token.removesuffix("N"))
        except ValueError:
            with suppress(ValueError):
                number = float(token.removesuffix("M"))
                return number if abs(number) < float("inf") else token
    return token


def first_form(text: str) -> Any:
    """The value that a text begins with.

    Raises:
        NotEdn: if there is none.
    """
    for value in EdnParser().feed(text):
        return value
    raise NotEdn("the value is missing or cut off", "complete the line, or remove it")


def as_text(value: object) -> str:
    """A value as EDN. Equal values have equal texts."""
    if isinstance(value, tuple):
        return f"[{' '.join(map(as_text, value))}]"
    if isinstance(value, dict):
        return f"{{{', '.join(sorted(f'{key} {as_text(each)}' for key, each in value.items()))}}}"
    if isinstance(value, str) and value[:1] not in (":", "#") and value not in ("true", "false"):
        return f'"{value}"'
    return "nil" if value is None else str(value)
