"""Stands in for encoded values, and models the encoders and decoders of Python's library.

``json.dumps(message)`` gives an `Encoded` that keeps a description of what ``json.loads`` would
make of it: tuples are lists, and keys are strings. A decoder builds that value only if it undoes
the encoder for all values of the description. Otherwise its result is unknown, or it is refused.
"""

import ast
import base64
import json
import pickle
from collections.abc import Callable, Sized
from dataclasses import replace
from functools import partial
from types import NoneType
from typing import Any, NoReturn

from model_check.proof.interpreter.terms import term_of
from model_check.proof.symbolic import copies
from model_check.proof.symbolic.descriptions import (
    ATOMS,
    AnyOrder,
    Compound,
    Constant,
    Description,
    OneOf,
    Opaque,
    Rows,
    Subset,
    code_of,
    with_codes,
    within_description,
)
from model_check.proof.symbolic.domains import ANY_TEXT, NOTHING, NUMBERS
from model_check.proof.symbolic.errors import deliberate, real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.heap import Encoding, built, copy_described, is_constant
from model_check.proof.symbolic.lengths import note_least_length
from model_check.proof.symbolic.objects import Attribute, indexed_dict
from model_check.proof.symbolic.opaques import domain_of
from model_check.proof.symbolic.operands import narrowed, refuse
from model_check.proof.symbolic.orders import has_order
from model_check.proof.symbolic.own_operators import ARITHMETIC, ORDERINGS
from model_check.proof.symbolic.sameness import are_same, may_be_same
from model_check.proof.symbolic.stand_ins import (
    StandIn,
    Store,
    Unknown,
    define,
    may_be_too_long,
    remembered,
)
from model_check.proof.symbolic.surrogates import require_no_pair
from model_check.proof.symbolic.unknown_methods import call_method, codec_of, recoded

JSON = Encoding("json", str)
PICKLE = Encoding("pickle", bytes)
REPR = Encoding("repr", str)
BASE64 = Encoding("base64", bytes)
HEX = Encoding("hex", str)
BYTES = Encoding("str.encode", bytes)
"""UTF-8."""
TEXT = Encoding("bytes.decode", str)
"""Latin-1, which gives a character for each byte."""

_ENCODERS: dict[str, Callable[..., Any]] = {
    JSON.name: json.dumps,
    PICKLE.name: pickle.dumps,
    REPR.name: repr,
    BASE64.name: base64.b64encode,
    HEX.name: bytes.hex,
    BYTES.name: str.encode,
    TEXT.name: lambda data: data.decode("latin-1"),
}
_JSON_DEFAULTS = {"ensure_ascii": True, "indent": None, "separators": None}
_JSON_SCALARS = frozenset({NoneType, str, *NUMBERS})


def encoder(encoding: Encoding) -> Callable[[Any], Any]:
    """The real function that makes an encoding."""
    return partial(_ENCODERS[encoding.name], **dict(encoding.options))


class Encoded(StandIn):
    """A string, or bytes, that only its decoder looks into."""

    __slots__ = ("content", "encoding", "identity")

    def __init__(self, encoding: Encoding, content: Description) -> None:
        self.encoding = encoding
        self.content = content
        self.identity = object()

    def description(self) -> Compound:
        """A `Compound` whose kind is the encoding."""
        return Compound(self.encoding, (), (self.content,))

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return self.encoding.kind

    def as_unknown(self) -> Unknown:
        """An `Unknown` for its text."""
        text = Unknown.of(domain_of(self.description()), self.identity)
        if not _may_be_empty(self.description()):
            note_least_length(text, 1)
        return text

    def refuse(self, *_: object) -> NoReturn:
        """Refuse an operation that needs the text."""
        refuse()

    def __bool__(self) -> bool:
        return not _may_be_empty(self.description()) or bool(built(self.content))

    def __eq__(self, other: object) -> bool:
        if type(other) is str and self.encoding.name == JSON.name:
            content = _content_of_json(other, self.encoding)
            return content is not None and self == Encoded(self.encoding, content)
        if type(other) is not Encoded or other.encoding != self.encoding:
            return bool(self.as_unknown() == other)
        guess = partial(remembered, ("eq", frozenset({self.identity, other.identity})), RUN.guess)
        if self is other:
            return True
        both = self.description(), other.description()
        if not all(map(_determines_text, both)):
            return guess()
        if not all(_has_text_of_its_own(it) for each in both for it in within_description(each)):
            RUN.refuse(
                "a comparison of the texts of these values", "Compare the values themselves."
            )
        surely, possibly = are_same(*both), may_be_same(*both)
        return RUN.decide(surely) or (possibly is not surely and RUN.decide(possibly) and guess())

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__"):
            raise AttributeError(name)
        real_call(getattr, self.encoding.kind, name)
        return RUN.models.method_of_text(self, name)

    __hash__ = Unknown.__hash__


