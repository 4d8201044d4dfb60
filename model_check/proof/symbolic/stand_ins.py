"""The base of all stand-ins, and the stand-in for a value whose content is not followed.

A *stand-in* takes the place of a value that depends on unknowns. Its ``__class__`` is that of the
value, so `isinstance` is right. Every operation that a stand-in does not model is refused: none
silently gives the result for some other value.
"""

from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable
from functools import partial
from typing import Any, ClassVar, NoReturn

from model_check.proof.symbolic.descriptions import Description, Opaque
from model_check.proof.symbolic.execution import RUN, ArbitraryError, Place, Refused

ARITHMETIC = ("add", "sub", "mul", "truediv", "floordiv", "mod", "pow")
BITWISE = ("and", "or", "xor", "lshift", "rshift")
ORDERINGS = ("lt", "le", "gt", "ge")
MUTATING_METHODS = frozenset(
    """add append appendleft clear difference_update discard extend extendleft insert
    intersection_update move_to_end pop popitem popleft remove reverse rotate setdefault sort
    subtract symmetric_difference_update update __delitem__ __iadd__ __iand__ __imul__ __init__
    __ior__ __isub__ __ixor__ __missing__ __setitem__""".split()  # noqa: SIM905 - shorter so
)
"""The methods by which the built-in containers change."""
CONTAINERS = (list, dict, set, deque, defaultdict, Counter, OrderedDict)

_DATA_METHODS = frozenset(
    {name for kind in (*CONTAINERS, str, bytes, int, float) for name in dir(kind)}
    | {"digest", "hexdigest", "isoformat", "strftime", "timestamp", "total_seconds", "group"}
) - {"hex", "real", "imag", "default_factory"}
_TEXT_METHODS = frozenset({"strip", "lower", "upper", "format", "join", "replace", "hexdigest"})
_NO_RAISE = (
    "No exception is raised by an operation on data whose content the proof does not follow, such "
    "as the text of a command."
)


class StandIn:
    """A value that depends on unknowns."""

    __slots__ = ()

    def description(self) -> Description:
        """The description of a stand-in that has no parts."""
        raise NotImplementedError

    def refuse(self, *_: object) -> NoReturn:
        """Refuse an operation that is not modelled."""
        kind = getattr(self.__class__, "__name__", "value")
        RUN.refuse(
            f"this use of an unknown {kind}",
            "Use comparisons, arithmetic, indexes, slices and `for` loops on terms, indexes and "
            "logs. Hand them to no library but `json`, `pickle`, `copy` and `logging`.",
        )

    def __repr__(self) -> str:
        return self.refuse() if RUN.is_on else "..."

    def __format__(self, specification: str) -> str:
        return repr(self)

    def __hash__(self) -> int:
        self.refuse()

    def __reduce_ex__(self, protocol: object) -> NoReturn:
        self.refuse()


def define(kind: type, names: tuple[str, ...], method: Callable[[str], Callable[..., Any]]) -> None:
    """Give a class the operators with these names, each made by ``method`` from its name."""
    for name in names:
        setattr(kind, f"__{name}__", method(name))


def may_raise(assumption: str = _NO_RAISE) -> None:
    """Take a path on which an operation raises any exception, if something may catch that. For an
    exception that nothing catches, the verdict has the ``assumption``."""
    RUN.assumptions[assumption] = None
    if RUN.handlers and not RUN.chance and RUN.guess():
        raise ArbitraryError


def may_be_too_long() -> None:
    """Note that unknowns become text. Python raises an exception for an integer of many digits."""
    may_raise("No number has over 4,300 digits, which is the most that Python turns into text.")


