"""Stands in for encoded values, and models copying.

``json.dumps(message)`` gives an `Encoded` that keeps a description of the message, and
``json.loads`` of that builds a copy. So the proof trusts that decoding undoes encoding. JSON's own
changes are modelled: tuples become lists, and keys become strings.
"""

import base64
import codecs
import dataclasses
import json
import pickle
from collections import deque
from collections.abc import Callable
from typing import Any

from model_check.proof.interpreter.terms import term_of
from model_check.proof.symbolic.descriptions import (
    ATOMS,
    Compound,
    Constant,
    Description,
    Integer,
    OneOf,
    Rows,
    Subset,
    code_of,
    with_codes,
    within_description,
)
from model_check.proof.symbolic.errors import deliberate, real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.heap import Describer, Encoding, built, copy_described
from model_check.proof.symbolic.objects import Attribute, indexed_dict, is_value_kind
from model_check.proof.symbolic.sameness import are_same, may_be_same
from model_check.proof.symbolic.stand_ins import (
    ARITHMETIC,
    ORDERINGS,
    StandIn,
    Store,
    Unknown,
    define,
    may_be_too_long,
)

JSON = Encoding("json", str)
PICKLE = Encoding("pickle", bytes)
REPR = Encoding("repr", str)
BASE64 = Encoding("base64", bytes)
HEX = Encoding("hex", str)
BYTES = Encoding("str.encode", bytes)
TEXT = Encoding("bytes.decode", str)

ENCODERS: dict[Encoding, Callable[[Any], Any]] = {
    JSON: json.dumps,
    PICKLE: pickle.dumps,
    REPR: repr,
    BASE64: base64.b64encode,
    HEX: bytes.hex,
    BYTES: str.encode,
    TEXT: lambda data: data.decode("latin-1"),
}
COPY_METHODS = ("__reduce__", "__reduce_ex__", "__getnewargs__", "__getstate__", "__setstate__")
"""The methods by which a class says how its instances are copied and pickled."""


class Encoded(StandIn):
    """A string, or bytes, that only its decoder looks into."""

    __slots__ = ("content", "encoding")

    def __init__(self, encoding: Encoding, content: Description) -> None:
        self.encoding = encoding
        self.content = content

    def description(self) -> Compound:
        """A `Compound` whose kind is the encoding."""
        return Compound(self.encoding, (), (self.content,))

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return self.encoding.kind

    def refuse(self, *_: object) -> Any:
        """Refuse an operation that needs the text."""
        Unknown().refuse()

    def __bool__(self) -> bool:
        return bool(built(self.content)) if self.encoding in (BYTES, TEXT, HEX, BASE64) else True

    def __eq__(self, other: object) -> bool:
        if type(other) is str and self.encoding is JSON:
            try:
                content = copy_described(json.loads(other))
            except ValueError:
                return False
            return self == Encoded(JSON, content) and RUN.guess()  # the spaces may differ
        if type(other) is Encoded:
            RUN.assumptions["Equal values are encoded as equal texts."] = None
            both = self.description(), other.description()
            surely, possibly = are_same(*both), may_be_same(*both)
            if RUN.decide(surely):
                return True
            return possibly is not surely and RUN.decide(possibly) and RUN.guess()
        return (type(other) is Unknown or isinstance(other, self.encoding.kind)) and RUN.guess()

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __getattr__(self, name: str) -> Any:
        real_call(getattr, self.encoding.kind, name)
        return RUN.models.method_of_text(self, name)

    __hash__ = StandIn.__hash__


def _on_unknown(name: str) -> Callable[..., Any]:
    return lambda self, *others: getattr(Unknown(self.__class__), f"__{name}__")(*others)


define(Encoded, (*ARITHMETIC, "radd", *ORDERINGS, "getitem", "contains", "iter"), _on_unknown)
Store.classes["encoded"] = Encoded


