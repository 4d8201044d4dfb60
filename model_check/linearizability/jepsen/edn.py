"""Parses EDN line by line, with what Clojure's printer adds to it.

The library ``edn_format`` does not fit: it takes 0.2 ms for each of Jepsen's maps and 0.16 s to
start, needs the whole text at once, and refuses tags such as ``#object`` that it was not told of.

`edn_values` says how values are represented. Metadata is dropped, as is the tag of an event.

>>> first_form('{:f :cas, :value [1 ("a" nil)]} ; a comment')
{':f': ':cas', ':value': (1, ('a', None))}
"""

import re
from collections.abc import Iterable, Iterator
from typing import Any

from model_check.linearizability.jepsen.edn_values import as_text, atom, string, tagged
from raft_ref.support.errors import TOO_DEEP
from raft_ref.support.limits import MAX_LINE, MAX_NESTING, size
from raft_ref.support.utf8 import STRAY

_TOKEN = re.compile(
    r"""[\s,\x1a]*+(
        "(?:[^"\\]++|\\.)*+(?:"|\\?$) | ;.* | \#[{_^] | \#<[^>]*> | \\.\w* | \^
        | [+-]?[0-9][^\s,\x1a"();\[\]{}\\^\#]*+  # unlike a name, a number ends before a hash
        | (?:[^\s,\x1a"();\[\]{}\\^]++|[\x85\xa0\u2007\u202f])++  # no spaces to Clojure
        | . | \Z
    )""",
    re.VERBOSE | re.DOTALL,
)
_STRING = re.compile(r'"(?:[^"\\]++|\\.)*+"', re.DOTALL)
_ESCAPE = re.compile(r"\\(u[0-9a-fA-F]{4}|[0-7]{1,3}|.)", re.DOTALL)
_ESCAPED = dict(zip('ntrbf"\\', '\n\t\r\b\f"\\', strict=True))
_CLOSING = {"[": "]", "(": ")", "{": "}", "#{": "}"}
_ATOMS = "##", "#<", "#'"
"""Other tokens that begin with # are tags, as is that before a regular expression."""
_DROPPING = "#_", "^", "#^"
"""The prefixes whose next form is dropped: a discarded form, or metadata."""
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
        self._prefixes: list[tuple[int, str]] = []
        """Each tag, ``#_`` or ``^`` whose form is still to come, after its depth."""
        self._length = 0

    @property
    def is_between_forms(self) -> bool:
        """Whether the next line can be read without this parser."""
        return not self.unfinished and not self._prefixes and self.wrapper != ""

    @property
    def is_in_string(self) -> bool:
        """Whether the next line continues a string."""
        return bool(self.unfinished) and self.unfinished[-1][0] == '"'

    def feed(self, line: str, line_end: str = "\n") -> Iterator[Any]:
        """The forms that end in the next line. The ``line_end`` before it may be part of a string.

        Raises:
            NotEdn: if it cannot be parsed.
        """
        unfinished = self.unfinished
        self._length = len(line) + (self._length if unfinished else 0)
        if self._length > MAX_LINE:
            cause = f"the record is longer than {size(MAX_LINE)}, which is the limit"
            raise NotEdn(cause, "look for a bracket or a quote that is not closed")
        if self.is_in_string:
            line = f'"{line_end}{line}'
        tokens = [token for token in _TOKEN.findall(line) if token and token[0] != ";"]
        if STRAY.search(line) and any(map(STRAY.search, tokens)):
            raise NotEdn("it is not UTF-8", "convert it")
        for token in tokens:
            value = token if token[0] == ":" else self._value(token)
            while self._prefixes and value is not _DISCARD and self._prefix:
                value = _prefixed(self._prefixes.pop()[1], value)
            if value is _DISCARD:
                continue
            if unfinished:
                unfinished[-1][1].append(value)
            else:
                yield value

    @property
    def _prefix(self) -> str:
        """The innermost prefix of the next form; empty if it has none."""
        depth, prefix = self._prefixes[-1] if self._prefixes else (0, "")
        return prefix if depth == len(self.unfinished) else ""

    def _value(self, token: str) -> Any:
        """The value that ends with a token, or `_DISCARD` if none does."""
        first = token[0]
        if token in _CLOSING:
            self._open(token)
        elif first in "])}":
            return self._close(token)
        elif first == '"':
            return self._string(token)
        elif first in "#^" and token[:2] not in _ATOMS:
            if len(self._prefixes) >= MAX_NESTING:
                raise NotEdn(*TOO_DEEP)
            if self.unfinished or not self._is_wrapped or token in _DROPPING:
                self._prefixes.append((len(self.unfinished), token))
        else:
            return atom(token)
        return _DISCARD

    def _open(self, bracket: str) -> None:
        if self._is_wrapped and not self.unfinished and not self._prefixes:
            if self.wrapper == "":
                raise NotEdn("a second history begins here", "put each run in a file of its own")
            if self.wrapper is None and bracket in "[(":
                self.wrapper = _CLOSING[bracket]
                return
        if len(self.unfinished) >= MAX_NESTING:
            raise NotEdn(*TOO_DEEP)
        self.unfinished.append((bracket, []))

    def _close(self, bracket: str) -> Any:
        if self._prefixes and self._prefix:
            raise NotEdn(f"it is not valid EDN: no value follows {self._prefix}", "add it")
        if not self.unfinished and bracket == self.wrapper:
            self.wrapper = ""
            return _DISCARD
        if not self.unfinished or _CLOSING.get(self.unfinished[-1][0]) != bracket:
            raise NotEdn(f"it is not valid EDN: {bracket} does not match", "correct the brackets")
        opening, items = self.unfinished.pop()
        if opening == "#{":
            return f"#{{{' '.join(sorted(set(map(as_text, items))))}}}"
        if opening != "{":
            return tuple(items)
        if len(items) % 2:
            raise NotEdn("it is not valid EDN: a key of a map has no value", "add it")
        return _map(
            [e if type(e) is str and e[:1] == ":" else as_text(e) for e in items[::2]], items[1::2]
        )

    def _string(self, token: str) -> Any:
        parts = self.unfinished.pop()[1] if self.is_in_string else []
        if _STRING.fullmatch(token):
            text = "".join(parts) + token[1:-1]
            return string(text if self._prefix == "#" else _unescaped(text))
        parts.append(token[1:])
        self.unfinished.append(('"', parts))
        return _DISCARD


