"""Explores the paths of a part of a step, and merges those that end in objects of one structure.

A loop over four peers, with a branch in its body, has sixteen paths. If the two paths of each
iteration are merged, it has one. For that, the objects that the part can reach are put back after
each of its paths (`Snapshot`), and what the path has changed is kept as an `Outcome`.
"""

import gc
import math
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from operator import is_
from typing import Any, ClassVar

from model_check.proof.interpreter.terms import Sym, conjunction
from model_check.proof.symbolic.assembly import fill
from model_check.proof.symbolic.descriptions import (
    ATOMS,
    Address,
    Constant,
    Description,
    Reference,
    Rows,
    with_terms,
)
from model_check.proof.symbolic.errors import accepted
from model_check.proof.symbolic.execution import CHANGE_WHILE_SHOWN, RUN, note_traceback
from model_check.proof.symbolic.heap import Builder, Describer
from model_check.proof.symbolic.merging import merged
from model_check.proof.symbolic.objects import (
    Contents,
    contents,
    has_identity,
    is_value_kind,
    objects_being_made,
    once_per_class,
    parts_of_error,
)
from model_check.proof.symbolic.paths import Branch, Interruption, Path, Place
from model_check.proof.symbolic.stand_ins import ListStore, StandIn, Store, SubsetStore

_RESULT = (-1,)
"""The address of what a part returns. That of an object of the snapshot is its number, and
those of its pinned objects are lower."""


@dataclass(frozen=True, slots=True)
class Outcome:
    """The effect of some paths of a part of a step."""

    selector: Sym
    """When one of these paths is taken. No two outcomes' selectors hold together."""
    facts: Sym
    changes: dict[int, Description]
    """By its number in the snapshot, the new content of each object that has changed."""
    value: Description
    error: BaseException | None
    frozen: frozenset[int]
    """The numbers of the objects that were frozen."""
    places: dict[Place, None]
    is_exact: bool
    branches: tuple[Branch, ...] = ()

    def with_terms(self, new: Callable[[Sym], Sym]) -> Outcome:
        """The outcome with another term in place of each."""
        return replace(
            self,
            selector=new(self.selector),
            facts=new(self.facts),
            changes={number: with_terms(it, new) for number, it in self.changes.items()},
            value=with_terms(self.value, new),
            branches=tuple(Branch(new(each.condition), each.places) for each in self.branches),
        )


def _contents(thing: Any) -> Contents | None:
    if not issubclass(type(thing), SubsetStore):
        return contents(thing)
    values = thing.real, thing.is_sorted, *thing.has.values(), *thing.stored.values()
    return Contents(thing.kind, tuple(thing.has), values)


