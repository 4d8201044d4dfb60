"""Runs the loops of rewritten code, and stands in for ranges and generators of unknown length.

The body of a loop is a function. It returns None to go on, a `Signal`, or a tuple with the value
that the enclosing function returns. A generator is a function too, which calls such a body with
each element. So any loop, however deep in generators, comes down to one over a list or a range.
"""

from collections import deque
from collections.abc import Callable, Iterator
from functools import partial
from inspect import GEN_CREATED, getgeneratorstate
from types import FunctionType, GeneratorType
from typing import Any, NoReturn

from model_check.proof.interpreter.terms import Sym
from model_check.proof.symbolic.branches import Signal, Snapshot, with_merged_paths
from model_check.proof.symbolic.descriptions import AnyOrder, Rows
from model_check.proof.symbolic.encodings import Encoded
from model_check.proof.symbolic.errors import deliberate, real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.heap import element_of
from model_check.proof.symbolic.key_changes import note_reader, reading, require_its_place
from model_check.proof.symbolic.lists import SymbolicList
from model_check.proof.symbolic.loops import run_loop
from model_check.proof.symbolic.orders import (
    container_of,
    each_in_any_order,
    each_member,
    is_unordered,
    require_order,
)
from model_check.proof.symbolic.own_operators import special_method
from model_check.proof.symbolic.paths import StartOver
from model_check.proof.symbolic.ranges import SymbolicRange, as_symbolic
from model_check.proof.symbolic.scalars import Choice, Number, number
from model_check.proof.symbolic.stand_ins import StandIn, Unknown
from model_check.proof.symbolic.subsets import SymbolicSubset, real
from model_check.proof.symbolic.unknown_containers import UnknownContainer, View
from model_check.proof.symbolic.unknown_methods import characters
from model_check.proof.symbolic.unordered_lists import UnorderedList, each_part

type Body = Callable[[Any], Any]

PRODUCER = "__producer__"
"""The name of the function in a rewritten generator that passes its elements to a body."""
LONGEST_UNROLLED = 9
"""A known range that is longer is summarised too, since each iteration may add paths."""
MOST_UNDETERMINED = 2
"""A ``while`` loop is summarised after more iterations than this have had several paths."""

_GIVE_A_DEFAULT = "Give `next` a default."
_READ_BY_POSITION = (list, tuple, range, frozenset)
"""Their iterators hold nothing that a later change could make wrong."""
_FORKING: set[object] = set()
"""The loops in which several iterations have had more than one path."""
_ADVANCED: list[list[object]] = []
"""For each generator that is being read ahead, the iterators that this has advanced."""


class Generated:
    """A generator. It can be consumed once, by one loop or one call of `next`."""

    def __init__(self, producer: Callable[[Body], Any] | None) -> None:
        self.producer = producer
        self.is_exhausted = False
        self.stays_exhausted = True
        self._ahead: tuple[Snapshot, list[Any]] | None = None

    def run(self, body: Body) -> Any:
        """Pass each element to a body, and return the result by which that has ended the loop."""
        producer = self.producer
        if self.is_exhausted:
            return None
        if producer is None:
            RUN.refuse(
                "a generator that is resumed after a part of it was used",
                "Collect its elements in a list, and use an index.",
            )
        RUN.require_writable(self).producer = None
        try:
            signal = producer(body)
        except StopIteration:  # Python turns it into another error, unless it is the loop's own
            RUN.refuse("a StopIteration in a generator, or in a loop over one", _GIVE_A_DEFAULT)
        self.is_exhausted = signal is None and self.stays_exhausted
        return signal

    def __iter__(self) -> Generated:
        return self

    def __next__(self) -> Any:
        """Only code that is not rewritten calls this. All elements are computed at the first call,
        which gives the same as long as that has no effect, and nothing changes what it has read."""
        if self._ahead is None:
            self._ahead = self._read_ahead()
        snapshot, elements = self._ahead
        if snapshot.changed():
            _refuse_reading_ahead()
        if not elements:
            raise deliberate(StopIteration())
        return elements.pop()

    def _read_ahead(self) -> tuple[Snapshot, list[Any]]:
        producer = self.producer
        snapshot = Snapshot(producer)
        reachable = snapshot.objects
        unfinished = [it for it in reachable if type(it) is Generated and not it.is_exhausted]
        _ADVANCED.append([])
        try:
            with snapshot.only_read(but=Generated):
                elements = [*RUN.models.to_list(self)]
        except Exception:
            _refuse_reading_ahead()
        finally:
            advanced = _ADVANCED.pop()
        # Python may stop earlier, and leave elements in the sources. So none may be used again.
        RUN.frozen.update((id(each), each) for each in advanced)
        for each in (self, *unfinished):
            each.is_exhausted = False
        return Snapshot(producer), elements[::-1]


