"""The methods, attributes and subscripts of an `Unknown`. Those that are not listed are refused."""

import codecs
import hashlib
import operator
from datetime import datetime, timedelta
from functools import partial, reduce
from types import MethodDescriptorType, NoneType
from typing import Any
from uuid import UUID

from model_check.proof.symbolic.descriptions import Rows
from model_check.proof.symbolic.domains import (
    ANY_BYTES,
    ASCII_TEXT,
    COUNTS,
    HASH,
    LARGEST_COUNT,
    TEXTS,
    Domain,
)
from model_check.proof.symbolic.errors import deliberate, real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.lengths import any_count, has_part, length_of
from model_check.proof.symbolic.lists import sequence
from model_check.proof.symbolic.opaques import opaque
from model_check.proof.symbolic.operands import (
    arguments_of,
    domain,
    identity,
    is_scalar,
    may_raise,
    narrowed,
    refuse,
    reject,
    result_of,
)
from model_check.proof.symbolic.scalars import Number, index_term
from model_check.proof.symbolic.stand_ins import Unknown, define, remembered
from model_check.proof.symbolic.unknown_times import date_as_text, timestamp

_OF_TEXTS: dict[str, tuple[int, ...]] = {
    **dict.fromkeys(("capitalize", "casefold", "lower", "swapcase", "title", "upper"), (0,)),
    **dict.fromkeys(("lstrip", "rstrip", "strip"), (0, 1)),
    **dict.fromkeys(("removeprefix", "removesuffix", "count", "find", "rfind"), (1,)),
    "replace": (2,),
}
"""The methods of a text that raise nothing, given so many texts of its class."""
_SEARCHES = ("count", "find", "rfind")
_TESTS_OF_CHARACTERS = frozenset(
    "isalnum isalpha isdecimal isdigit islower isnumeric isspace isupper".split()  # noqa: SIM905
)
_FLOATS = Domain(frozenset({float}), LARGEST_COUNT)
_WITHOUT_ARGUMENTS: dict[tuple[type | None, str], Domain] = {
    (bytes, "hex"): ASCII_TEXT,
    (int, "bit_count"): COUNTS,
    (int, "bit_length"): COUNTS,
    (datetime, "isoformat"): ASCII_TEXT,
    (timedelta, "total_seconds"): _FLOATS,
    (HASH, "digest"): ANY_BYTES,
    (HASH, "hexdigest"): ASCII_TEXT,
}
"""The methods that raise nothing if they get no arguments, with the domains of their results."""
_ATTRIBUTES: dict[tuple[type | None, str], Domain] = {
    **{(datetime, it): COUNTS for it in ("year", "month", "day", "hour", "minute", "second")},
    **{(timedelta, it): COUNTS for it in ("days", "seconds", "microseconds")},
    (UUID, "hex"): ASCII_TEXT,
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
    if (own.kind, name) in _ATTRIBUTES:
        return result_of(name, (own,), _ATTRIBUTES[own.kind, name])
    if type(getattr(own.kind, name, None)) is MethodDescriptorType:
        return partial(call_method, own, name)
    if not hasattr(own.kind, name):
        real_call(getattr, own.domain.usual_samples()[0], name)
    return refuse()


def call_method(value: Any, name: str, /, *arguments: Any, **keywords: Any) -> Any:
    """Call a method of a scalar, if that or an argument is a stand-in."""

    def method(own: Any, *values: Any) -> Any:
        named = dict(zip(keywords, values[len(arguments) :], strict=True))
        return getattr(own, name)(*values[: len(arguments)], **named)

    given = arguments_of((value, *arguments, *keywords.values()))
    own, *others = given
    kind = domain(own).kind
    if not all(map(_is_plain, given)):
        refuse()
    if kind in TEXTS and not _has_unknown(given):
        result = real_call(method, *given)
        return sequence(result) if type(result) is list else result
    if (kind, name) in _WITHOUT_ARGUMENTS and not others:
        values = _WITHOUT_ARGUMENTS[kind, name]
        return Unknown.of(values) if kind is HASH else result_of(name, given, values)
    if (kind, name) in ((str, "encode"), (bytes, "decode")):
        return recoded(own, *codec_of(*arguments, **keywords))
    if kind in TEXTS:
        return _of_text(name, method, given, keywords)
    return _of_object(own, name, others) if type(own) is Unknown and not keywords else refuse()


def _of_object(own: Unknown, name: str, others: list[Any]) -> Any:
    """Call a method of a digest or of a date."""
    kind = own.kind
    match name, others:
        case "update", [data] if kind is HASH:
            return None if domain(data).kind is bytes else reject(hashlib.sha256, others)
        case "timestamp", [] if kind is datetime:
            return timestamp(own)
        case "strftime", [template] if kind is datetime:
            return date_as_text(own, template)
        case _:
            return refuse()


def recoded(text: Any, codec: str, errors: str) -> Unknown:
    """`str.encode` or `bytes.decode`, with the result of `codec_of`."""
    own = domain(text)
    if not own.is_ascii and errors == "strict":
        if own.kind is str:
            may_raise(UnicodeEncodeError(codec, "\ud800", 0, 1, "not in the codec"), text, codec)
        elif codec != "iso8859-1":
            may_raise(UnicodeDecodeError(codec, b"\xff", 0, 1, "not in the codec"), text, codec)
    values = Domain(TEXTS - own.kinds, is_ascii=own.is_ascii)
    return result_of("recoded", (text, codec, errors), values)


def _is_plain(value: Any) -> bool:
    return all(map(_is_plain, value)) if type(value) is tuple else is_scalar(value)


def _has_unknown(value: Any) -> bool:
    return type(value) is tuple and any(type(it) is Unknown or _has_unknown(it) for it in value)


def _of_text(name: str, method: Any, given: tuple[Any, ...], keywords: dict[str, Any]) -> Any:
    text, *arguments = given
    kinds = domain(text).kinds
    is_test = name in ("startswith", "endswith") and len(arguments) == 1
    parts = arguments[0] if is_test and type(arguments[0]) is tuple else arguments
    takes_texts = not keywords and all(domain(each).kinds == kinds for each in parts)
    if takes_texts and len(arguments) in _OF_TEXTS.get(name, ()):
        values = reduce(operator.or_, map(domain, given))
        return result_of(name, given, COUNTS if name in _SEARCHES else values)
    if takes_texts and is_test:
        if type(text) is not Unknown or _has_unknown((*parts,)):
            return remembered((name, identity(given)), RUN.guess)
        return any(_has_end(text, name, each) for each in parts)
    if name in _TESTS_OF_CHARACTERS and not arguments:
        return has_part(text, name)
    if name not in _TAKING_APART:
        is_listed = is_test or name in _OF_TEXTS
        reject(method, given) if is_listed else refuse()
    if _has_unknown((*arguments,)) or (name == "splitlines" and arguments):
        refuse()
    real_call(method, text.kind(), *arguments)  # only the arguments can make these methods raise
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
    if domain(part).kinds != domain(text).kinds:
        reject(operator.contains, (text, part))
    return remembered(("in", identity((text, part))), RUN.guess)


def element(value: Any, key: Any) -> Any:
    """A subscript of a text."""
    text = text_of(value)
    if type(key) is slice:
        given = text, *arguments_of((key.start, key.stop, key.step))
        if not all(domain(each).kind in (int, bool, NoneType) for each in given[1:]):
            reject(lambda own, *bounds: own[slice(*bounds)], given)
        if given[-1] is not None and not given[-1]:
            raise deliberate(ValueError("slice step cannot be zero"))
        return result_of("slice", given, domain(text))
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
