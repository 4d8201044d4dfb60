"""Models the copies that `copy.deepcopy`, `pickle`, `dataclasses.asdict` and `eval` make.

Each is a new value with the description of the old one. That is right only for plain data, so all
else is refused: a class that says itself how it is copied, a function that was made in a step, a
lock, or an object whose identity the copy would not keep.
"""

import builtins
import copyreg
import dataclasses
import inspect
import logging
import math
import pickle
import sys
from collections import defaultdict, deque
from collections.abc import Callable, Iterator
from enum import Enum
from functools import partial
from types import BuiltinFunctionType, FrameType, FunctionType, MethodType, ModuleType, NoneType
from typing import Any, NoReturn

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
    within_description,
)
from model_check.proof.symbolic.domains import (
    COLLECTIONS,
    HASH,
    NUMBERS,
    TEXTS,
    AnyObject,
    is_users_function,
)
from model_check.proof.symbolic.errors import deliberate
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.heap import Describer, Encoding, built, copy_described
from model_check.proof.symbolic.objects import Attribute, indexed_dict, is_transparent
from model_check.proof.symbolic.opaques import opaque_of

COPY_METHODS = (
    *("__reduce__", "__reduce_ex__", "__getnewargs__", "__getnewargs_ex__", "__getstate__"),
    *("__setstate__", "__new__", "__getattr__", "__getattribute__", "__setattr__"),
)
"""The methods that Python may call to copy or to pickle an instance."""
DICT_METHODS = ("__iter__", "__setitem__", "__init__", "items", "update")
"""Those that it may call besides, for a dict."""
LITERALS = frozenset({NoneType, *NUMBERS, *TEXTS})
_CONSTRUCTING = (
    "__init__",
    "__new__",
    "__post_init__",
    "__repr__",
    "__setattr__",
    "__getattribute__",
)


def own_method(kind: object, names: tuple[str, ...]) -> str | None:
    """The first of these methods that the user's code defines for a class."""
    for name in names:
        if is_users_function(getattr(kind, name, None)):
            return name
    return None


def require_no_method(kind: Any, methods: tuple[str, ...]) -> None:
    """Refuse to copy an instance of a class that says itself how that is done."""
    if name := own_method(kind, methods):
        RUN.refuse(
            f"a copy of a {kind.__qualname__}, which defines {name}",
            "Build the copy with the class's constructor.",
        )


def _refuse_copy(what: str) -> NoReturn:
    RUN.refuse(f"a copy of {what}", "Copy only numbers, strings, containers and dataclasses.")


def _constants_in(value: Description) -> Iterator[Any]:
    """The constants that a description has itself: as its value, an option or a key."""
    match value:
        case Constant():
            yield value.value
        case OneOf():
            yield from (option.value for _, option in value.options)
        case Compound() | Subset():
            for key in value.keys:
                if type(key) is not Attribute:
                    parts = within_description(copy_described(key))
                    yield from (each.value for each in parts if isinstance(each, Constant))
        case _:
            pass


def _parts_to_copy(value: Description) -> Iterator[Description]:
    """`within_description`, without what is encoded, and the factory of a `defaultdict`."""
    yield value
    if isinstance(value, Rows):
        parts = value.forms
    elif isinstance(value, Compound | Subset) and not isinstance(value.kind, Encoding):
        has_factory = value.kind is defaultdict and opaque_of(value).default
        parts = value.parts[:-1] if has_factory else value.parts
    else:
        parts = ()
    for part in parts:
        yield from _parts_to_copy(part)


def _copy_of(value: object, methods: tuple[str, ...], *, is_pickled: bool = False) -> Description:
    """The description of a deep copy, in which no class has one of these methods of its own."""
    describer = Describer(is_copy=True)
    copy = describer.describe(value)
    mutable = [id(each) for each in describer.mutable]
    if len(set(mutable)) < len(mutable):
        RUN.refuse("a copy of objects that share a part", "Copy the parts one by one.")
    for part in _parts_to_copy(copy):
        by_name = [each for each in _constants_in(part) if type(each) not in ATOMS]
        for constant in by_name:
            _require_kept(constant, methods)
        if isinstance(part, Opaque):
            is_plain = (part.values.kinds | part.keys.kinds).isdisjoint((AnyObject, HASH))
            if not is_plain or (part.kind is defaultdict and part.default is None):
                _refuse_copy("a value whose class the proof does not know")
        elif isinstance(part, Compound) and not isinstance(part.kind, Encoding):
            by_name += _classes_to_rebuild(part.kind, methods)
        if is_pickled and not all(map(_is_pickled_by_name, by_name)):
            _refuse_copy("a class or a function that `pickle` cannot find by its name")
    return copy


