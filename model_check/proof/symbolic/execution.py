"""The state of the symbolic run, and the search through all paths of a function.

Python runs the user's code on *stand-ins* for unknown values. Whenever the code asks something that
depends on an unknown, `Execution.choose` takes one possible answer, and notes the others.
`Execution.explore` then calls the function again for each of those. The answers of one call are its
*trail*, and the formulas that they stand for are the conditions of its *path*.

There is one `RUN` in a process, since stand-ins reach it from within Python's own operators.
"""

import gc
import sys
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import cache
from random import Random
from types import FrameType
from typing import Any, NoReturn

from model_check.proof.interpreter.terms import FALSE, TRUE, Sym, conjunction
from model_check.proof.symbolic.formulas import unknown, unknowns_in
from model_check.proof.symbolic.paths import (
    Abandoned,
    Intermediate,
    Interruption,
    Path,
    Place,
    Refused,
    StartOver,
)
from model_check.proof.symbolic.prover import Prover

CHANGE_WHILE_SHOWN = "a change of the server while it is shown or logged"
MOST_PATHS = 2_000
MOST_CHOICES = 300
MOST_STATEMENTS = 200_000
_SIMPLIFY = "Split the work into smaller steps, or loop over a range or a list with `for`."


@dataclass(slots=True)
class _Search:
    """The state of one call of `Execution.explore`."""

    waiting: list[list[Any]]
    """The trails of the paths that are yet to be taken."""
    trail: list[Any] = field(default_factory=list)
    position: int = 0
    interruption: Interruption | None = None