def _may_be_empty(value: Description) -> bool:
    if not isinstance(value, Compound):
        return True
    return value.kind in (BYTES, TEXT, HEX, BASE64) and _may_be_empty(value.parts[0])


def _determines_text(value: Description) -> bool:
    """Whether equal descriptions give equal texts. A pickle also shows which strings are one."""
    names = (getattr(getattr(it, "kind", None), "name", "") for it in within_description(value))
    return PICKLE.name not in names and has_order(value)


def _has_text_of_its_own(part: Description) -> bool:
    """Whether just the parts with an equal description have the same text. Two classes may have
    one name, and the keys 1 and True are equal."""
    match part:
        case Constant():
            return type(part.value) in copies.LITERALS
        case OneOf():
            return all(_has_text_of_its_own(option) for _, option in part.options)
        case Compound() | Subset():
            is_plain = isinstance(part.kind, Encoding) or part.kind in (list, tuple, dict)
            return is_plain and all(type(key) in (int, str) for key in part.keys)
        case _:
            return True


def _content_of_json(text: str, encoding: Encoding) -> Description | None:
    """The value that an encoder makes this text of; None if there is none."""
    try:
        value = json.loads(text)
    except ValueError:
        return None
    return copy_described(value) if encoder(encoding)(value) == text else None


def _on_unknown(name: str) -> Callable[..., Any]:
    return lambda self, *others: getattr(self.as_unknown(), f"__{name}__")(*others)


_OPERATORS = (*ARITHMETIC, *(f"r{name}" for name in ARITHMETIC), *ORDERINGS)
define(Encoded, (*_OPERATORS, "getitem", "contains", "iter", "len"), _on_unknown)
Store.classes["encoded"] = Encoded


def written(encoding: Encoding, content: Description) -> Encoded:
    """An encoding that writes out the digits of numbers."""
    may_be_too_long(content)
    return Encoded(encoding, content)


def decoded(value: object, encoding: Encoding) -> Any:
    """A copy of what was encoded in this way, in a tuple; None if ``value`` is something else."""
    if type(value) is Encoded and value.encoding.name == encoding.name:
        return (built(value.content),)
    return None


def _decoded_or_real(encoding: Encoding, function: Callable[[Any], Any], text: Any) -> Any:
    if inner := decoded(text, encoding):
        return inner[0]
    if type(text) not in (str, bytes) or encoding is PICKLE:
        _refuse_text(function)
    return built(copy_described(real_call(function, text)))


def _refuse_text(function: Callable[..., Any]) -> NoReturn:
    RUN.refuse(
        f"`{function.__name__}` of a text that the proof has not seen made by its encoder",
        "Encode with `json` or `pickle`; or with `repr`, if all classes are dataclasses without "
        "`__post_init__` and hidden fields. Decode bytes with the codec that has encoded them.",
    )


# --- strings and bytes ---------------------------------------------------------------------------


def convert_text(value: Any, name: str, *arguments: object, **keywords: object) -> Any:
    """Call a method of a string, or of bytes, that is a stand-in."""
    if name == "hex" and not (arguments or keywords):
        return Encoded(HEX, value.description())
    if name in ("encode", "decode"):
        codec, errors = codec_of(*arguments, **keywords)
        is_ascii = domain_of(value.description()).is_ascii  # all these codecs agree on such a text
        undone, done = (TEXT, BYTES) if name == "encode" else (BYTES, TEXT)
        codecs = {BYTES: "utf-8", TEXT: "iso8859-1"}
        if (is_ascii or codec == codecs[undone]) and (inner := decoded(value, undone)):
            return inner[0]
        if done is BYTES and codec == "utf-8" and errors == "strict" and _may_have_surrogate(value):
            recoded(narrowed(value), codec, errors)  # it may raise
        is_exact = done is TEXT or errors == "strict" or not _may_have_surrogate(value)
        if is_ascii or (codec == codecs[done] and is_exact):
            return Encoded(done, value.description())
    return call_method(value, name, *arguments, **keywords)


