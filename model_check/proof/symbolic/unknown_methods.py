"""The methods, attributes and subscripts of an `Unknown`. Those that are not listed are refused."""

import codecs
import operator
from datetime import datetime, timedelta
from functools import partial
from typing import Any
from uuid import UUID

from model_check.proof.symbolic.descriptions import Rows
from model_check.proof.symbolic.domains import COUNTS, HASH, TEXTS, Domain
from model_check.proof.symbolic.errors import deliberate, real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.lengths import any_count, has_part, length_of
from model_check.proof.symbolic.lists import sequence
from model_check.proof.symbolic.opaques import opaque
from model_check.proof.symbolic.operands import (
    arguments_of,
    by_samples,
    domain,
    identity,
    is_scalar,
    narrowed,
    refuse,
    sampled,
)
from model_check.proof.symbolic.scalars import Number, index_term
from model_check.proof.symbolic.stand_ins import Unknown, define, remembered

_OF_TEXTS = frozenset(
    """capitalize casefold decode encode hex lower lstrip removeprefix removesuffix replace rstrip
    strip swapcase title upper count find rfind""".split()  # noqa: SIM905 - shorter so
)
_TESTS_OF_CHARACTERS = frozenset(
    "isalnum isalpha isdecimal isdigit islower isnumeric isspace isupper".split()  # noqa: SIM905
)
_METHODS: dict[type | None, frozenset[str]] = {
    str: _OF_TEXTS,
    bytes: _OF_TEXTS,
    int: frozenset({"bit_count", "bit_length"}),
    float: frozenset({"is_integer"}),
    datetime: frozenset({"isoformat", "strftime", "timestamp"}),
    timedelta: frozenset({"total_seconds"}),
    HASH: frozenset({"digest", "hexdigest", "update"}),
}
"""The methods of which samples show the class of each result, and each exception."""
_ATTRIBUTES: dict[type | None, tuple[str, ...]] = {
    datetime: ("year", "month", "day", "hour", "minute", "second", "microsecond"),
    timedelta: ("days", "seconds", "microseconds"),
    UUID: ("hex", "bytes"),
}
_CODECS = ("utf-8", "ascii", "iso8859-1")
_HANDLERS = ("strict", "ignore", "replace", "backslashreplace")


def codec_of(encoding: object = "utf-8", errors: object = "strict") -> tuple[str, str]:
    """The standard name of a codec that extends ASCII, and its handler. Others are refused."""
    if type(encoding) is str and type(errors) is str and errors in _HANDLERS:
        name = real_call(codecs.lookup, encoding).name
        if name in _CODECS:
            return name, errors
    return RUN.refuse(
        "this codec, for a text that varies", "Use UTF-8, with the default for `errors`."
    )


def _attribute(value: Unknown, name: str) -> Any:
    if name.startswith("__"):
        raise AttributeError(name)
    own = narrowed(value)
    if type(own) is not Unknown:
        return real_call(getattr, own, name)
    if own.kind is None:
        refuse()
    real_call(getattr, own.domain.usual_samples()[0], name)
    if name in _ATTRIBUTES.get(own.kind, ()):
        return by_samples(name, operator.attrgetter(name), own)
    return partial(call_method, own, name)


def call_method(value: Any, name: str, /, *arguments: Any, **keywords: Any) -> Any:
    """Call a method of a scalar, if that or an argument is a stand-in."""

    def method(own: Any, *values: Any) -> Any:
        named = dict(zip(keywords, values[len(arguments) :], strict=True))
        return getattr(own, name)(*values[: len(arguments)], **named)

    given = arguments_of((value, *arguments, *keywords.values()))
    kind = domain(given[0]).kind
    if kind in TEXTS and name in ("encode", "decode"):
        codec_of(*arguments, **keywords)
    if name in ("strftime", "isoformat", "hex") and Unknown in map(type, given[1:]):
        refuse()
    if name in _METHODS.get(kind, ()) and (Unknown in map(type, given) or kind not in TEXTS):
        return by_samples(f"{name}{[*keywords]}", method, *given)
    if kind not in TEXTS or not all(map(_is_plain, given)):
        refuse()
    if not any(type(each) is Unknown or _has_unknown(each) for each in given):
        result = real_call(method, *given)
        return sequence(result) if type(result) is list else result
    return _of_text(name, method, given, keywords)


def _is_plain(value: Any) -> bool:
    return all(map(_is_plain, value)) if type(value) is tuple else is_scalar(value)


def _has_unknown(value: Any) -> bool:
    return type(value) is tuple and any(type(it) is Unknown or _has_unknown(it) for it in value)


