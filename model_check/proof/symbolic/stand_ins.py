"""The base of all stand-ins, and the stand-in for a value whose content is not followed.

A *stand-in* takes the place of a value that depends on unknowns. Its ``__class__`` is that of the
value, so `isinstance` is right. Every operation that a stand-in does not model is refused: none
silently gives the result for some other value.
"""

import math
from collections.abc import Callable, Hashable
from dataclasses import replace
from typing import Any, ClassVar, NoReturn

from model_check.proof.symbolic.descriptions import (
    AnyOrder,
    Description,
    Integer,
    Opaque,
    within_description,
)
from model_check.proof.symbolic.domains import CONTAINERS, LARGEST_COUNT, Domain, domain_of_kind
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.opaques import domain_of, opaque
from model_check.proof.symbolic.own_operators import guard
from model_check.proof.symbolic.paths import Refused

MUTATING_METHODS = frozenset(
    """add append appendleft clear difference_update discard extend extendleft insert
    intersection_update move_to_end pop popitem popleft remove reverse rotate setdefault sort
    subtract symmetric_difference_update update __delitem__ __iadd__ __iand__ __imul__ __init__
    __ior__ __isub__ __ixor__ __missing__ __setitem__""".split()  # noqa: SIM905 - shorter so
)
"""The methods by which the built-in containers change."""
SMALL_COUNTS = "No integer that a server stores or sends reaches 2**64."


class StandIn:
    """A value that depends on unknowns."""

    __slots__ = ()

    def __init_subclass__(cls) -> None:
        for name in [*vars(cls)]:
            guard(cls, name)

    def description(self) -> Description:
        """The description of a stand-in that has no parts."""
        raise NotImplementedError

    def as_unknown(self) -> Any:
        """An `Unknown` for a number or a text, for operations that do not follow it; or itself."""
        return self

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
        guard(kind, f"__{name}__")


def remembered[T](question: tuple[Any, ...], compute: Callable[[], T]) -> T:
    """The result of ``compute``, which is called only the first time that a path asks this."""
    if question not in RUN.answers:
        RUN.answers[question] = compute()
    answer: T = RUN.answers[question]
    return answer


def may_be_too_long(value: Description) -> None:
    """Note that a value becomes text. Python raises an exception for an integer of many digits."""
    for part in within_description(value):
        if isinstance(part, Integer | Opaque):
            RUN.assumptions[SMALL_COUNTS] = None
        if isinstance(part, Integer) and math.isinf(domain_of(part).bound):
            RUN.refuse("the text of a number with hundreds of digits", "Use smaller constants.")
        if isinstance(part, Opaque) and any(
            each.has_huge_integers for each in (part.values, part.keys)
        ):
            RUN.refuse(
                "the text of an integer that may have thousands of digits",
                "Limit the number, or the length of the text that it is read from.",
            )


class Unknown(StandIn):
    """Any value of a domain. The modules ``unknown_*`` define its operations.

    Unless its domain has only scalars, it may be an object that the code also holds elsewhere. Such
    a one can only be stored, shown, and compared for equality.
    """

    __slots__ = ("identity", "opaque")
    opaque: Opaque
    identity: Hashable
    """Equal only for stand-ins of the same value."""

    def __init__(self, kind: type | None = None) -> None:
        """Any value of a class. A float is finite, as the reading of a clock is."""
        values = domain_of_kind(kind)
        values = replace(values, bound=min(values.bound, LARGEST_COUNT))
        self._become(opaque(values, RUN.place()), None)

    def _become(self, description: Opaque, identity: Hashable) -> Unknown:
        object.__setattr__(self, "opaque", description)
        object.__setattr__(self, "identity", object() if identity is None else identity)
        return self

    @staticmethod
    def of(values: Domain, identity: Hashable = None) -> Unknown:
        """Any value of a domain."""
        return object.__new__(Unknown)._become(opaque(values, RUN.place()), identity)

    @staticmethod
    def described_by(description: Opaque) -> Unknown:
        """Any value with a description."""
        return object.__new__(Unknown)._become(description, None)

    @property
    def kind(self) -> type | None:
        """Its class; None if it may have several."""
        return self.opaque.kind

    @property
    def domain(self) -> Domain:
        """The values that it may have."""
        return self.opaque.values

    def description(self) -> Opaque:
        """Its `Opaque`."""
        return self.opaque

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return self.kind or Unknown

    def refuse(self, *_: object) -> NoReturn:
        """Refuse an operation that needs the content."""
        RUN.refuse(
            "this use of a value whose content the proof does not follow",
            "Of texts that are built or taken apart, times, and dicts with ever new keys, it knows "
            "only the classes. Keep terms and indexes as integers, and the log as a "
            "list, and encode messages with `json`, `pickle` or `repr`.",
        )

    def __hash__(self) -> int:
        try:
            self.refuse()
        except Refused as refusal:
            if type(RUN.last_written) in CONTAINERS:
                found = (it for it, thing in RUN.inputs.items() if thing is RUN.last_written)
                refusal.address = next(found, None)
            raise


define(
    Unknown,
    ("iter", "len", "index", "float", "call", "setattr", "delattr", "setitem", "delitem", "enter"),
    lambda _: lambda self, *_, **__: self.refuse(),
)


class Store(StandIn):
    """A stand-in for a container. `heap` builds these without knowing their operations: each
    subclass with a ``made_as`` argument registers itself."""

    __slots__ = ()
    classes: ClassVar[dict[str, Any]] = {}

    def __init_subclass__(cls, made_as: str = "") -> None:
        super().__init_subclass__()
        Store.classes[made_as] = cls


class UnknownStore(Store):
    """The content of a container that is not followed."""

    __slots__ = ("state",)

    def __init__(self, state: Unknown) -> None:
        self.state = state
        """It stands for the whole content. Each change puts a new one in its place."""


class ListStore(Store):
    """The content of a list, a tuple or a deque."""

    __slots__ = ("items", "kind")
    items: list[Any]

    def __init__(self, items: list[Any], kind: type = list) -> None:
        """Each of ``items`` is an element, or `Rows` for any number of them."""
        self.kind = kind
        self.parts = items

    @property
    def parts(self) -> list[Any]:
        """Its items, of which some may be an `AnyOrder`. A list with such a part changes its class
        for one that does not show `items`, so that no operation takes the part for an element."""
        parts: list[Any] = _ITEMS.__get__(self)
        return parts

    @parts.setter
    def parts(self, parts: list[Any]) -> None:
        _ITEMS.__set__(self, parts)
        kind = Store.classes["unordered" if AnyOrder in map(type, parts) else "list"]
        if type(self) is not kind:
            vars(object)["__class__"].__set__(self, kind)


_ITEMS = vars(ListStore)["items"]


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
