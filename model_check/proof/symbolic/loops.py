"""Runs a loop whose number of iterations is unknown.

The loop is cut into *phases*. A phase is any number ``k`` of regular iterations (`loop_heads`), and
then one that leaves the loop or is irregular. For example, a follower's loop over new entries has
a phase that skips those that it has, ending in a truncation; and a phase that appends the rest.

The body runs once for all regular iterations, from the head for ``k``. Its paths give the fact that
each iteration before ``k`` was regular. That fact defines the phase exactly. Two further kinds of
facts follow from it by induction, which a solver cannot do: bounds on the free variables, and that
the last change of each has given it its final value.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import cached_property
from itertools import permutations
from typing import Any, NamedTuple, NoReturn

from model_check.proof.interpreter.binders import substitute
from model_check.proof.interpreter.terms import (
    INDEXES,
    TRUE,
    ZERO,
    Sym,
    SymFunction,
    conjunction,
    disjunction,
    variable,
)
from model_check.proof.symbolic.branches import Outcome, Signal, Snapshot, chosen
from model_check.proof.symbolic.descriptions import (
    NO_ROWS,
    Address,
    Compound,
    Constant,
    Description,
    Integer,
    Rows,
    with_terms,
)
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.formulas import POSITION, Replacer, always, at, unknowns_in, within
from model_check.proof.symbolic.growth import REMEDY, WITHOUT_FACTOR, Update, doubling, is_scaled_up
from model_check.proof.symbolic.loop_heads import (
    Change,
    Counter,
    Free,
    Growing,
    Head,
    appended,
    term_in,
    term_like,
)
from model_check.proof.symbolic.merging import merged_rows
from model_check.proof.symbolic.paths import Branch

STRICT_PHASES = 2
MOST_PHASES = 4
MOST_EFFORT = 2_000
"""No further phase begins once such phases have asked the solver so often for one function."""
_MOST_GUESSES = 8
_GOES_ON = Constant(None)
_ITERATION = variable(INDEXES, "iteration")


def run_loop(iteration: Callable[[Sym], Any], count: Sym | None = None) -> Any:
    """Call ``iteration`` with 0, 1, 2, ..., until it returns a value other than None, or has been
    called ``count`` times. Return that value; or None, also for `Signal.DONE`."""
    done = ZERO
    snapshot = None
    for number in range(MOST_PHASES):
        effort = RUN.effort
        if number and effort > MOST_EFFORT:
            _refuse_loop()
        snapshot = Snapshot(iteration, earlier=snapshot)
        phase = _Phase(snapshot, iteration, done, count, is_strict=number < STRICT_PHASES)
        outcomes, length = RUN.recorded(phase.summary)
        RUN.effort = RUN.effort if number else effort
        signal = snapshot.continue_with(chosen(outcomes))
        if signal is not None:
            return None if signal is Signal.DONE else signal
        done += length + 1
    return _refuse_loop()


def _refuse_loop() -> NoReturn:
    RUN.refuse(
        "a loop of unknown length whose effect the proof cannot summarise",
        "Such a loop may search, count, append to lists and pop from them. Write other changes of "
        "a list with slices, outside the loop. If it replays a journal, let the adapter's storage "
        "keep the term, the vote and the log as they are.",
    )


class _Step(NamedTuple):
    """A free variable as terms: at first, at the head, and after each regular iteration."""

    first: Sym
    now: Sym
    following: list[Sym]
    is_number: bool


class _Phase:
    """One phase of a loop, which begins with the objects of a snapshot."""

    def __init__(
        self,
        snapshot: Snapshot,
        iteration: Callable[[Sym], Any],
        done: Sym,
        count: Sym | None,
        *,
        is_strict: bool,
    ) -> None:
        self._snapshot = snapshot
        self._iteration = iteration
        self._done = done
        self._left = None if count is None else count - done
        self._k = RUN.fresh()
        self._head = Head(snapshot, self._k, is_strict=is_strict)
        self._regular: list[tuple[Outcome, dict[Address, Change]]] = []

    def summary(self) -> tuple[list[Outcome], Sym]:
        """The ways in which the phase ends, and its number of regular iterations."""
        outcomes = self._stable_iterations()
        regular = {id(outcome) for outcome, _ in self._regular}
        # The head has frozen nothing that an earlier iteration would have.
        frozen = frozenset[int]().union(*(outcome.frozen for outcome, _ in self._regular))
        if not all(frozen.isdisjoint(each.changes) for each in outcomes):
            _refuse_loop()
        endings = self._snapshot.merged(each for each in outcomes if id(each) not in regular)
        return self._completed(endings), self._k if regular else ZERO

    def _stable_iterations(self) -> list[Outcome]:
        """The paths of an iteration, once the head fits those of them that are regular."""
        for _ in range(_MOST_GUESSES):
            outcomes = self._iterations()
            going = [each for each in outcomes if each.value == _GOES_ON and not each.error]
            self._regular = self._head.regular(going)
            if self._head.is_stable:
                return outcomes
        return _refuse_loop()

    def _iterations(self) -> list[Outcome]:
        """The paths of the iteration that begins at the head."""
        changes = self._head.changes()
        facts = [self._k >= 0, TRUE if self._left is None else self._k < self._left]
        facts += self._head.facts()

        def run() -> Any:
            RUN.choose([TRUE], [conjunction(facts)])
            self._snapshot.install(changes, _GOES_ON)
            return self._iteration(self._done + self._k)

        outer = RUN.counters
        RUN.counters = (*outer, self._k)
        try:
            return self._snapshot.outcomes(run)
        finally:
            RUN.counters = outer

    def _for(self, count: Sym) -> Replacer:
        """Puts another number of iterations in place of k."""
        return Replacer({self._k.data: lambda *_: count})

    def _completed(self, endings: list[Outcome]) -> list[Outcome]:
        """The endings, and that of a loop that has no iteration left, with all that led there."""
        facts = [self._k >= 0, *self._head.facts(), *self._history()]
        contents = {}
        for address, own in self._head.variables.items():
            if isinstance(own, Growing):
                contents[self._head.added(own)] = self._content(address, own, facts)
        places = {place: None for outcome, _ in self._regular for place in outcome.places}
        branches = (*self._regular_branches(),)

        def completed(outcome: Outcome) -> Outcome:
            whole = replace(
                outcome,
                facts=conjunction((*facts, outcome.facts)),
                changes={it: _with_rows(new, contents) for it, new in outcome.changes.items()},
                value=_with_rows(outcome.value, contents),
                frozen=outcome.frozen.union(*(each.frozen for each, _ in self._regular)),
                places=places | outcome.places,
                is_exact=outcome.is_exact and all(each.is_exact for each, _ in self._regular),
                branches=branches + outcome.branches,
            )
            # The head does not know the elements that were appended, if the body reads them again.
            is_guessed = not self._head.columns.isdisjoint(_unknowns_of(whole))
            return replace(whole, is_exact=False) if is_guessed else whole

        found = [completed(each) for each in endings]
        if self._left is not None:
            done = Constant(Signal.DONE)
            end = Outcome(TRUE, TRUE, self._head.changes(), done, None, frozenset(), {}, True)
            end = completed(end).with_terms(self._for(self._left if self._regular else ZERO))
            is_end = self._k.equals(self._left)
            found = [replace(each, selector=each.selector & ~is_end) for each in found]
            found.append(replace(end, selector=is_end if found or not self._regular else TRUE))
            if not endings and self._regular:
                return found
        return found if self._regular else [each.with_terms(self._for(ZERO)) for each in found]

    # --- what the regular iterations have done ---------------------------------------------------

    def _regular_branches(self) -> Iterator[Branch]:
        """For each way through a regular iteration, that some iteration takes it."""
        for outcome, _ in self._regular:
            for condition, places in (Branch(TRUE, (*outcome.places,)), *outcome.branches):
                yield Branch(~self._for_all(~(outcome.selector & condition), self._k), places)

    @cached_property
    def _steps(self) -> list[_Step]:
        steps = []
        for address, own in self._head.variables.items():
            free = own.count if isinstance(own, Growing) else own
            if isinstance(free, Free) and (now := term_in(free.now)) is not None:
                changes = [changes[address] for _, changes in self._regular]
                if isinstance(own, Growing):
                    following = [now + (appended(it) or NO_ROWS).length for it in changes]
                else:
                    following = [term_like(free.now, it.new) for it in changes]
                first = term_like(free.now, free.first)
                steps.append(_Step(first, now, following, isinstance(free.now, Integer)))
        return steps

    @cached_property
    def _is_regular(self) -> Sym:
        """Whether iteration k is regular, and leads to the head for k + 1."""
        following = self._for(self._k + 1)
        return disjunction(
            conjunction(
                (
                    outcome.selector,
                    outcome.facts,
                    *(following(it.now).equals(it.following[number]) for it in self._steps),
                )
            )
            for number, (outcome, _) in enumerate(self._regular)
        )

    def _for_all(self, holds: Sym, end: Sym) -> Sym:
        """Whether a formula about iteration k holds of all iterations before ``end``."""
        return always(within(POSITION, end).implies(self._for(POSITION)(holds)))

    def _history(self) -> Iterator[Sym]:
        k = self._k
        if not self._regular:
            return
        yield self._for_all(self._is_regular, k)
        if not self._steps:
            return
        bounds = conjunction(self._inductive_bounds())
        self._refuse_doubling()
        yield bounds
        yield self._for_all(bounds, k)
        for step in self._steps:
            yield self._for(ZERO)(step.now).equals(step.first)
            last = RUN.fresh()
            before, after = self._for(last), self._for(last + 1)
            is_last_change = after(step.now).equals(step.now) & ~before(step.now).equals(step.now)
            was_changed = within(last, k) & before(self._is_regular & bounds) & is_last_change
            yield step.now.equals(step.first) | was_changed
            rises = self._for(k + 1)(step.now) >= step.now
            if step.is_number and not RUN.is_possible(self._is_regular, bounds, ~rises):
                earlier = self._for(POSITION)(step.now)
                yield always(within(POSITION, k).implies(earlier <= step.now))

    def _refuse_doubling(self) -> None:
        """Refuse a free number that may be much larger than a count, as which it is taken."""
        numbers = (
            it for each in self._steps if each.is_number for it in (each.first, *each.following)
        )
        if any(map(is_scaled_up, numbers)):
            RUN.refuse("a very large number that a loop of unknown length changes", WITHOUT_FACTOR)
        updates = {
            Update(step.now.data, term): outcome
            for step in self._steps
            for term, (outcome, _) in zip(step.following, self._regular, strict=True)
            if step.is_number and step.now.op == "apply"
        }
        for update, does_so in doubling(updates):
            outcome = updates[update]
            if RUN.is_possible(outcome.selector, outcome.facts, does_so):
                what = "a number that a loop may multiply without limit"
                RUN.refuse(what, REMEDY, next(reversed(outcome.places), None))

    def _inductive_bounds(self) -> list[Sym]:
        """Bounds on the free numbers that hold at first, and that regular iterations keep."""
        numbers = [(it.first, it.now) for it in self._steps if it.is_number]
        bounds = []
        for first, now in numbers:
            bounds += [now >= first, now <= first, now - first <= self._k, first - now <= self._k]
        for (first, now), (other_first, other) in permutations(numbers, 2):
            bounds.append(now - first <= other - other_first)
            bounds += [now <= other] * RUN.is_certain(first <= other_first)
            bounds.append((now.equals(first) & other.equals(other_first)) | (now <= other))
        following = self._for(self._k + 1)
        while True:
            given = self._is_regular, conjunction(bounds)
            kept = [each for each in bounds if not RUN.is_possible(*given, ~following(each))]
            if len(kept) == len(bounds):
                return kept
            bounds = kept

    def _content(self, address: Address, own: Growing, facts: list[Sym]) -> Rows:
        """The elements that regular iterations have appended. ``facts`` gets what defines them."""
        rows = NO_ROWS
        for outcome, changes in self._regular:
            rows = merged_rows(outcome.selector, appended(changes[address]) or NO_ROWS, rows, ZERO)
        length = self._head.added(own).length
        # ``source`` is the iteration that has appended the element at a position.
        if isinstance(own.count, Counter) and own.count.step == 1:
            source = _ITERATION
        else:
            source = RUN.fresh(_ITERATION)
            is_within = self._for(source)(length) <= _ITERATION
            is_within &= self._for(source + 1)(length) > _ITERATION
            is_source = within(source, self._k) & is_within & self._for(source)(self._is_regular)
            facts.append(always(_as_position(within(_ITERATION, length).implies(is_source))))
        in_source = self._for(source)
        offset = _ITERATION - in_source(length)
        content = with_terms(rows, lambda term: _as_position(at(in_source(term), offset)))
        assert isinstance(content, Rows)
        return replace(content, length=length)


def _unknowns_of(outcome: Outcome) -> set[SymFunction]:
    found: set[SymFunction] = set()

    def note(term: Sym) -> Sym:
        found.update(unknowns_in(term))
        return term

    outcome.with_terms(note)
    return found


def _as_position(term: Sym) -> Sym:
    return substitute(term, {_ITERATION: POSITION})


def _with_rows(value: Description, contents: dict[Rows, Rows]) -> Description:
    """A description with other rows in place of some."""
    if isinstance(value, Rows):
        return contents.get(value, value)
    if isinstance(value, Compound) and contents:
        return replace(value, parts=tuple(_with_rows(each, contents) for each in value.parts))
    return value
