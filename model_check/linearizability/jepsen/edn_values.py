r"""Represents the values of EDN so that Python's equality is that of EDN.

Nil, integers and floats with a fraction are themselves, vectors and lists are tuples, and maps are
dictionaries. Any other value is one canonical text, since the checker compares only plain values.
A string is itself, unless it could be taken for such a text: then it keeps its quotes.

>>> [atom(each) for each in ("+1N", "1e0", "1.50M", "2/4", ":a", "a")]
[1, '1.0', '1.5M', '1/2', ':a', "'a"]
>>> string("a"), string(":a")
('a', '":a"')
"""

import json
import re
from contextlib import suppress
from math import gcd, isfinite
from typing import Any

from model_check.linearizability.decimals import canonical_decimal

_CANONICAL = re.compile(r"""[:#\[{"'\\]|(?:true|false|nil)\Z|-?[0-9]++[./eEM]""")
"""The beginning of the text of any value that is not itself."""
_INTEGER = re.compile(r"[+-]?(?:(0[0-7]+)|0[xX][0-9a-fA-F]+|0|[1-9][0-9]*)N?")
_FLOAT = re.compile(r"[+-]?[0-9]++(?=.)(?:\.[0-9]*)?(?:[eE][+-]?[0-9]{1,9})?M?")
_RATIO = re.compile(r"([+-]?[0-9]{1,4000})/0*([1-9][0-9]{0,4000})")
_RADIX = re.compile(r"([+-]?)([1-9][0-9]?)[rR]([0-9a-zA-Z]{1,1000})")
_INSTANT = re.compile(r"(\d{4}[-\dT:]*?)(?:\.(\d+))?(Z|[+-]\d\d:\d\d)?", re.ASCII)
_NAMES = ("newline", "return", "space", "tab", "formfeed", "backspace")
_CHARACTERS = dict(zip("\n\r \t\f\b", _NAMES, strict=True))


def string(text: str) -> str:
    """The value of a string."""
    return json.dumps(text, ensure_ascii=False) if _CANONICAL.match(text) else text


def content(value: Any) -> Any:
    """The characters of a string or a symbol; any other value as it is."""
    if type(value) is not str:
        return value
    return json.loads(value) if value[:1] == '"' else value.removeprefix("'")


def atom(token: str) -> Any:
    """The value of a token that is neither a string nor a bracket."""
    if token[0] in "0123456789+-" and (number := _number(token)) is not None:
        return number
    if token[0] == "\\":
        return _character(token[1:])
    if token[0] in ":#" or token in ("true", "false"):
        return token
    return None if token == "nil" else f"'{token}"  # noqa: S105 - no password


def double(number: float) -> float | str:
    """The value of a float, which equals no integer."""
    if not isfinite(number):
        return "##Inf" if number > 0 else "##-Inf" if number < 0 else "##NaN"
    return repr(number + 0.0) if number.is_integer() else number  # the sum makes -0.0 positive


def tagged(tag: str, value: Any) -> str:
    """The value of a tagged element. Those of an unknown tag are equal if their parts are."""
    if tag == "#uuid" and type(value) is str:
        value = string(content(value).lower())
    elif tag == "#inst" and type(value) is str:
        value = _instant(value)
    return f"{tag} {as_text(value)}"


def as_text(value: object) -> str:
    """A value as EDN, with a quote before each symbol. Only equal values have equal texts."""
    if isinstance(value, tuple):
        return f"[{' '.join(map(as_text, value))}]"
    if isinstance(value, dict):
        pairs = (f"{key} {as_text(each)}" for key, each in value.items())
        return f"{{{', '.join(sorted(pairs))}}}"
    if isinstance(value, str) and not _CANONICAL.match(value):
        return json.dumps(value, ensure_ascii=False)
    return "nil" if value is None else str(value)


def _number(token: str) -> int | float | str | None:
    if found := _INTEGER.fullmatch(token):
        digits = token.removesuffix("N").removeprefix("+")
        # Python converts no more than some thousand digits.
        return int(digits, 8 if found[1] else 0) if len(digits) < 3000 else f"#integer {digits}"
    if _FLOAT.fullmatch(token):
        return f"{canonical_decimal(token[:-1])}M" if token[-1] == "M" else double(float(token))
    if found := _RATIO.fullmatch(token):
        above, below = map(int, found.groups())
        common = gcd(above, below)
        return above // below if common == below else f"{above // common}/{below // common}"
    if found := _RADIX.fullmatch(token):
        with suppress(ValueError):
            return int(found[1] + found[3], int(found[2]))
    return None


def _character(name: str) -> str:
    if re.fullmatch("u[0-9a-fA-F]{4}|o[0-7]{1,3}", name):
        name = chr(int(name[1:], 16 if name[0] == "u" else 8))
    return f"\\{_CHARACTERS.get(name, name)}"


def _instant(text: str) -> str:
    """In UTC, with all digits of the fraction. Clojure lets the later parts be left out."""
    from datetime import UTC, datetime, timedelta  # few histories need it

    if found := _INSTANT.fullmatch(text.upper()):
        given, fraction, zone = found.groups("")
        with suppress(ValueError, OverflowError):
            whole = given + "0000-01-01T00:00:00"[len(given) :]
            # To Clojure, a leap second is the first second of the next minute.
            time = datetime.fromisoformat(whole[:16] + (zone or "Z"))
            time += timedelta(seconds=int(whole[17:]))
            return f"{time.astimezone(UTC).isoformat()[:19]}.{fraction.rstrip('0') or 0}Z"
    return text