def _require_kept(constant: object, methods: tuple[str, ...]) -> None:
    """Refuse a shared object, unless its copy is the object itself."""
    is_of_module = type(getattr(constant, "__self__", None)) is ModuleType
    is_function = type(constant) is FunctionType or (
        type(constant) is BuiltinFunctionType and is_of_module
    )
    if isinstance(constant, Enum):
        require_no_method(type(constant), tuple(it for it in methods if it != "__new__"))
    elif not (is_function or isinstance(constant, type | logging.Logger)):
        _refuse_copy(f"an object of the class {type(constant).__qualname__} that all servers share")


def _classes_to_rebuild(kind: Any, methods: tuple[str, ...]) -> list[type]:
    """The class of the user's that a kind is, if any. Kinds that cannot be copied are refused."""
    if kind in (*COLLECTIONS, AnyOrder, indexed_dict(), RUN.models.ListedSet):
        return []
    is_of_prover = getattr(kind, "__module__", "").startswith(__package__ or "")
    if not isinstance(kind, type) or is_of_prover or not is_transparent(kind) or kind is partial:
        _refuse_copy(f"a {getattr(kind, '__name__', 'function')}")
    if kind in copyreg.dispatch_table:
        _refuse_copy(f"a {kind.__qualname__}, for which `copyreg` has a function")
    require_no_method(kind, (*methods, *(DICT_METHODS if issubclass(kind, dict) else ())))
    return [kind]


def require_rebuilt(kind: Any) -> None:
    """Refuse `copy.copy` of an object, unless that has the same parts."""
    if kind is not MethodType:
        _classes_to_rebuild(kind, COPY_METHODS)


def _is_pickled_by_name(constant: object) -> bool:
    with RUN.plainly():
        try:
            return pickle.loads(pickle.dumps(constant)) is constant  # noqa: S301 - made just now
        except pickle.PickleError, AttributeError, TypeError:
            return False


def deep_copy(value: object, /) -> Any:
    """`copy.deepcopy`."""
    return built(_copy_of(value, (*COPY_METHODS, "__deepcopy__")))


def pickled_copy(value: object) -> Description:
    """The description of what `pickle` makes of a value."""
    return _copy_of(value, COPY_METHODS, is_pickled=True)


def fields_as(kind: type) -> Callable[[object], Any]:
    """`dataclasses.asdict` or `dataclasses.astuple`, for ``dict`` or ``tuple``."""

    def convert(value: object, /) -> Any:
        if not dataclasses.is_dataclass(value.__class__):
            raise deliberate(TypeError("it must be called on an instance of a dataclass"))
        return built(_with_fields_as(kind, _copy_of(value, (*COPY_METHODS, "__deepcopy__"))))

    return convert


def _with_fields_as(kind: type, value: Description) -> Description:
    """Python converts the dataclasses within lists, tuples and dicts, and copies all else."""
    convert = partial(_with_fields_as, kind)
    if isinstance(value, Rows):
        return dataclasses.replace(value, forms=tuple(map(convert, value.forms)))
    own = getattr(value, "kind", None)
    if not isinstance(own, type):
        return value
    if isinstance(value, Compound) and dataclasses.is_dataclass(own):
        names = tuple(each.name for each in dataclasses.fields(own))
        parts = dict(zip(value.keys, value.parts, strict=True))
        members = (inspect.getattr_static(own, name, None) for name in names)
        is_computed = any(
            inspect.isdatadescriptor(it) and not inspect.ismemberdescriptor(it) for it in members
        )
        if is_computed or not parts.keys() >= {*names}:
            RUN.refuse("a dataclass that computes one of its fields", "Build the dict by hand.")
        converted = tuple(convert(parts[name]) for name in names)
        return Compound(kind, names if kind is dict else (), converted)
    if not issubclass(own, list | tuple | dict | indexed_dict()):
        return value
    is_plain = own in (list, tuple, dict, AnyOrder, indexed_dict()) or hasattr(own, "_fields")
    keys = value.keys if isinstance(value, Compound | Subset) else ()
    if not is_plain or any(type(key) not in ATOMS and not isinstance(key, Enum) for key in keys):
        _refuse_copy(f"this {own.__qualname__} by `asdict` or `astuple`")
    if isinstance(value, Compound | Subset):
        return dataclasses.replace(value, parts=tuple(map(convert, value.parts)))
    return value