class Unknown(StandIn):
    """Plain data of any content. Each question about it may have either answer.

    One without a `kind` may have come out of a container, and so be an object that the code also
    holds elsewhere. It must not be changed or called.
    """

    __slots__ = ("kind", "origin")
    kind: type | None
    origin: Place | None

    def __init__(self, kind: type | None = None, origin: Place | None = None) -> None:
        object.__setattr__(self, "kind", kind)
        object.__setattr__(self, "origin", origin or RUN.place())

    def description(self) -> Opaque:
        """An `Opaque` of its kind."""
        return Opaque(self.kind, origin=self.origin)

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return self.kind or Unknown

    def refuse(self, *_: object) -> NoReturn:
        """Refuse an operation that needs the content."""
        RUN.refuse(
            "this use of a value whose content the proof does not follow",
            "Texts that are built or taken apart, times, and dicts with ever new keys may only be "
            "stored, logged and compared. Keep terms and indexes as integers, and the log as a "
            "list, and encode messages with `json`, `pickle` or `repr`.",
        )

    def __bool__(self) -> bool:
        return RUN.guess()

    def __getitem__(self, key: object) -> Unknown:
        may_raise()
        keeps_kind = self.kind is str or (isinstance(key, slice) and self.kind in (list, bytes))
        return Unknown(self.kind if keeps_kind else None)

    def __setitem__(self, key: object, value: object) -> None:
        self._change()

    def __delitem__(self, key: object) -> None:
        self._change()

    def _change(self) -> None:
        if self.kind not in CONTAINERS:
            self.refuse()
        may_raise()

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__"):
            raise AttributeError(name)
        if name in _DATA_METHODS:
            return partial(self.call_method, name)
        may_raise()
        return Unknown()

    def call_method(self, name: str, /, *arguments: object, **keywords: object) -> Unknown | None:
        """Call one of the methods of the built-in types."""
        require_no_function(*arguments, *keywords.values())
        if name in MUTATING_METHODS:
            self._change()
            return Unknown() if name.startswith("pop") or name == "setdefault" else None
        may_raise()
        if self.kind in (str, bytes) and name in ("encode", "decode"):
            return Unknown(bytes if name == "encode" else str)
        keeps_kind = name == "copy" or (name in _TEXT_METHODS and self.kind is str)
        return Unknown(self.kind if keeps_kind else None)

    def _combined(self, other: object) -> Unknown:
        kinds = {self.kind, other.__class__}
        if kinds <= {int, float}:
            return Unknown(float if float in kinds else None)
        if kinds != {str}:
            may_raise()
        return Unknown(self.kind if len(kinds) == 1 else None)

    def _combined_in_place(self, other: object) -> Unknown:
        if self.kind is None and other.__class__ not in (int, float, str, bytes, Unknown):
            self.refuse()
        return self if self.kind in CONTAINERS else self._combined(other)

    def __hash__(self) -> int:
        try:
            self.refuse()
        except Refused as refusal:
            if type(RUN.last_written) in CONTAINERS:
                found = (it for it, thing in RUN.inputs.items() if thing is RUN.last_written)
                refusal.address = next(found, None)
            raise


def require_no_function(*values: object) -> None:
    """Refuse a function of the user's among values that go to an operation that is not followed."""
    for value in values:
        if not isinstance(value, StandIn | type) and callable(value):
            Unknown().refuse()


_REFLECTED = tuple(f"r{name}" for name in (*ARITHMETIC, *BITWISE))
define(Unknown, (*ARITHMETIC, *BITWISE, *_REFLECTED), lambda _: Unknown._combined)
define(Unknown, ("iadd", "isub", "imul", "ior", "iand"), lambda _: Unknown._combined_in_place)
define(Unknown, ("neg", "pos", "abs"), lambda _: lambda self: Unknown(self.kind))
define(Unknown, (*ORDERINGS, "eq", "ne", "contains"), lambda _: lambda *_: RUN.guess())
define(
    Unknown,
    ("iter", "len", "index", "float", "call", "setattr", "delattr", "enter"),
    lambda _: lambda self, *_, **__: self.refuse(),
)


class Store(StandIn):
    """A stand-in for a container. `heap` builds these without knowing their operations: each
    subclass with a ``made_as`` argument registers itself."""

    __slots__ = ()
    classes: ClassVar[dict[str, Any]] = {}

    def __init_subclass__(cls, made_as: str = "") -> None:
        Store.classes[made_as] = cls


class ListStore(Store):
    """The content of a list, a tuple or a deque."""

    __slots__ = ("items", "kind")

    def __init__(self, items: list[Any], kind: type = list) -> None:
        """Each of ``items`` is an element, or `Rows` for any number of them."""
        self.items = items
        self.kind = kind


class SubsetStore(Store):
    """The content of a container of some of a few known keys; see `Subset`."""

    __slots__ = ("has", "is_sorted", "kind", "real", "stored")

    def __init__(self, kind: type) -> None:
        self.kind = kind
        self.has: dict[Any, Any] = {}
        """By key, the formula that it is there."""
        self.stored: dict[Any, Any] = {}
        """For a dict, the value of each key."""
        self.is_sorted = False
        self.real: Any = None
        """The ordinary container that has taken its place, once its keys are decided."""