def written(encoding: Encoding, content: Description) -> Encoded:
    """An encoding that writes out the digits of numbers."""
    if any(isinstance(each, Integer) for each in within_description(content)):
        may_be_too_long()
    return Encoded(encoding, content)


def decoded(value: object, *encodings: Encoding) -> Any:
    """A copy of what was encoded in one of these ways; None if ``value`` is something else."""
    if type(value) is Encoded and value.encoding in encodings:
        if value.encoding in (JSON, PICKLE, REPR):
            name = value.encoding.name
            RUN.assumptions[f"Decoding gives a copy of what was encoded with `{name}`."] = None
        return (built(value.content),)
    return None


def convert_text(value: Any, name: str, *arguments: object, **keywords: object) -> Any:
    """Call a method of a string, or of bytes, that is a stand-in."""
    if name in ("encode", "decode") and not _keeps_text(value, *arguments, **keywords):
        return Unknown(value.__class__).call_method(name, *arguments, **keywords)
    undone = {"encode": TEXT, "decode": BYTES}.get(name)
    inner = decoded(value, undone) if undone else None
    if inner:
        return inner[0]
    encoding = {"encode": BYTES, "decode": TEXT, "hex": HEX}.get(name)
    if encoding:
        return Encoded(encoding, value.description())
    return Unknown(value.__class__).call_method(name, *arguments, **keywords)


def _keeps_text(value: Any, encoding: object = "utf-8", errors: object = "strict") -> bool:
    """Whether a codec gives back what it is given. Only UTF-8 does so for any command."""
    if type(encoding) is not str or errors != "strict":
        return False
    name = codecs.lookup(encoding).name
    inner = value.description()
    while isinstance(inner, Compound) and inner.kind in (BYTES, TEXT):
        (inner,) = inner.parts
    is_encoded = isinstance(inner, Compound)
    return name == "utf-8" or (is_encoded and name in ("ascii", "iso8859-1"))


# --- copies --------------------------------------------------------------------------------------


def copy_of(value: object, methods: tuple[str, ...] = ()) -> Description:
    """The description of a deep copy, in which no class has one of these methods of its own."""
    describer = Describer(is_copy=True)
    copy = describer.describe(value)
    mutable = [id(each) for each in describer.mutable]
    if methods and len(set(mutable)) < len(mutable):
        RUN.refuse("a copy of objects that share a part", "Copy the parts one by one.")
    for kind in {each.kind for each in within_description(copy) if isinstance(each, Compound)}:
        require_no_method(kind, methods)
    return copy


def require_no_method(kind: Any, methods: tuple[str, ...]) -> None:
    """Refuse to copy an instance of a class that says itself how that is done."""
    for name in methods:
        code = getattr(getattr(kind, name, None), "__code__", None)
        if code and code.co_filename in RUN.files:
            RUN.refuse(
                f"a copy of a {kind.__qualname__}, which defines {name}",
                "Build the copy with the class's constructor.",
            )


def deep_copy(value: object, memo: object = None) -> Any:
    """`copy.deepcopy`."""
    return built(copy_of(value, (*COPY_METHODS, "__deepcopy__")))


def pickled(value: object, *_: object, **__: object) -> Encoded:
    """`pickle.dumps`."""
    return Encoded(PICKLE, copy_of(value, COPY_METHODS))


def _transformed(value: Description, change: Callable[[Description], Description]) -> Description:
    """A description in which each part is changed, inner ones first, but not within encodings."""
    if isinstance(value, Rows):
        forms = tuple(_transformed(each, change) for each in value.forms)
        return dataclasses.replace(value, forms=forms)
    if isinstance(value, Compound | Subset) and not isinstance(value.kind, Encoding):
        parts = tuple(_transformed(each, change) for each in value.parts)
        value = dataclasses.replace(value, parts=parts)
    return change(value)