def _refuse_reading_ahead() -> NoReturn:
    RUN.refuse(
        "a generator with effects, or whose values change, where they are taken one by one",
        "Pass `list(...)` of it.",
    )


class Producer:
    """The only value that a rewritten generator yields. It holds the function for its elements."""

    is_expected = False

    def __init__(self, function: Callable[[Body], Any]) -> None:
        if not Producer.is_expected:
            RUN.refuse(
                "a generator that a library consumes", "Pass `list(...)` of it to the library."
            )
        Producer.is_expected = False
        self.function = function


def as_generated(value: Any) -> Any:
    """A `Generated` for a new generator of a rewritten function; any other value as it is."""
    is_rewritten = type(value) is GeneratorType and PRODUCER in value.gi_code.co_varnames
    if not is_rewritten:
        return value
    is_needed = id(value) in RUN.unrestorable or id(value) in RUN.shared
    if is_needed or getgeneratorstate(value) != GEN_CREATED:
        return Generated(None)  # it refuses any use
    Producer.is_expected = True
    return Generated(next(value).function)


def require_restorable(iterator: object) -> None:
    """Refuse to advance an iterator that another path needs as it is."""
    if isinstance(iterator, Iterator) and type(iterator) is not Generated:
        if id(iterator) in RUN.frozen:
            RUN.refuse("an iterator that a library has begun to read", "Pass `list(...)` of it.")
        RUN.require_writable(iterator)
        if id(iterator) in RUN.unrestorable:
            RUN.refuse("an iterator that is advanced within a loop", "Use a list and an index.")
        for advanced in _ADVANCED:
            advanced.append(iterator)
        require_its_place(iterator)


def watched(iterator: Any) -> Any:
    """A new real iterator, whose container must keep its keys from now on."""
    note_reader(container_of(iterator), iterator)
    require_its_place(iterator)
    return iterator


def checked(iterable: Any) -> Iterator[Any]:
    """The elements of a dict, a set, or a view or an iterator of one, for a native loop."""
    iterator = watched(iter(iterable))
    for element in iterator:
        yield element
        require_its_place(iterator)


def opened(iterable: Any) -> Any:
    """Do what `iter` does at once, and return what `each` can loop over later."""
    iterable = iterable.decided() if type(iterable) is Choice else as_generated(iterable)
    kind = type(iterable)
    if kind in (Number, Unknown) and iterable.__class__ not in (str, bytes):
        iterable.refuse()
    is_real = (
        not hasattr(kind, "__next__") and type(getattr(kind, "__iter__", 0)) is not FunctionType
    )
    may_change = kind in (set, SymbolicSubset, UnknownContainer, View)
    may_change = may_change or (is_real and is_unordered(iterable))
    if may_change or (kind is SymbolicList and iterable.kind is deque):
        return Generated(partial(_each_if_unchanged, iterable, _members(iterable)))
    if issubclass(kind, StandIn | Generated | RUN.models.Count) or kind in _READ_BY_POSITION:
        return iterable
    if type(getattr(kind, "__iter__", None)) is not FunctionType:
        return watched(real_call(iter, iterable))
    iterator = _own_iterator(iterable)
    return iterator if type(iterator) is Generated else Generated(partial(_each_known, iterator))


def _members(container: Any) -> tuple[Any, ...]:
    if type(container) is SymbolicSubset:
        return (*container.has.values(),) if container.real is None else _members(container.real)
    if type(container) in (UnknownContainer, View):
        return ((container.owner if type(container) is View else container).state,)
    return (*(container.items if type(container) is SymbolicList else container_of(container)),)


def _each_if_unchanged(container: Any, before: tuple[Any, ...], body: Body) -> Any:
    if [*map(id, _members(container))] != [*map(id, before)]:
        RUN.refuse("a change of a container that an iterator is about to read", "Loop over a copy.")
    return each(container, body)


def _own_iterator(iterable: Any) -> Any:
    """The result of an ``__iter__`` that is written in Python."""
    iterator = RUN.models.called(special_method(iterable, "__iter__"))
    if not hasattr(type(iterator), "__next__"):
        raise deliberate(TypeError("iter() returned a non-iterator"))
    return as_generated(iterator)