# --- repr ----------------------------------------------------------------------------------------


def is_rebuilt_from_repr(value: Description) -> bool:
    """Whether evaluating the `repr` of a value gives a copy of it, if its classes are in scope."""
    return all(map(_shows_all, _parts_to_copy(value)))


def _shows_all(part: Description) -> bool:
    """Whether the `repr` of a part, without those within it, is an expression that makes it."""
    for constant in _constants_in(part):
        if type(constant) not in LITERALS or (
            type(constant) is float and not math.isfinite(constant)
        ):
            return False
    if isinstance(part, Opaque):
        domains = part.values, part.keys
        may_be_infinite = any(float in it.kinds and math.isinf(it.bound) for it in domains)
        is_literal = part.kind not in COLLECTIONS or part.kind in (list, tuple, dict, set)
        return is_literal and not may_be_infinite and all(it.kinds <= LITERALS for it in domains)
    if not isinstance(part, Compound | Subset) or isinstance(part.kind, Encoding):
        return True
    if part.kind in (dict, set, frozenset):
        keys = (each for key in part.keys for each in within_description(copy_described(key)))
        return all(getattr(each, "kind", tuple) is tuple for each in keys)
    return part.kind in (list, tuple, deque, AnyOrder) or _is_made_of_fields(part.kind, part.keys)


def _is_made_of_fields(kind: Any, names: tuple[Any, ...]) -> bool:
    if not isinstance(kind, type) or own_method(kind, _CONSTRUCTING):
        return False
    if type(kind).__call__ is not type.__call__:
        return False
    if not dataclasses.is_dataclass(kind):
        return issubclass(kind, tuple) and hasattr(kind, "_fields")
    shown = {each.name for each in dataclasses.fields(kind) if each.repr}
    is_generated = vars(kind).keys() >= {"__repr__", "__init__"}
    return is_generated and shown == {*names} == _parameters(kind)


def _parameters(kind: type) -> set[str]:
    code = vars(kind)["__init__"].__code__
    return {*inspect.getargs(code).args[1:]}


def _classes_by_name(value: Description) -> dict[str, type]:
    """The classes that the `repr` of a value calls."""
    found: dict[str, type] = {}
    for part in _parts_to_copy(value):
        kind = getattr(part, "kind", None)
        is_empty = isinstance(part, Subset | Opaque) or not getattr(part, "keys", None)
        is_display = kind in (list, tuple, dict, AnyOrder) or (kind is set and not is_empty)
        if isinstance(kind, type) and kind not in LITERALS and not is_display:
            name = kind.__qualname__ if dataclasses.is_dataclass(kind) else kind.__name__
            if found.setdefault(name, kind) is not kind:
                _refuse_copy(f"two classes with the name {name}")
    return found


def require_literal(value: Description) -> None:
    """Refuse `ast.literal_eval` of the `repr` of a value that is no literal."""
    for name in _classes_by_name(value).keys() - {"set"}:
        RUN.refuse(f"`literal_eval` of the `repr` of a {name}", "Encode its fields as a dict.")


def require_names(value: Description, scope: dict[str, Any] | None) -> None:
    """Refuse `eval` of the `repr` of a value, unless each name in it means the right class.
    ``scope`` has the globals, if they are given."""
    frames = [*_frames_of_user(sys._getframe())] if scope is None else []
    names = frames[0].f_globals if frames else scope or {}
    # The body of a loop runs as a function within the one that has it.
    outermost = frames[0].f_code.co_qualname.partition(".<locals>")[0] if frames else ""
    codes = [it.f_code for it in frames if it.f_code.co_qualname.startswith(outermost)]
    local = {name for it in codes for name in (*it.co_varnames, *it.co_cellvars, *it.co_freevars)}
    fallback = names.get("__builtins__", builtins)
    fallback = vars(fallback) if isinstance(fallback, ModuleType) else fallback or {}
    for name, kind in _classes_by_name(value).items():
        first, *rest = name.split(".")
        found = names.get(first, fallback.get(first))
        for part in rest:
            found = getattr(found, part, None)
        if found is not kind or first in local:
            RUN.refuse(
                f"`eval` of the `repr` of a {name}, where that name does not mean its class",
                f"Import `{first}` by its own name.",
            )


def _frames_of_user(frame: FrameType | None) -> Iterator[FrameType]:
    while frame:
        if frame.f_code.co_filename in RUN.files and frame.f_code.co_filename not in RUN.own_files:
            yield frame
        frame = frame.f_back