def _may_have_surrogate(text: Any) -> bool:
    """Whether UTF-8 may lack a character of a text. `repr` escapes those."""
    is_safe = type(text) is Encoded and text.encoding in (REPR, TEXT)
    return not is_safe and not domain_of(text.description()).is_ascii


def to_base64(data: Any, /) -> Any:
    """`base64.b64encode`."""
    if issubclass(type(data), StandIn) and issubclass(data.__class__, bytes):
        return Encoded(BASE64, data.description())
    if is_constant(data):
        return real_call(base64.b64encode, data)
    return refuse()


def from_base64(text: Any, /) -> Any:
    """`base64.b64decode`."""
    (text,) = decoded(text, TEXT) or (text,)
    return _decoded_or_real(BASE64, base64.b64decode, text)


def from_hex(text: Any, /) -> Any:
    """`bytes.fromhex`."""
    return _decoded_or_real(HEX, bytes.fromhex, text)


# --- pickle and repr -----------------------------------------------------------------------------


def pickled(value: object, /, protocol: object = None) -> Encoded:
    """`pickle.dumps`."""
    if protocol is not None and not (type(protocol) is int and protocol in (-1, 4, 5)):
        RUN.refuse("this protocol of `pickle`", "Use the default.")
    return Encoded(PICKLE, copies.pickled_copy(value))


def unpickled(data: Any, /) -> Any:
    """`pickle.loads`."""
    return _decoded_or_real(PICKLE, pickle.loads, data)


def evaluated(text: Any, scope: Any = None, /) -> Any:
    """`eval`."""
    if type(text) is not Encoded or text.encoding is not REPR:
        _refuse_text(eval)
    if scope is not None and type(scope) is not dict:
        refuse()
    copies.require_names(text.content, scope)
    return built(text.content)


def literal(text: Any, /) -> Any:
    """`ast.literal_eval`."""
    if type(text) is Encoded and text.encoding is REPR:
        copies.require_literal(text.content)
    return _decoded_or_real(REPR, ast.literal_eval, text)


# --- JSON ----------------------------------------------------------------------------------------


def to_json(value: Any, /, *, default: Any = None, sort_keys: Any = False, **options: Any) -> Any:
    """`json.dumps`."""
    if not options.keys() <= _JSON_DEFAULTS.keys() or not _keeps_json(options):
        RUN.refuse("this option of `json.dumps`", "Use `default`, or convert the value first.")
    own = tuple(sorted(each for each in options.items() if each[1] != _JSON_DEFAULTS[each[0]]))
    plain = value if default is None else RUN.models.with_default(value, default)
    content = _Json(sorts_keys=bool(sort_keys)).of(copy_described(plain), is_there=True)
    return written(replace(JSON, options=own) if own else JSON, content)


def _keeps_json(options: dict[str, Any]) -> bool:
    """Whether the text is JSON with these options."""
    if not is_constant((*options.values(),)) or type(options.get("ensure_ascii", True)) is not bool:
        return False
    sample = {"a": [1, 2], "b": None}
    try:
        text = json.dumps(sample, **options)
        return text.isascii() and json.loads(text) == sample
    except TypeError, ValueError:
        return False


def from_json(text: Any, /, *, object_hook: Any = None) -> Any:
    """`json.loads`."""
    (inner,) = decoded(text, BYTES) or (None,)
    is_of_json = type(inner) is Encoded and inner.encoding.name == JSON.name
    value = _decoded_or_real(JSON, json.loads, inner if is_of_json else text)
    return value if object_hook is None else RUN.models.with_object_hook(value, object_hook)