class Snapshot:
    """The mutable objects that can be reached from some roots, and what they hold now."""

    def __init__(self, *roots: object, earlier: Snapshot | None = None) -> None:
        """A list that was made since an ``earlier`` snapshot, and that has only one holder, counts
        as a part of that. So a loop may put a new list in its place in each iteration."""
        self.objects: list[Any] = []
        self._contents: list[Contents] = []
        self._iterators: set[int] = set()
        self._pinned: dict[Address, object] = {}
        """The objects that a part cannot change, but whose identity must be kept: functions,
        exceptions, NaNs, and frozen objects that are being made."""
        self._being_made = objects_being_made()
        seen: dict[int, object] = {}
        waiting: list[Any] = [*(earlier.objects if earlier else ()), *roots]
        references: Counter[int] = Counter()
        while waiting:
            thing = waiting.pop()
            if earlier:
                references[id(thing)] += 1
            kind = type(thing)
            is_atom = kind in ATOMS and not (kind is float and math.isnan(thing))
            if is_atom or id(thing) in seen or id(thing) in RUN.shared or _is_leaf(kind):
                continue
            seen[id(thing)] = thing
            waiting += self._add(thing)
        self._addresses: dict[int, Address] = {
            id(each): (number,) for number, each in enumerate(self.objects)
        }
        self._addresses |= {id(each): address for address, each in self._pinned.items()}
        self.holders: set[int] = set()
        """The numbers of the objects that have such a list. A path must `install` them anew."""
        if earlier:
            self._find_holders({it for it, count in references.items() if count == 1}, earlier)

    def _find_holders(self, unshared: set[int], earlier: Snapshot) -> None:
        new = (unshared & self._addresses.keys()) - {*map(id, earlier.objects)}
        for number, found in enumerate(self._contents):
            if id(self.objects[number]) in earlier._addresses:
                for part in found.values:
                    if id(part) in new and issubclass(type(part), ListStore):
                        del self._addresses[id(part)]
                        self.holders.add(number)

    def _add(self, thing: Any) -> Sequence[Any]:
        """Take note of an object, and return its parts."""
        found = _contents(thing)
        if found is None:
            if isinstance(thing, Iterator):
                self._iterators.add(id(thing))
            if isinstance(thing, BaseException | float):
                self._pin(thing)
            is_error = isinstance(thing, BaseException)
            return parts_of_error(thing) if is_error else gc.get_referents(thing)
        kind = type(thing)
        if issubclass(kind, SubsetStore) or not is_value_kind(found.kind):
            self.objects.append(thing)
            self._contents.append(found)
        elif has_identity(found.kind) or id(thing) in self._being_made:
            self._pin(thing)
        if kind in (set, frozenset) and len(thing) > 1 and not ATOMS.issuperset(map(type, thing)):
            _require_no_identities(*thing)
        has_own_keys = issubclass(kind, (dict, set, frozenset))
        return found.keys + found.values if has_own_keys else found.values

    def _pin(self, thing: object) -> None:
        self._pinned[-2 - len(self._pinned),] = thing

    @property
    def is_empty(self) -> bool:
        """Whether it has met only values, which any path can take for its own."""
        return not (self.objects or self._pinned or self._iterators)

    def changed(self) -> list[int]:
        """The numbers of the objects that hold something else now."""
        numbers = []
        for number, old in enumerate(self._contents):
            new = _contents(self.objects[number])
            if new is None:
                RUN.refuse("an attribute that hides an item or a slot", "Give it another name.")
            is_alike = new.kind is old.kind and len(new.values) == len(old.values)
            is_alike = is_alike and len(new.keys) == len(old.keys)
            if not (is_alike and _are_the_same(new.keys + new.values, old.keys + old.values)):
                numbers.append(number)
        return numbers

    def require_unchanged(self, numbers: Iterable[int], but: type | None = None) -> None:
        """Refuse if any of these objects, which have changed, shows that to the code. A `Store`
        checks each write itself, and a read may give the same value another form in it."""
        kinds = (type(self.objects[each]) for each in numbers)
        if any(each is not but and not issubclass(each, Store) for each in kinds):
            RUN.refuse(CHANGE_WHILE_SHOWN, "Take a lock there only in a `with` statement.")

    @contextmanager
    def only_read(self, but: type | None = None) -> Iterator[None]:
        """Within this, a change of any object is refused, ``but`` for those of one class."""
        with reading_only(each for each in self.objects if type(each) is not but):
            try:
                yield
            except Interruption:
                raise
            except Exception:
                self.require_unchanged(self.changed(), but)
                raise
        self.require_unchanged(self.changed(), but)

    def restore(self) -> None:
        """Put back what each object held."""
        for number in self.changed():
            thing, old = self.objects[number], self._contents[number]
            if isinstance(thing, SubsetStore):
                thing.real, thing.is_sorted, *rest = old.values
                thing.has = dict(zip(old.keys, rest, strict=False))
                thing.stored = dict(zip(old.keys, rest[len(old.keys) :], strict=False))
            else:
                fill(thing, *old)

    def describe(self, number: int) -> Description:
        """The content that an object has now."""
        return Describer(self._addresses).describe_parts(self.objects[number], (number,))

    def outcomes(self, part: Callable[[], object]) -> list[Outcome]:
        """The outcome of each path of a function that changes only objects of this snapshot."""

        def run() -> tuple[dict[int, Description], Description, Any, frozenset[int]]:
            value = error = None
            try:
                value = part()
            except Interruption, KeyboardInterrupt:
                raise
            except BaseException as raised:
                error = raised
                note_traceback(raised)
                if id(raised) in self._addresses:  # a later path has another object in its place
                    value = raised
                elif RUN.handlers:
                    _require_no_objects(raised)
            describer = Describer(self._addresses, owners)
            changes = {
                number: describer.describe_parts(self.objects[number], (number,))
                for number in self.changed()
            }
            frozen = (self._addresses[it][0] for it in RUN.frozen.keys() & self._addresses.keys())
            return changes, describer.describe(value, _RESULT), error, frozenset(frozen)

        instances = (each for each in self.objects if type(each).__dictoffset__)
        owners = {id(object.__getattribute__(each, "__dict__")): each for each in instances}
        outer = RUN.unrestorable
        RUN.unrestorable = outer | self._iterators
        try:
            return [_outcome(path) for path in RUN.explore(run, self.restore)]
        finally:
            RUN.unrestorable = outer

    def install(self, changes: dict[int, Description], value: Description) -> Any:
        """Give some objects a new content, and return a value that may refer to them."""
        known = {(number,): each for number, each in enumerate(self.objects)}
        builder = Builder(self._pinned | known)
        for number in sorted(changes):
            builder.refill(self.objects[number], changes[number], (number,))
        return builder.build(value, _RESULT)

    def continue_with(self, outcome: Outcome) -> Any:
        """Let the current path have the effect of an outcome, and return its value."""
        RUN.path.places.update(outcome.places)
        RUN.path.branches += outcome.branches
        RUN.path.is_exact &= outcome.is_exact
        RUN.frozen.update((id(self.objects[it]), self.objects[it]) for it in outcome.frozen)
        value = self.install(outcome.changes, outcome.value)
        if isinstance(outcome.error, Interruption):
            RUN.interrupt(outcome.error)
        if outcome.error:
            raise accepted(value) if isinstance(outcome.value, Reference) else outcome.error
        return value

    def merged(self, outcomes: Iterable[Outcome]) -> list[Outcome]:
        """As few outcomes as stand for these."""
        groups: list[Outcome] = []
        for outcome in outcomes:
            for place, group in enumerate(groups):
                if (both := self._both(outcome, group)) is not None:
                    groups[place] = both
                    break
            else:
                groups.append(outcome)
        return groups

    def _both(self, first: Outcome, second: Outcome) -> Outcome | None:
        if first.error or second.error:
            return None
        value = merged(first.selector, first.value, second.value)
        changes = {}
        for number in first.changes.keys() | second.changes.keys():
            one, other = (it.changes.get(number) or self.describe(number) for it in (first, second))
            if value is None or (both := merged(first.selector, one, other)) is None:
                return None
            changes[number] = both
        if value is None:
            return None
        return Outcome(
            first.selector | second.selector,
            first.selector.implies(first.facts) & second.selector.implies(second.facts),
            changes,
            value,
            None,
            first.frozen | second.frozen,
            second.places | first.places,
            first.is_exact and second.is_exact,
            first.branches + second.branches,
        )