def each(iterable: Any, body: Body) -> Any:
    """Run a ``for`` loop, and return the result by which its body has ended it, or None."""
    iterable = as_generated(real(iterable))
    kind = type(iterable)
    if kind is Generated:
        return iterable.run(body)
    if kind is SymbolicList:
        return _each_in_list(iterable, body)
    if kind is range and len(iterable) > LONGEST_UNROLLED and not RUN.chance:
        iterable = as_symbolic(iterable)
    if type(iterable) is SymbolicRange:
        first, stride = iterable.first, iterable.stride
        return run_loop(lambda k: body(number(first + k * stride)), iterable.length)
    if kind in (Unknown, Choice, Encoded, UnknownContainer, View, UnorderedList, AnyOrder):
        return _each_unfollowed(iterable, body)
    if type(getattr(kind, "__iter__", None)) is FunctionType and not issubclass(kind, StandIn):
        iterator = _own_iterator(iterable)
        return iterator.run(body) if type(iterator) is Generated else _each_known(iterator, body)
    if is_unordered(iterable):
        return each_member(iterable, body)
    return _each_known(real_call(iter, iterable), body)


def _each_unfollowed(iterable: Any, body: Body) -> Any:
    """Run a loop over a value whose content, or whose order, is not followed."""
    kind = type(iterable)
    if kind in (UnknownContainer, View):
        owner, part = (iterable.owner, iterable.part) if kind is View else (iterable, "keys")
        return each(owner.elements(part), owner.guarded(body, part))
    if kind is UnorderedList:
        return each_part(iterable, lambda part: each(part, body))
    if kind is AnyOrder:
        return each_in_any_order(iterable, body)
    return each(characters(iterable), body)


def _each_known(iterator: Iterator[Any], body: Body) -> Any:
    require_order(iterator)
    loop = _KnownLoop(body)
    require_restorable(iterator)
    with reading(container_of(iterator), iterator):
        while (element := real_call(next, iterator, Signal.DONE)) is not Signal.DONE:
            if (signal := loop.iterate(element)) is not None:
                return signal
            require_its_place(iterator)
    return None


class _KnownLoop:
    """A loop whose iterations are run one by one. Once two of them have forked, the run starts
    over, and from then on merges the paths of each iteration of that loop."""

    def __init__(self, body: Body) -> None:
        self._body = body
        self._site = None if RUN.chance else (getattr(body, "__code__", None), RUN.place())
        self._forked = 0

    def iterate(self, element: object) -> Any:
        """Run the body for an element."""
        body = self._body
        if self._site in _FORKING:
            return with_merged_paths(lambda: body(element))
        forks = RUN.forks
        signal = body(element)
        self._forked += RUN.forks != forks and signal is None
        if self._forked > 1:
            _FORKING.add(self._site)
            RUN.interrupt(StartOver())
        return signal


def _each_in_list(values: SymbolicList, body: Body) -> Any:
    loop = _KnownLoop(body)
    place = 0
    while place < len(values.items):
        item = values.items[place]
        was_known = values.is_known
        old = values.items
        signal = _each_in_rows(values, item, body) if type(item) is Rows else loop.iterate(item)
        if signal is not None:
            return signal
        is_changed = type(item) is not Rows and values.items is not old
        if is_changed and not (was_known and values.is_known):
            _refuse_changed_list()
        if is_changed and values.kind is deque:
            if len(values.items) == len(old):
                _refuse_changed_list()
            raise deliberate(RuntimeError("deque mutated during iteration"))
        place += 1
    return None


def _each_in_rows(values: SymbolicList, rows: Rows, body: Body) -> Any:
    def iteration(k: Sym) -> Any:
        old = values.items
        signal = body(element_of(rows, k))
        if signal is None and values.items is not old:
            _refuse_changed_list()
        return signal

    return run_loop(iteration, rows.length)


def _refuse_changed_list() -> None:
    RUN.refuse(
        "a change of a deque, or of a list of unknown length, within a loop over it",
        "Loop over a copy, or leave the loop after the change.",
    )


def repeat(test: Callable[[], object] | None, body: Callable[[], Any]) -> Any:
    """Run a ``while`` loop, and return the result by which its body has ended it, or None.

    Iterations are run one by one as long as the inputs do not matter for the test; or, in a loop
    without a test, for the body. If they matter only for the body, a few iterations are."""

    def iteration(_: object = None) -> Any:
        return body() if test is None or test() else Signal.DONE

    loop = _KnownLoop(iteration)
    probe = iteration if test is None else lambda: bool(test())
    undetermined = 0
    asks = partial(_asks, probe)
    while RUN.chance or (undetermined <= MOST_UNDETERMINED and not RUN.recorded(asks)):
        decisions = len(RUN.path.decisions)
        if (signal := loop.iterate(None)) is not None:
            return None if signal is Signal.DONE else signal
        undetermined += len(RUN.path.decisions) > decisions
    return run_loop(iteration)


def _asks(function: Callable[[], object]) -> bool:
    """Whether a function asks anything about the unknowns. Its effects are undone."""
    questions = RUN.questions
    Snapshot(function).outcomes(function)
    return RUN.questions != questions