def fields_as(kind: type) -> Callable[[object], Any]:
    """`dataclasses.asdict` or `dataclasses.astuple`, for ``dict`` or ``tuple``."""

    def change(value: Description) -> Description:
        if not (isinstance(value, Compound) and dataclasses.is_dataclass(value.kind)):
            return value
        names = tuple(each.name for each in dataclasses.fields(value.kind))
        parts = dict(zip(value.keys, value.parts, strict=True))
        if not parts.keys() >= {*names}:
            RUN.refuse("a dataclass that computes one of its fields", "Build the dict by hand.")
        return Compound(kind, names if kind is dict else (), tuple(parts[it] for it in names))

    def convert(value: object) -> Any:
        if not dataclasses.is_dataclass(value):
            raise deliberate(TypeError("it must be called on an instance of a dataclass"))
        return built(_transformed(copy_of(value, ("__deepcopy__",)), change))

    return convert


# --- JSON ----------------------------------------------------------------------------------------


def as_json(value: object, *, sorts_keys: bool) -> Encoded:
    """`json.dumps` of a value that needs no ``default``."""

    def change(part: Description) -> Description:
        match part:
            case Constant():
                return _json_constant(part)
            case OneOf():
                options = with_codes(_json_constant(it) for _, it in part.options)
                code = part.mapped(lambda it: term_of(code_of(_json_constant(it))), part.code)
                return OneOf(code, options, part.may_be_text)
            case Compound() | Subset():
                return _json_container(part, sorts_keys)
            case _:
                return part

    return written(JSON, _transformed(copy_of(value), change))


def _json_constant(constant: Constant) -> Constant:
    value = json.loads(real_call(json.dumps, constant.value))
    if type(value) not in ATOMS:
        RUN.refuse(f"a {type(constant.value).__name__} in JSON", "Encode its name instead.")
    return Constant(value)


def _json_container(part: Compound | Subset, sorts_keys: bool) -> Description:
    kind = part.kind
    if kind is indexed_dict():
        RUN.refuse("a log in a dict as JSON", "Encode the list of its values.")
    if isinstance(kind, Encoding) and kind.kind is str:
        return part
    if isinstance(kind, type) and issubclass(kind, list | tuple):
        return dataclasses.replace(part, kind=list)
    if not (isinstance(kind, type) and issubclass(kind, dict)):
        raise deliberate(
            TypeError(
                f"Object of type {getattr(kind, '__name__', 'bytes')} is not JSON serializable"
            )
        )
    places = {key: place for place, key in enumerate(part.keys) if type(key) is not Attribute}
    places = json.loads(real_call(json.dumps, places, sort_keys=sorts_keys))
    parts = tuple(part.parts[place] for place in places.values())
    if isinstance(part, Subset):
        return Subset(dict, (*places,), tuple(part.has[it] for it in places.values()), parts)
    return Compound(dict, (*places,), parts)


# --- repr ----------------------------------------------------------------------------------------


def is_rebuilt_from_repr(value: Description) -> bool:
    """Whether evaluating the `repr` of a value gives a copy of it, if that raises nothing."""
    for part in within_description(value):
        if isinstance(part, Compound) and not _shows_all(part):
            return False
        if isinstance(part, Constant) and type(part.value) not in ATOMS:
            return False
    return True


def _shows_all(part: Compound) -> bool:
    kind = part.kind
    if isinstance(kind, Encoding) or kind in (list, tuple, dict, set, frozenset, deque):
        return True
    own = (getattr(getattr(kind, name, None), "__code__", None) for name in _CONSTRUCTING)
    if not isinstance(kind, type) or any(it and it.co_filename in RUN.files for it in own):
        return False
    if not dataclasses.is_dataclass(kind):
        return is_value_kind(kind) and hasattr(kind, "_fields")
    shown = [each.name for each in dataclasses.fields(kind) if each.repr and each.init]
    return "__repr__" in vars(kind) and {*shown} == {*part.keys}


_CONSTRUCTING = ("__init__", "__new__", "__post_init__", "__repr__", "__setattr__")