def _unescaped(text: str) -> str:
    def character(found: re.Match[str]) -> str:
        escape = found[1]
        if escape[0] in "01234567":
            return chr(int(escape, 8))
        return chr(int(escape[1:], 16)) if escape[1:] else _ESCAPED.get(escape, found[0])

    if "\\" not in text:
        return text
    units = _ESCAPE.sub(character, text).encode("utf-16", "surrogatepass")
    return units.decode("utf-16", "surrogatepass")  # which joins the halves of a character


def _map(keys: list[str], values: Iterable[Any]) -> dict[str, Any]:
    found = dict(zip(keys, values, strict=True))
    if len(found) < len(keys):
        raise NotEdn("it is not valid EDN: a map has a key twice", "remove one")
    return found


def _prefixed(prefix: str, value: Any) -> Any:
    if prefix in _DROPPING:
        return _DISCARD
    if prefix.startswith("#:") and type(value) is dict:
        return _map([_qualified(prefix[2:], key) for key in value], value.values())
    return tagged(prefix, value)


def _qualified(namespace: str, key: str) -> str:
    """A key of ``#:namespace{...}``. The namespace ``_`` stands for none."""
    if key[0] not in ":'":
        return key
    return key[0] + (key[1:].removeprefix("_/") if "/" in key[2:] else f"{namespace}/{key[1:]}")


def first_form(text: str) -> Any:
    """The value that a text begins with.

    Raises:
        NotEdn: if there is none.
    """
    for value in EdnParser().feed(text):
        return value
    raise NotEdn("the value is missing or cut off", "complete the line, or remove it")