class Signal:
    """How the body of a loop has ended, unless it goes on (None) or returns (a tuple of the value).
    It is no `Enum`, since paths that end with different signals must not be merged."""

    BREAK: ClassVar[Signal]
    DONE: ClassVar[Signal]
    """The condition of a ``while`` was false, or a ``for`` had no element left."""


Signal.BREAK = Signal()
Signal.DONE = Signal()


@once_per_class
def _is_leaf(kind: type) -> bool:
    return kind in (Sym, Rows) or (issubclass(kind, StandIn) and not issubclass(kind, Store))


def _are_the_same(new: Sequence[object], old: Sequence[object]) -> bool:
    return all(map(is_, new, old, strict=True)) or all(
        one is other or (type(one) is type(other) is Rows and one == other)
        for one, other in zip(new, old, strict=True)
    )


def _require_no_objects(error: BaseException) -> None:
    """Refuse an exception that holds a mutable object, which would not be that of a later path."""
    if not Snapshot(*parts_of_error(error)).is_empty:
        RUN.refuse(
            f"a {type(error).__name__} that carries a mutable object out of a loop",
            "Put only numbers and strings into the exception.",
        )


def _require_no_identities(*members: object) -> None:
    """Refuse the members of a set, if each path would number them in another order."""
    if not Snapshot(*members).is_empty:
        RUN.refuse("a set of objects that is used in a loop", "Keep them in a list or a dict.")


def _outcome(path: Path) -> Outcome:
    changes, value, error, frozen = path.value or ({}, Constant(None), path.error, frozenset())
    selector, facts = conjunction(path.decisions), conjunction(path.facts)
    error = path.error or error
    branches = path.as_branches()
    return Outcome(
        selector, facts, changes, value, error, frozen, path.places, path.is_exact, branches
    )


def chosen(outcomes: Sequence[Outcome]) -> Outcome:
    """One of some outcomes; the others get paths of their own."""
    selectors = [each.selector for each in outcomes]
    return outcomes[RUN.choose(selectors, [each.facts for each in outcomes])]


def with_merged_paths(part: Callable[[], Any], *, is_pure: bool = False) -> Any:
    """Call a function, and go on with as few paths as its results allow.

    Raises:
        Refused: if it ``is_pure``, and changes an object that it has not made.
    """
    if RUN.chance:
        return part()
    snapshot = Snapshot(part)
    with reading_only(snapshot.objects if is_pure else ()):
        outcomes = RUN.recorded(lambda: snapshot.merged(snapshot.outcomes(part)))
    outcome = chosen(outcomes)
    if is_pure:
        snapshot.require_unchanged(outcome.changes)
    return snapshot.continue_with(outcome)


@contextmanager
def reading_only(objects: Iterable[object]) -> Iterator[None]:
    """Within this, a change of one of the objects is refused."""
    outer = RUN.read_only
    RUN.read_only = outer | {id(each) for each in objects}
    try:
        yield
    finally:
        RUN.read_only = outer
