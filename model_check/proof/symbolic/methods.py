"""The methods of real containers, and the library's own Python code that may run.

These run as they are, since they only hash and compare what they get, or pass it on to operators.
"""

from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import (
    Callable,
    ItemsView,
    KeysView,
    Mapping,
    MappingView,
    MutableMapping,
    MutableSequence,
    Sequence,
    ValuesView,
)
from types import MappingProxyType
from typing import Any

from model_check.proof.symbolic.errors import deliberate, real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.iteration import Generated, as_generated, require_restorable
from model_check.proof.symbolic.key_changes import note_removal, noting_removals
from model_check.proof.symbolic.keys import MISSING, is_known_key, key_among
from model_check.proof.symbolic.operations import require_changeable, wrapped
from model_check.proof.symbolic.orders import require_order, require_ordered_items
from model_check.proof.symbolic.scalars import Choice
from model_check.proof.symbolic.stand_ins import MUTATING_METHODS, ListStore
from model_check.proof.symbolic.subsets import real

_OF_SETS = """copy difference intersection isdisjoint issubset issuperset symmetric_difference
    union"""
_OF_DICTS = """__delitem__ __init__ __setitem__ clear copy items keys pop popitem setdefault update
    values"""
_NAMES: dict[type, str] = {
    defaultdict: "copy",
    dict: f"{_OF_DICTS} __contains__ __getitem__ get",
    OrderedDict: f"{_OF_DICTS} move_to_end",
    MappingProxyType: "get items keys values",
    type({}.keys()): "isdisjoint",
    frozenset: _OF_SETS,
    set: f"""{_OF_SETS} add clear difference_update discard intersection_update pop remove
        symmetric_difference_update update""",
    list: "append clear copy count extend index insert pop remove reverse sort",
    deque: "copy count index",
    tuple: "count index",
    range: "count index",
}
_PYTHON_NAMES: dict[type, str] = {
    Mapping: "get items keys values",
    MutableMapping: "clear pop popitem setdefault update",
    **dict.fromkeys((ItemsView, KeysView, ValuesView), "__iter__"),
    MappingView: "__len__",
    Sequence: "__iter__ count index",
    MutableSequence: "append clear extend pop remove",
    Counter: "copy most_common subtract total update",
}


def _methods(names: dict[type, str]) -> frozenset[Any]:
    return frozenset(vars(kind)[name] for kind, own in names.items() for name in own.split())


IN_C = _methods(_NAMES)
"""The methods of the built-in containers."""
IN_PYTHON = _methods(_PYTHON_NAMES)
"""The methods that a class inherits from `collections` and `collections.abc`."""
_BY_ORDER = ("popitem", "most_common", "__iter__")
_TESTING_FOR_NONE = ("index", "most_common", "subtract", "update")
_TAKING_ITERABLES = ("update", "extend", "union", "intersection", "difference", "__init__")


def unbound(method: Any) -> Any:
    """The function of `IN_C` that a bound method is; None if there is none."""
    owner = method.__self__
    kinds = (each for each in _NAMES if issubclass(type(owner), each))
    for function in (vars(kind).get(method.__name__) for kind in kinds):
        if function and function in IN_C and function.__get__(owner) == method:
            return function
    return None


def on_container(function: Any, owner: Any, /, *arguments: Any, **keywords: Any) -> Any:
    """Call a method of `IN_C`."""
    name = function.__name__
    may_add_key = name == "__getitem__" and hasattr(type(owner), "__missing__")
    if name in MUTATING_METHODS or may_add_key:
        RUN.require_writable(owner)
    given = [as_generated(each) for each in arguments]
    if name in _TAKING_ITERABLES:
        given = [real(each) for each in given]
    for each in given:
        require_restorable(each)
    _require_order(name, owner, given)
    if name == "sort" and not given:
        return RUN.models.sort(owner, **keywords)
    if model := _lazy_model(name, owner, given) if not keywords else None:
        return model(owner, *given)
    if name in _TAKING_ITERABLES and isinstance(owner, OrderedDict):  # it would call ``items``
        given = [iter(each) if issubclass(type(each), ListStore) else each for each in given]
    is_lookup = name in ("get", "pop", "discard") and isinstance(owner, dict | set)
    if is_lookup and given and not is_known_key(given[0]):
        given[0] = key_among(owner, given[0])
        if given[0] is MISSING and name == "pop" and len(given) == 1:
            raise deliberate(KeyError(arguments[0]))
    result = _call(function, owner, *given, **keywords)
    return wrapped(result) if name == "copy" else result


def _call(method: Any, /, *arguments: Any, **keywords: Any) -> Any:
    if method.__name__ not in MUTATING_METHODS or not arguments:
        return real_call(method, *arguments, **keywords)
    if method.__name__ == "move_to_end":
        note_removal(arguments[0])
    with noting_removals(arguments[0]):
        return real_call(method, *arguments, **keywords)


def _require_order(name: str, owner: Any, arguments: list[Any]) -> None:
    """Refuse a method whose result may show the order of a set."""
    own = getattr(owner, "_mapping", owner) if issubclass(type(owner), MappingView) else owner
    is_set = issubclass(type(own), set | frozenset)
    if name in _BY_ORDER or (is_set and name == "pop"):
        require_order(own)
    is_mapping = issubclass(type(own), Mapping)
    if name in ("_make", "extend") or (is_mapping and name in ("__init__", "update", "subtract")):
        for each in arguments:
            if is_mapping:
                require_ordered_items(each)
            keeps_marks = is_mapping and not issubclass(type(own), OrderedDict)
            if not (keeps_marks and issubclass(type(each), dict)):
                require_order(each)


def _lazy_model(name: str, owner: Any, given: list[Any]) -> Callable[..., None] | None:
    """The model of a method that changes its container while a generator may read that."""
    if [*map(type, given)] != [Generated]:
        return None
    models = RUN.models
    lazy: dict[tuple[type, str], Callable[..., None]] = {
        (list, "extend"): models.extend,
        (set, "update"): models.add_all,
        (dict, "update"): models.set_items,
    }
    return lazy.get((type(owner), name))


def natively(function: Any, /, *arguments: Any, **keywords: Any) -> Any:
    """Call a function in Python that only passes values on, such as one of `IN_PYTHON`."""
    if function.__name__ == "__init__" and arguments:
        require_changeable(arguments[0])
    if function.__name__ in MUTATING_METHODS and arguments:
        RUN.require_writable(arguments[0])
    given = [as_generated(each) for each in arguments]
    if function.__name__ in _TESTING_FOR_NONE:
        given = [*map(_option, given)]
        keywords = {name: _option(each) for name, each in keywords.items()}
    for each in given[1:]:
        require_restorable(each)
    if given:
        _require_order(function.__name__, given[0], given[1:])
    result = _call(function, *given, **keywords)
    return wrapped(result) if function.__name__ == "most_common" else result


def _option(value: Any) -> Any:
    return value.decided() if type(value) is Choice else value