def _of_text(name: str, method: Any, given: tuple[Any, ...], keywords: dict[str, Any]) -> Any:
    text, *arguments = given
    if name not in (*_TESTS_OF_CHARACTERS, *_TAKING_APART, "startswith", "endswith"):
        refuse()
    sampled(name, method, given)
    if type(text) is not Unknown or Unknown in map(type, arguments):
        is_test = name in ("startswith", "endswith")
        return remembered((name, identity(given)), RUN.guess) if is_test else refuse()
    if name in _TESTS_OF_CHARACTERS:
        return has_part(text, name)
    if name in ("startswith", "endswith"):
        if len(arguments) > 1 or _has_unknown(arguments[0]):
            refuse()
        parts = arguments[0] if type(arguments[0]) is tuple else arguments
        return any(_has_end(text, name, each) for each in parts)
    names = ("sep", "maxsplit")[: len(arguments) - len(keywords)]
    options = dict(zip((*names, *keywords), arguments, strict=True))
    return _TAKING_APART[name](text, name, **options)


def _has_end(text: Unknown, name: str, end: Any) -> bool:
    """`str.startswith` or `str.endswith`. The ends that a text has settle some others."""
    found = RUN.answers.get((text.identity, name), end[:0])
    test = getattr(type(end), name)
    if test(found, end) or not test(end, found):
        return bool(test(found, end))
    if has_part(text, (name, end), len(end)):
        RUN.answers[text.identity, name] = end
        return True
    return False


def _has_text(text: Unknown, part: Any) -> bool:
    ends = (RUN.answers.get((text.identity, it), part[:0]) for it in ("startswith", "endswith"))
    return any(part in each for each in ends) or has_part(text, ("has", part), len(part))


def _partitioned(text: Unknown, name: str, sep: Any) -> tuple[Any, ...]:
    def parts() -> tuple[Any, ...]:
        if RUN.answers.get((text.identity, ("has", sep))):
            return Unknown.of(text.domain), sep, Unknown.of(text.domain)
        return tuple(Unknown.of(text.domain) for _ in range(3))

    return remembered((text.identity, name, sep), parts)


def _split(text: Unknown, name: str, sep: Any = None, maxsplit: int = -1) -> Any:
    def count() -> Any:
        is_divided = name != "splitlines" and sep is not None
        if is_divided and (maxsplit == 0 or not _has_text(text, sep)):
            return 1
        if is_divided and maxsplit == 1:
            return 2
        found = any_count(2 if is_divided else 0)
        if maxsplit >= 0 and not RUN.chance:
            RUN.assume(index_term(found) <= maxsplit + 1)
        return min(found, maxsplit + 1) if maxsplit >= 0 and RUN.chance else found

    return list_of(text.domain, remembered((text.identity, name, sep, maxsplit), count))


def list_of(elements: Domain, count: Any) -> Any:
    """A list of some number of unknown elements."""
    if type(count) is Number:
        return sequence([Rows(count.term, (opaque(elements),))])
    return sequence([Unknown.of(elements) for _ in range(count)])


_TAKING_APART: dict[str, Any] = {
    "partition": _partitioned,
    "rpartition": _partitioned,
    "split": _split,
    "rsplit": _split,
    "splitlines": _split,
}


def text_of(value: Any) -> Any:
    """A `narrowed` string or bytes. Any other value has no elements, or is refused."""
    own = narrowed(value)
    if not domain(own).is_typed:
        refuse()
    if domain(own).kind not in TEXTS:
        raise deliberate(TypeError(f"'{own.__class__.__name__}' object has no elements"))
    return own


def size_of(value: Any) -> Any:
    """`len` of a stand-in for a scalar."""
    text = text_of(value)
    return length_of(text) if type(text) is Unknown else len(text)


def contains(value: Any, part: Any) -> bool:
    """The operator ``in``, on a text."""
    text, part = text_of(value), narrowed(part)
    if type(text) is Unknown and type(part) is text.kind:
        return _has_text(text, part)
    if domain(part).kind not in TEXTS and domain(text).kind is bytes:
        refuse()
    if Unknown not in (type(text), type(part)):
        return bool(real_call(operator.contains, text, part))
    sampled("in", operator.contains, (text, part))
    return remembered(("in", identity((text, part))), RUN.guess)


def element(value: Any, key: Any) -> Any:
    """A subscript of a text."""
    text = text_of(value)
    if type(key) is slice:
        bounds = key.start, key.stop, key.step
        return by_samples("slice", lambda own, *it: own[slice(*it)], text, *bounds)
    position = index_term(key)
    length = index_term(size_of(text))
    if not RUN.decide((-length <= position) & (position < length)):
        raise deliberate(IndexError("index out of range"))
    found = domain(text) if domain(text).kind is str else COUNTS
    return remembered((identity(text), "element", position), partial(Unknown.of, found))


def characters(value: Any) -> Any:
    """The list of the elements of a text."""
    text = text_of(value)
    if type(text) is not Unknown:
        return sequence([*text])
    return list_of(text.domain if text.kind is str else COUNTS, length_of(text))


define(Unknown, ("getattr",), lambda _: _attribute)
define(Unknown, ("getitem",), lambda _: element)
define(Unknown, ("contains",), lambda _: contains)