class Execution:
    """The symbolic run of this process."""

    def __init__(self) -> None:
        self.is_on = False
        """Whether rewritten functions take their symbolic branch."""
        self.chance: Random | None = None
        """If set, the values are concrete, and this makes the choices that are left."""
        self.noted: list[Refused] | None = None
        """If set, the refusals that a concrete run has gone past, to find further ones."""
        self.sampled_texts: set[str] = set()
        """The strings that take the place of an unknown one while the values are concrete."""
        self.prover: Prover
        self.assumed = TRUE
        self.needed: set[Sym] = set()
        """The hypotheses by which the last call of `paths` has excluded a path. Its result stays
        valid under other assumptions, if they include those of the old ones that are here."""
        self.scope: Hashable = None
        """Within one scope, the assumptions only get weaker, so what was possible stays so."""
        self._possible: set[Hashable] = set()
        self.path = Path()
        self.intermediates: list[Intermediate] | None = None
        """If set, the values that the current run has computed."""
        self.files: set[str] = set()
        """The files that were rewritten."""
        self.own_files: set[str] = set()
        """Those of them that belong to raft-ref, and are never named as a place."""
        self.models: Any = None
        """The module `python_models`, once it is rewritten."""
        self.shared: dict[int, object] = {}
        """By id, the objects that exist outside any server. No step may change them."""
        self.frozen: dict[int, object] = {}
        """By id, the objects that stand for an element of a list of unknown length."""
        self.answers: dict[tuple[Any, ...], Any] = {}
        """By question, what the path has learnt of values whose content is not followed."""
        self.read_only: set[int] = set()
        """The ids of the objects that are being shown or logged."""
        self.unrestorable: set[int] = set()
        """The ids of the iterators that an enclosing search would have to put back."""
        self.counters: tuple[Sym, ...] = ()
        """The numbers of the iterations of the enclosing loops of unknown length."""
        self.made = 0
        """The number of unknowns that the path has made."""
        self.handlers = 0
        """The number of enclosing statements that may catch an exception."""
        self.is_starting = False
        """Whether a server is being made. Its constructor may still configure the loggers."""
        self.inputs: dict[tuple[int, ...], object] = {}
        """By address, the objects with which the path has begun."""
        self.last_written: object = None
        self.statements = 0
        self.effort = 0
        """The new questions that loops have asked the solver in this call of `paths`."""
        self.forks = 0
        self.questions = 0
        self.thresholds: dict[tuple[int, Sym], Place] = {}
        """The numbers that the code has compared a term with, and where."""
        self.texts: dict[str, None] = {}
        """The strings that the code has compared an unknown string with."""
        self.assumptions: dict[str, None] = {}
        self._conditions: list[Sym] = []
        self._search = _Search([])

    # --- paths -----------------------------------------------------------------------------------

    def paths(self, assumed: Sym, function: Callable[[], object]) -> list[Path]:
        """All paths of a function that builds its own objects. It must not be nested."""
        self.assumed = assumed
        self.needed = set()
        self.effort = 0

        def noting() -> object:
            found: list[Intermediate] = []
            self.intermediates = found
            try:
                return function()
            finally:
                self.path.intermediates = frozenset(found)

        while True:
            self.made = 0
            self.is_on = True
            try:
                return self.explore(function if self.chance else noting)
            except StartOver:
                continue
            except Refused as refusal:
                return [Path(error=refusal)]
            finally:
                self.is_on = False
                self.intermediates = None

    def explore(
        self, function: Callable[[], object], restore: Callable[[], None] = lambda: None
    ) -> list[Path]:
        """All paths of a function, within the current one. ``restore`` undoes its effects."""
        outer = self._search, self.path, self.frozen, self.statements
        answers = self.answers
        first_made = most_made = self.made
        depth = len(self._conditions)
        search = self._search = _Search([[]])
        found: list[Path] = []
        try:
            while search.waiting and len(found) <= MOST_PATHS:
                search.trail = search.waiting.pop()
                search.position = self.statements = 0
                search.interruption = None
                self.path = Path()
                self.frozen = dict(outer[2])
                self.answers = dict(answers)
                self.made = first_made
                if self._take_path(function):
                    found.append(self.path)
                most_made = max(most_made, self.made)
                del self._conditions[depth:]
                restore()
            last_place = next(reversed(self.path.places), None)
        finally:
            del self._conditions[depth:]
            self._search, self.path, self.frozen, self.statements = outer
            self.answers = answers
        self.made = most_made
        if search.waiting:
            raise Refused(f"a step with more than {MOST_PATHS:,} paths", _SIMPLIFY, last_place)
        return found

    def _take_path(self, function: Callable[[], object]) -> bool:
        """Run the function once, and return whether the path counts."""
        try:
            self.path.value = function()
        except KeyboardInterrupt:
            raise
        except BaseException as error:
            self.path.error = error
            note_traceback(error)
        # A ``finally`` of the user's may have swallowed an interruption.
        self.path.error = self._search.interruption or self.path.error
        if isinstance(self.path.error, StartOver):
            raise self.path.error
        return not isinstance(self.path.error, Abandoned)

    def interrupt(self, interruption: Interruption) -> NoReturn:
        """End the current path."""
        self._search.interruption = self._search.interruption or interruption
        raise self._search.interruption

    def refuse(self, what: str, remedy: str, place: Place | None = None) -> NoReturn:
        """End the current path; by default, at the innermost line of the user's code."""
        self.interrupt(Refused(what, remedy, place or self.place()))

    def refuse_or_note(self, what: str, remedy: str) -> None:
        """Refuse code that is refused whatever its values, unless refusals are only `noted`."""
        if self.noted is None:
            self.refuse(what, remedy)
        self.noted.append(Refused(what, remedy, self.place()))

    def place(self) -> Place | None:
        """The line that the user's code is at, or was at last."""
        places = _places_from(sys._getframe(1))
        return next(places, None) or next(reversed(self.path.places), None)

    def recorded[T](self, compute: Callable[[], T]) -> T:
        """The result of ``compute``, which is called only the first time that a trail gets here."""
        search = self._search
        if search.interruption:
            raise search.interruption
        noted = [] if self.intermediates is None else self.intermediates
        if search.position == len(search.trail):
            if search.position > MOST_CHOICES:
                self.refuse("a loop or a recursion whose end is not known", _SIMPLIFY)
            start = len(noted)
            value = compute()
            search.trail.append((value, self.made, {*noted[start:]}))
            del noted[start:]
        result: T
        result, self.made, computed = search.trail[search.position]
        noted += computed
        search.position += 1
        return result

    # --- choices ---------------------------------------------------------------------------------

    def is_possible(self, *formulas: Sym) -> bool:
        """Whether the formulas may hold on the current path."""
        conditions = (*self._conditions,)
        goal = ~conjunction(formulas)
        question = self.scope, conditions, goal
        if goal is FALSE or question in self._possible:
            return True
        if not self.prover.proves(self.assumed, conditions, goal, rounds=1):
            self._possible.add(question)
            self.effort += bool(self.counters)
            return True
        self.needed.update(self.prover.known_core(self.assumed, conditions, goal) or ())
        return False

    def is_certain(self, formula: Sym) -> bool:
        """Whether the formula is known to hold on the current path."""
        return formula is TRUE or (formula is not FALSE and not self.is_possible(~formula))

    def sample_of(self, term: Sym, *formulas: Sym) -> int | None:
        """A value that a term may have on the current path; None if the solver finds none."""
        answer = self.prover.attempt(self.assumed, (*self._conditions, *formulas), [FALSE], 1)
        return self.prover.values([term])[0] if answer == "sat" else None

    def choose(self, options: Sequence[Sym], facts: Sequence[Sym] = ()) -> int:
        """The number of one of the options, which must exclude each other; the others get paths of
        their own. ``facts`` has what else holds in each."""
        self.questions += 1
        is_question = not facts and len(options) == 2 and options[0] is ~options[1]
        facts = facts or [TRUE] * len(options)
        search = self._search

        def first_possible() -> tuple[int, bool]:
            pairs = enumerate(zip(options, facts, strict=True))
            if is_question and not self.is_possible(options[0]):
                return 1, False
            possible = [number for number, pair in pairs if self.is_possible(*pair)]
            if not possible:
                self.interrupt(Abandoned())
            for other in reversed(possible[1:]):
                search.waiting.append([*search.trail, ((other, True), self.made, ())])
            return possible[0], len(possible) > 1

        chosen, is_fork = self.recorded(first_possible)
        if is_fork:
            self.forks += 1
            self.path.decisions.append(options[chosen])
            self._conditions.append(options[chosen])
        elif not is_question:
            self.assume(options[chosen])
        self.assume(facts[chosen])
        return chosen

    def decide(self, formula: Sym) -> bool:
        """Whether a formula holds. If both answers are possible, each gets a path."""
        if formula is TRUE or formula is FALSE:
            return formula is TRUE
        return self.choose((formula, ~formula)) == 0

    def guess(self) -> bool:
        """An answer that the inputs do not determine."""
        self.path.is_exact = False
        if self.chance:
            return self.chance.random() < 0.5
        answer = self.fresh(is_bool=True)
        conditions = (*self._conditions,)  # they say nothing of it, so the solver is not asked
        self._possible.update((self.scope, conditions, each) for each in (answer, ~answer))
        return self.decide(answer)

    def assume(self, *facts: Sym) -> None:
        """Note what holds of the unknowns that this path has made."""
        if (fact := conjunction(facts)) is not TRUE:
            self.path.facts.append(fact)
            self._conditions.append(fact)

    def fresh(self, *arguments: Sym, is_bool: bool = False, suffix: str = "") -> Sym:
        """A new unknown. In a loop of unknown length, each iteration has its own."""
        self.made += 1
        given = *self.counters, *arguments
        return unknown(f"#{self.made}{suffix}", len(given), is_bool)(*given)

    # --- objects ---------------------------------------------------------------------------------

    def share(self, roots: Iterable[object]) -> None:
        """Add all that can be reached from ``roots`` to `shared`."""
        waiting = [*roots]
        waiting += gc.get_referents(*waiting)
        while waiting:
            thing = waiting.pop()
            if id(thing) not in self.shared and thing is not self and type(thing) is not FrameType:
                self.shared[id(thing)] = thing
                waiting += gc.get_referents(thing)

    def require_writable[T](self, thing: T) -> T:
        """``thing``, which the code is about to change.

        Raises:
            Refused: if it is `shared`, `frozen` or `read_only`.
        """
        if id(thing) in self.frozen:
            self.refuse(
                "a change of an object that is also an element of a list of unknown length",
                "Leave entries as they are, and put a changed copy in their place.",
            )
        if id(thing) in self.read_only:
            self.refuse(
                CHANGE_WHILE_SHOWN,
                "Let `state`, `fingerprint`, `__repr__` and `__str__` only read.",
            )
        if id(thing) in self.shared:
            self.refuse_or_note(
                "a change of a global, a class attribute or a default argument",
                "Keep all that changes in the server's own objects, such as `self`.",
            )
        self.last_written = thing
        return thing

    @contextmanager
    def plainly(self) -> Iterator[None]:
        """Within this, rewritten functions run as they were written."""
        was_on, self.is_on = self.is_on, False
        try:
            yield
        finally:
            self.is_on = was_on


RUN = Execution()


@cache
def has_only_inputs(term: Sym) -> bool:
    """Whether a term has no unknown that a path has made by `Execution.fresh`."""
    return not any(each.name.startswith("#") for each in unknowns_in(term))


def _places_from(frame: FrameType | None) -> Iterator[Place]:
    """The lines of the user's code on a stack, the innermost first."""
    while frame:
        file = frame.f_code.co_filename
        if file in RUN.files and file not in RUN.own_files:
            yield file, frame.f_lineno or 0
        frame = frame.f_back


def note_traceback(error: BaseException) -> tuple[Place, ...]:
    """The user's lines that have led to an exception, the outermost first. They are kept in it,
    since it is raised again on each later path."""
    if "symbolic traceback" not in vars(error):
        places = []
        traceback = error.__traceback__
        if traceback:
            places = [*_places_from(traceback.tb_frame.f_back)][::-1]
        while traceback:
            file = traceback.tb_frame.f_code.co_filename
            if file in RUN.files and file not in RUN.own_files:
                places.append((file, traceback.tb_lineno))
            traceback = traceback.tb_next
        vars(error)["symbolic traceback"] = tuple(places)
    found: tuple[Place, ...] = vars(error)["symbolic traceback"]
    return found
