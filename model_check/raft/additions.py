"""`Additions`: a user's `Variant`, checked and put into the checker's terms.

A timer becomes a custom event (`model_check.raft.custom_events`), which runs, files and pages
already know how to handle.
"""

import re
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import astuple, is_dataclass

from model_check.raft.crash import COLD_RESTART, has_volatile_fields
from model_check.raft.custom_events import EventDeclaration
from model_check.raft.own_properties import OwnProperty, own_property
from model_check.raft.stored_entries import StoredEntries
from raft_ref import NodeState, Restart
from raft_ref.event_kinds import EVENT_KINDS
from raft_ref.features import FEATURES, MEMBERSHIP
from raft_ref.support.signatures import signature_of
from spec import Variant
from spec.proof.stated import StatedRules
from spec.properties import FIGURE_3

_OPTIONAL = (*FEATURES, "Progress")
_COLD_RESTART = EventDeclaration(
    name=COLD_RESTART, description="a restart with only the persistent state", like="restart"
)


class Additions:
    """The first state, timers, properties and bound of ``variant``, which ``place`` declares.
    ``classes`` are those of the user's code.

    Raises:
        ValueError: if one of them is wrong.
    """

    def __init__(self, variant: Variant, place: str = "", classes: Iterable[type] = ()) -> None:
        self.variant = variant
        self.classes = tuple(classes)
        self.timers: dict[str, object] = {}
        """The user's events, by the names of their custom events."""
        self.events: dict[str, EventDeclaration] = {}
        self.properties: dict[str, OwnProperty] = {}
        self.stored = StoredEntries(variant.stored) if variant.stored else None
        try:
            self._check_fields()
            self.stated = StatedRules.of(variant.rules, variant.invariants, variant.servers)
            for timer in variant.timers:
                self._add_timer(timer)
            first = [type(variant.initial), type(variant.initial.role)] if variant.initial else []
            if has_volatile_fields([*self.classes, *first]):
                self.timers[COLD_RESTART] = Restart()
                self.events[COLD_RESTART] = _COLD_RESTART
            for function in variant.properties:
                own = own_property(function, self.timers)
                if self.properties.setdefault(own.name, own) is not own:
                    raise ValueError(f"two properties are named {own.name}: rename one")
            self._check_claims()
        except ValueError as error:
            raise ValueError(f"in the variant of {place}: {error}") from None

    @property
    def may_name_servers(self) -> bool:
        """Whether it has code that may tell servers apart, without a search noticing that."""
        return bool(self.variant.timers or self.properties or self.variant.bound or self.stored)

    @property
    def new_properties(self) -> tuple[OwnProperty, ...]:
        """The properties that replace no built-in one."""
        return tuple(each for each in self.properties.values() if each.replaces is None)

    def require_support(self, features: Iterable[str]) -> None:
        """Refuse ``features`` with which the variant's rules would misjudge a step.

        Raises:
            ValueError: if there is one.
        """
        if self.stated.rules and not MEMBERSHIP.isdisjoint(features):
            raise ValueError(
                f"the variant's own {self.stated.names} cannot be checked while members change, "
                "since a formula presumes fixed servers: leave out membership changes"
            )

    def require_figure_3(self, checked: Collection[str]) -> None:
        """Refuse a check of the rules that has only the properties ``checked``, if its pass would
        rest on a rule of the variant's own.

        Raises:
            ValueError: if the variant replaces a rule, and a property of Figure 3 is left out.
        """
        if self.stated.rules and (absent := [name for name in FIGURE_3 if name not in checked]):
            raise ValueError(
                f"the variant's own {self.stated.names} may be unsafe, so a check of the rules "
                f"needs all properties of Figure 3: check {', '.join(absent)} too"
            )

    def _check_claims(self) -> None:
        for name in self.properties.keys() & FIGURE_3 if self.stated.rules else ():
            raise ValueError(
                f"it replaces both {self.stated.names} and {name}, so no check would show that the "
                "rule keeps Figure 3: give the property another name, and both are checked"
            )

    def _check_fields(self) -> None:
        initial: object = self.variant.initial
        if not isinstance(initial, NodeState | None):
            raise ValueError(f"initial is {initial!r}: give an instance of a subclass of NodeState")
        _require_hash("initial", initial)
        for name in ("timers", "properties"):
            if not isinstance(getattr(self.variant, name), Sequence):
                raise ValueError(f"{name} is no list: write {name}=[...]")
        _require_function("bound", self.variant.bound, "one state")
        _require_function("stored", self.variant.stored, "a server", "an entry")
        without: object = self.variant.without
        if not isinstance(without, list | tuple) or not all(it in _OPTIONAL for it in without):
            raise ValueError(f"without is {without!r}: list some of {', '.join(_OPTIONAL)}")

    def _add_timer(self, timer: object) -> None:
        if not is_dataclass(timer):
            raise ValueError(f"the timer {timer!r} is no dataclass: use @dataclass(frozen=True)")
        if isinstance(timer, type):
            raise ValueError(f"the timer {timer.__name__} is a class: write {timer.__name__}()")
        _require_hash(f"the timer {timer!r}", timer)
        words = ".".join(map(str, (type(timer).__name__, *astuple(timer))))
        name = re.sub(r"[^A-Za-z0-9_.-]+", "-", words).lstrip("_")
        if self.timers.setdefault(name, timer) != timer:
            raise ValueError(f"two timers are named {name}: rename one")
        # A subclass of a standard timer obeys the rules and the bounds of that timer.
        standard = (it for it in EVENT_KINDS.values() if isinstance(timer, it.type))
        like = next((it.name for it in standard if it.argument is None), None)
        self.events[name] = EventDeclaration(name=name, description="your timer", like=like)


def usual_size(sizes: Sequence[int]) -> int:
    """The one of a variant's ``sizes`` for a single search: the least that tolerates a fault."""
    return min((it for it in sizes if it >= 3), default=max(sizes))


def _require_function(name: str, given: Callable[..., object] | None, *parameters: str) -> None:
    try:
        if given is not None:
            signature_of(given).bind(*parameters)
    except TypeError:
        wanted = " and ".join(parameters)
        raise ValueError(f"{name} is {given!r}: give a function of {wanted}") from None


def _require_hash(what: str, value: object) -> None:
    try:
        hash(value)
    except TypeError as error:
        raise ValueError(
            f"{what} has no hash ({error}): use @dataclass(frozen=True), tuples and frozensets"
        ) from None


NO_ADDITIONS = Additions(Variant())