class _Json:
    """Describes what comes back from JSON."""

    def __init__(self, *, sorts_keys: bool) -> None:
        self._sorts_keys = sorts_keys

    def of(self, value: Description, *, is_there: bool) -> Description:
        """``is_there`` says whether the value is certain to be a part of what is encoded."""
        match value:
            case Constant():
                return self._constant(value, is_there)
            case OneOf():
                new = {option: self._constant(option, False) for _, option in value.options}
                code = value.mapped(lambda it: term_of(code_of(new[it])), value.code)
                return OneOf(code, with_codes(new.values()), value.may_be_text)
            case Rows():
                forms = tuple(self.of(each, is_there=False) for each in value.forms)
                return replace(value, forms=forms)
            case Opaque():
                return self._opaque(value, is_there)
            case Compound() | Subset():
                return self._container(value, is_there)
            case _:
                return value

    def _fail(self, what: str, is_there: bool) -> NoReturn:
        if is_there:
            raise deliberate(TypeError(f"Object of type {what} is not JSON serializable"))
        RUN.refuse(f"JSON of a value that may have a {what}", "Convert that first.")

    def _constant(self, constant: Constant, is_there: bool) -> Constant:
        if not (type(constant.value) in ATOMS or isinstance(constant.value, int | float | str)):
            may_be_list = isinstance(constant.value, Sized) or not is_constant(constant.value)
            self._fail(type(constant.value).__name__, is_there and not may_be_list)
        require_no_pair(constant.value)
        try:
            return Constant(json.loads(json.dumps(constant.value)))
        except TypeError:
            self._fail(type(constant.value).__name__, is_there)

    def _opaque(self, value: Opaque, is_there: bool) -> Opaque:
        kind = value.kind
        may_be_too_long(value)  # its keys become texts
        if kind is not None and not issubclass(kind, (list, tuple, dict, *_JSON_SCALARS)):
            self._fail(kind.__name__, is_there)
        is_sortable = len(value.keys.kinds) < 2 or not self._sorts_keys
        if not (value.values.kinds | value.keys.kinds <= _JSON_SCALARS and is_sortable):
            self._fail("part of another class than JSON has", False)
        if kind is None or kind in _JSON_SCALARS:
            return value
        keys = replace(ANY_TEXT, is_ascii=value.keys.is_ascii) if value.keys.kinds else NOTHING
        return replace(
            value, kind=dict if issubclass(kind, dict) else list, keys=keys, default=None
        )

    def _indexed(self, value: Compound | Subset) -> Opaque:
        """A log in a dict. A text that is only shown needs no content, but must not fail."""
        if not RUN.read_only:
            RUN.refuse("a log in a dict as JSON", "Encode the list of its values.")
        for part in value.parts:
            self.of(part, is_there=False)
        return Opaque(None)

    def _container(self, value: Compound | Subset, is_there: bool) -> Description:
        kind = value.kind
        if kind is indexed_dict():
            return self._indexed(value)
        if isinstance(kind, Encoding):
            return value if kind.kind is str else self._fail("bytes", is_there)
        if not (isinstance(kind, type) and issubclass(kind, list | tuple | dict)):
            self._fail(getattr(kind, "__name__", "function"), is_there)
        copies.require_no_method(kind, ("__iter__", "items"))
        is_whole = is_there and isinstance(value, Compound)
        if not issubclass(kind, dict):
            if isinstance(value, Subset):
                if any(self._constant(Constant(it), False) != Constant(it) for it in value.keys):
                    self._fail("member that comes back as another", False)
                return replace(value, kind=list)
            parts = tuple(self.of(each, is_there=is_whole) for each in value.parts)
            return Compound(AnyOrder if kind is AnyOrder else list, (), parts)
        places = {key: place for place, key in enumerate(value.keys) if type(key) is not Attribute}
        require_no_pair(*places)
        try:
            named = json.loads(json.dumps(places, sort_keys=self._sorts_keys))
        except TypeError:
            self._fail("key", is_whole)
        if len(named) < len(places):
            RUN.refuse("a dict with two keys that are the same in JSON", "Use only strings.")
        parts = tuple(self.of(value.parts[place], is_there=is_whole) for place in named.values())
        if isinstance(value, Subset):
            return Subset(dict, (*named,), tuple(value.has[it] for it in named.values()), parts)
        return Compound(dict, (*named,), parts)
