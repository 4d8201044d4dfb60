"""Escapes and shortens text from users' files, so that it is safe to print."""

import json
import re
from collections.abc import Collection
from itertools import islice

_COMMAND = re.compile(r"(?<!\S):(?=:[A-Za-z][\w-]*(?:::| ))|#(?=#(?:vso)?\[)")
"""The first character of what a CI runner takes for a command: ::error::, ##[error]. The first form
counts at the beginning of a line, which any word may reach when the text is wrapped."""
_CREDENTIALS = re.compile(r"(?<=://)(?:[^/\s]*|[^/\s:]+:(?!\d+/)[^\s,|@]*)@")
"""A URL's user and password. The second form is a password with a slash, which is no port."""
_UNPARSED_URL = re.compile(r'((?:parse|invalid port) \\?")(?:\w+://|:)[^"\\]*')
"""What Go quotes of a URL that such a password has made invalid."""


def without_credentials(text: str) -> str:
    """``text`` without the user and password of any URL. A token may stand in place of either.

    >>> without_credentials("GET https://me:p@ss@host:80/mod/@v/list, https://token@host")
    'GET https://***@host:80/mod/@v/list, https://***@host'
    """
    return _UNPARSED_URL.sub(r"\1***", _CREDENTIALS.sub("***@", text))


def printable(text: str) -> str:
    r"""``text`` in one line, with escapes for all that a terminal or CI runner would act on.

    >>> print(printable("né\n\x1b[2J"))
    né\n\x1b[2J
    """
    if "::" in text or "##" in text:
        text = _COMMAND.sub(lambda found: f"\\x{ord(found[0]):x}", text)
    if text.isprintable():
        return text
    return "".join(each if each.isprintable() else repr(each)[1:-1] for each in text)


def printable_lines(text: str) -> str:
    """``text`` with its line feeds, and each line `printable`."""
    return "\n".join(map(printable, text.split("\n")))


def printable_json(value: object, indent: int | None = None) -> str:
    """``value`` as JSON in ASCII, which is safe to print, even with lone surrogates."""
    return re.sub(r"#(?=#(?:vso)?\[)|\x7f", _as_escape, json.dumps(value, indent=indent))


def _as_escape(found: re.Match[str]) -> str:
    return f"\\u{ord(found[0]):04x}"


def shortened(text: str, most: int = 120, around: int = 0) -> str:
    """``text``, `printable`; if it is longer, its ``most`` characters near the index ``around``.

    >>> shortened("abcdefghij", 4), shortened("abcdefghij", 4, around=5)
    ('abcd...', '...defg...')
    """
    start = max(0, min(around - most // 2, len(text) - most))
    before, after = "..." * (start > 0), "..." * (start + most < len(text))
    return f"{before}{printable(text[start : start + most])}{after}"


def abridged(text: str, most: int = 600) -> str:
    """``text``, `printable`, without its middle if it is longer than ``most`` characters.

    This suits a message that quotes its input: the place and the remedy remain.

    >>> abridged("abcdefghij", 4)
    'ab ... ij'
    """
    half = most // 2
    return printable(text if len(text) <= most else f"{text[:half]} ... {text[-half:]}")


def listed(items: Collection[object], most: int = 10, width: int = 80) -> str:
    """The first items, `shortened` and separated by commas, and the number of the others.

    >>> listed(range(1, 6), 3)
    '1, 2, 3 and 2 more'
    """
    shown = ", ".join(shortened(str(each), width) for each in islice(items, most))
    return shown if len(items) <= most else f"{shown} and {len(items) - most:,} more"
