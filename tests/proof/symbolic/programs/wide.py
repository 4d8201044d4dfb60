"""Each operation on values that are not followed, with any texts, numbers and arguments."""

import math
import time
from typing import Any

from tests.proof.symbolic.drawn import for_each
from tests.proof.symbolic.programs.unknowns import _OPERATORS, _apply


@for_each(
    *("capitalize", "casefold", "lower", "swapcase", "title", "upper", "strip", "lstrip", "rstrip"),
    *("isalnum", "isalpha", "isdecimal", "isdigit", "islower", "isnumeric", "isspace", "isupper"),
    *("split", "rsplit", "splitlines"),
)
def methods(name: str, any_text: str, ascii_text: str) -> object:
    return getattr(any_text, name)(), getattr(ascii_text, name)()


@for_each(
    *("strip", "removeprefix", "removesuffix", "count", "find", "rfind", "startswith", "endswith"),
    *("partition", "rpartition", "split", "rsplit"),
)
def methods_with_an_argument(name: str, ascii_text: str, argument: object) -> object:
    return getattr(ascii_text, name)(argument)


def replacing(ascii_text: str, any_text: str, s: str) -> object:
    return ascii_text.replace(s, any_text), s.startswith(any_text), any_text in s


def limited_split(any_text: str, argument: Any) -> object:
    return any_text.split(None, argument), any_text.rsplit("1", maxsplit=argument)


def slices(any_text: str, any_integer: int, argument: Any) -> object:
    return any_text[any_integer:argument], any_text[argument::any_integer]


@for_each("utf-8", "ascii", "latin-1")
def codecs(codec: str, any_text: str, any_bytes: bytes, handler: str) -> object:
    return any_bytes.decode(codec, handler), any_text.encode(codec, handler), any_bytes.hex()


@for_each(0, 2, 10, 16, 36, 99)
def integer_in_a_base(base: int, any_text: str) -> object:
    return int(any_text, base)


def decimal_text(any_text: str, flag: bool) -> object:
    return int(any_text) if any_text.isdecimal() and (flag or len(any_text) < 30) else None


def float_of_a_text(any_text: str, any_bytes: bytes) -> object:
    return float(any_text), int(any_bytes)


@for_each(int, float, round, math.floor, math.ceil, math.isinf, math.isnan, math.isfinite)
def conversions(function: Any, any_float: float, large: float) -> object:
    return function(any_float), function(large)


def rounding(any_float: float, large: float, argument: Any) -> object:
    if type(argument) is int and argument < -400:  # Python would compute that power of 10
        return None
    return round(any_float, argument), round(large, argument)


@for_each(*_OPERATORS)
def operators(name: str, any_float: float, large: float, argument: object) -> object:
    if name == "*" and type(argument) in (str, tuple):  # the result could fill the memory
        return None
    return _apply(name, large, argument), _apply(name, argument, any_float)


def operators_of_integers(any_integer: int, a: int, b: int) -> object:
    return any_integer % a, any_integer // 7, any_integer & b, (a * 2**900) >> b, a ^ b


def bits(any_integer: int) -> object:
    return any_integer.bit_length(), any_integer.bit_count(), hex(any_integer), bin(any_integer)


def specifications(large: float, ascii_text: str, flag: bool, specification: str) -> object:
    return format(ascii_text if flag else large, specification)


def specifications_of_floats(any_float: float, specification: str) -> object:
    return f"{any_float:{specification}} {any_float!r:{specification}}"


def templates(large: float, ascii_text: str, flag: bool, template: str) -> object:
    return template.format(ascii_text if flag else large, large)


def old_templates(large: float, ascii_text: str, flag: bool, old_template: str) -> object:
    return old_template % (ascii_text if flag else large, large)


def sleeping(argument: Any) -> object:
    is_long = type(argument) in (bool, int, float) and 0 < argument < 1e10
    return None if is_long else time.sleep(argument)  # type: ignore[func-returns-value]
