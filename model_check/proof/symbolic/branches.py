"""Explores the paths of a part of a step, and merges those that end in objects of one structure.

A loop over four peers, with a branch in its body, has sixteen paths. If the two paths of each
iteration are merged, it has one. For that, the objects that the part can reach are put back after
each of its paths (`Snapshot`), and what the path has changed is kept as an `Outcome`.
"""

import gc
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from operator import is_
from typing import Any, ClassVar

from model_check.proof.interpreter.terms import Sym, conjunction
from model_check.proof.symbolic.descriptions import (
    ATOMS,
    Address,
    Constant,
    Description,
    Rows,
    with_terms,
)
from model_check.proof.symbolic.execution import (
    RUN,
    Branch,
    Interruption,
    Path,
    Place,
    note_traceback,
)
from model_check.proof.symbolic.heap import Builder, Describer
from model_check.proof.symbolic.merging import merged
from model_check.proof.symbolic.objects import Contents, contents, fill, has_identity, is_value_kind
from model_check.proof.symbolic.stand_ins import ListStore, StandIn, Store, SubsetStore

_RESULT = (-1,)
"""The address of what a part returns. That of an object of the snapshot is its number, and
those of its functions are lower."""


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
    if not isinstance(thing, SubsetStore):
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
        self._functions: dict[Address, object] = {}
        seen: dict[int, object] = {}
        waiting: list[Any] = [*roots]
        references: Counter[int] = Counter()
        while waiting:
            thing = waiting.pop()
            if earlier:
                references[id(thing)] += 1
            kind = type(thing)
            if kind in ATOMS or id(thing) in seen or id(thing) in RUN.shared or _is_leaf(kind):
                continue
            seen[id(thing)] = thing
            waiting += self._add(thing)
        self._addresses: dict[int, Address] = {
            id(each): (number,) for number, each in enumerate(self.objects)
        }
        self._addresses |= {id(each): address for address, each in self._functions.items()}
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
            if isinstance(thing, BaseException):
                return (*thing.args, *vars(thing).values())
            return gc.get_referents(thing)
        if has_identity(found.kind):
            self._functions[-2 - len(self._functions),] = thing
        if isinstance(thing, SubsetStore) or not is_value_kind(found.kind):
            self.objects.append(thing)
            self._contents.append(found)
        has_own_keys = isinstance(thing, dict | set | frozenset)
        return found.keys + found.values if has_own_keys else found.values

    def changed(self) -> list[int]:
        """The numbers of the objects that hold something else now."""
        numbers = []
        for number, old in enumerate(self._contents):
            new = _contents(self.objects[number])
            assert new is not None
            is_alike = new.kind is old.kind and len(new.values) == len(old.values)
            is_alike = is_alike and len(new.keys) == len(old.keys)
            if not (
                is_alike
                and all(map(_are_one, new.keys + new.values, old.keys + old.values, strict=False))
            ):
                numbers.append(number)
        return numbers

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
                _require_no_objects(raised)
            describer = Describer(self._addresses)
            changes = {
                number: describer.describe_parts(self.objects[number], (number,))
                for number in self.changed()
            }
            frozen = (self._addresses[it][0] for it in RUN.frozen.keys() & self._addresses.keys())
            return changes, describer.describe(value, _RESULT), error, frozenset(frozen)

        outer = RUN.unrestorable
        RUN.unrestorable = outer | self._iterators
        try:
            return [_outcome(path) for path in RUN.explore(run, self.restore)]
        finally:
            RUN.unrestorable = outer

    def install(self, changes: dict[int, Description], value: Description) -> Any:
        """Give some objects a new content, and return a value that may refer to them."""
        known = {(number,): each for number, each in enumerate(self.objects)}
        builder = Builder(self._functions | known)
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
            raise outcome.error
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


def _is_leaf(kind: type) -> bool:
    return kind in (Sym, Rows) or (issubclass(kind, StandIn) and not issubclass(kind, Store))


def _are_one(first: object, second: object) -> bool:
    return is_(first, second) or (type(first) is type(second) is Rows and first == second)


def _require_no_objects(error: BaseException) -> None:
    """Refuse an exception that holds a mutable object, which would not be that of a later path."""
    from_code = [value for name, value in vars(error).items() if name.isidentifier()]
    if Snapshot(error.args, *from_code).objects and RUN.handlers:
        RUN.refuse(
            f"a {type(error).__name__} that carries a mutable object out of a loop",
            "Put only numbers and strings into the exception.",
        )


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
    return snapshot.continue_with(chosen(outcomes))


@contextmanager
def reading_only(objects: Iterable[object]) -> Iterator[None]:
    """Within this, a change of one of the objects is refused."""
    outer = RUN.read_only
    RUN.read_only = outer | {id(each) for each in objects}
    try:
        yield
    finally:
        RUN.read_only = outer
