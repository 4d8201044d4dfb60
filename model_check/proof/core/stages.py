"""A step with membership changes, as a sequence of steps of the rules.

In one step, a leader may commit a joint configuration, append the new one, commit that, announce
it, and step down. The rules allow these only one after the other. So the functions that follow the
handling of the event are *stages*: each is proved by itself, from any state with the local
invariant, as a step of the rules without an event.

The rest of the step is its *head*. While that is interpreted, the results of stages are opaque.
`StageChain` has the goals that the step does nothing with them but pass each state on, and join the
outputs in order.

The proof that the stages raise no exception assumes that no message is forged.
"""

from collections.abc import Callable, Hashable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import combinations, product, takewhile
from types import ModuleType
from typing import Literal, NamedTuple

from model_check.proof.core.views import ConfigView, is_a, items, part, term
from model_check.proof.interpreter.carried import fingerprint
from model_check.proof.interpreter.machine import CallSummary, SymbolicMachine
from model_check.proof.interpreter.merging import merge
from model_check.proof.interpreter.sequences import has_elements
from model_check.proof.interpreter.terms import (
    FALSE,
    TRUE,
    ZERO,
    Sym,
    SymFunction,
    conjunction,
    disjunction,
    maximum,
    term_of,
    variable,
)
from model_check.proof.interpreter.values import (
    OutsideSubset,
    SequencePart,
    StoreCell,
    Stretch,
    SymObject,
    SymOpaque,
    SymSequence,
    SymValue,
    options_of,
)
from raft_ref import Leader, NodeState, Restart, Transition, reconfiguration
from raft_ref.extensions import follower_reads, membership, reads


class StepStage(NamedTuple):
    """A function of the core that continues a step."""

    module: ModuleType
    parameters: tuple[Literal["config", "earlier", "event", "state", "transition"], ...]
    """``earlier`` is the state before the step, and ``event`` its event, which is no restart. The
    result continues a ``transition``, or follows ``state``."""
    needs_leader: bool = True
    """Whether only a leader's state may be given to it."""
    keeps_leader: bool = True
    """Whether a leader is still leader after it."""
    feature: str | None = None
    """The feature without which it is not called."""


STAGES = {
    "commit_again": StepStage(reconfiguration, ("config", "state")),
    "leave_joint": StepStage(reconfiguration, ("config", "state")),
    "announce_change": StepStage(reconfiguration, ("config", "earlier", "state")),
    "recount_rounds": StepStage(reconfiguration, ("config", "earlier", "state")),
    "step_down_if_removed": StepStage(membership, ("config", "state"), keeps_leader=False),
    "answer_reads": StepStage(reads, ("earlier", "transition"), False, False),
    "answer_followers": StepStage(
        follower_reads, ("config", "transition"), False, False, "follower_reads"
    ),
    "answer_forwarded": StepStage(
        follower_reads, ("config", "earlier", "event", "transition"), False, False, "follower_reads"
    ),
}
"""By the name of the function, in the order of a step."""

_RECOUNT = "recount_rounds"
BEFORE_RECOUNT = tuple(takewhile(_RECOUNT.__ne__, STAGES))
"""Until the rounds are counted again, a lease rests on the members from before the step."""


def has_old_lease(stage: str) -> tuple[bool, bool]:
    """Whether a lease may rest on those members before this stage or `HEAD`, and after it."""
    return stage in (*BEFORE_RECOUNT, _RECOUNT), stage in (*BEFORE_RECOUNT, HEAD)


HEAD = "head"


def opaque_outputs(name: str) -> Stretch:
    """Any number of outputs, which may be passed on and not inspected. Each depends on its position
    in an unknown way, so that none can pass for another."""
    key = variable(name)
    size = maximum(SymFunction(f"len({name})")(), ZERO)
    is_one = SymFunction(name, is_bool=True, domains=(name,))(key)
    return Stretch(key, TRUE, merge(is_one, SymOpaque(name), SymOpaque(name)), (ZERO, size))


def own_outputs(
    outputs: SymSequence, expected: Sequence[tuple[Sym, Stretch]], *, are_first: bool
) -> tuple[Sym, SymSequence]:
    """Whether some outputs have each of the ``expected`` ones, whole and in order, exactly where
    its condition holds; and the other outputs, which must all come before or after these."""
    # A part's rank is its place among the expected ones. The first checks say that no two parts are
    # present in the wrong order, and that no expected one is present twice.
    ranks = {_identity(each): number for number, (_, each) in enumerate(expected)}
    ranked: list[tuple[int, SequencePart]] = []
    for each in outputs.parts:
        rank = ranks.get(_identity(each)) if isinstance(each, Stretch) and each.is_dense else None
        if rank is None:
            rank = -1 if are_first else len(expected)
        ranked.append((rank, each))
    checks = [
        ~(_is_there(one) & _is_there(other))
        for (first, one), (second, other) in combinations(ranked, 2)
        if first > second or (first == second and first in ranks.values())
    ]
    for number, (when, each) in enumerate(expected):
        is_there = disjunction(it.when for rank, it in ranked if rank == number)
        checks.append(_is_there(each).implies(is_there.equals(when)))
    others = (each for rank, each in ranked if rank not in ranks.values())
    return conjunction(checks), SymSequence(tuple(others))


def _identity(outputs: Stretch) -> Hashable:
    return fingerprint(replace(outputs, when=TRUE))


def _is_there(outputs: SequencePart) -> Sym:
    return has_elements(SymSequence((outputs,)))


@dataclass(frozen=True, slots=True)
class _Call:
    when: Sym
    stage: StepStage
    state: SymOpaque
    outputs: Stretch


class StageChain:
    """The calls of stages in one interpretation of the step."""

    def __init__(
        self, machine: SymbolicMachine, config: ConfigView, start: SymValue, event: SymObject
    ) -> None:
        """The step has these arguments."""
        self._machine = machine
        self._event = event
        self._given = {"config": config.value, "earlier": start, "event": event}
        self._has = config.has
        self._calls: list[_Call] = []
        self._checks: list[Sym] = []
        self._latest = StoreCell()
        self._head = StoreCell()
        """The cells for the result of the last stage, and for the state after the head."""
        machine.put(self._latest, None)
        machine.put(self._head, None)
        self._is_recounted = StoreCell()
        machine.put(self._is_recounted, FALSE)

    @property
    def summaries(self) -> Iterator[tuple[object, CallSummary]]:
        """Each stage as it is in force now, with what stands for it."""
        for name, stage in STAGES.items():
            # A restart gets the numbers of its requests back only from the last stage.
            if stage.feature and (self._event.kind is Restart or self._has(stage.feature) is FALSE):
                continue
            yield getattr(stage.module, name, None), partial(self._summary, name)

    def _summary(self, name: str, given: Sequence[SymValue]) -> Callable[[], SymValue] | None:
        parameters = STAGES[name].parameters
        if len(given) != len(parameters):
            return None
        return partial(self._call, name, dict(zip(parameters, given, strict=True)))

    def _call(self, name: str, given: dict[str, SymValue]) -> SymValue:
        """Stand in for a stage: check its arguments, and return an opaque result."""
        machine = self._machine
        stage = STAGES[name]
        if machine.keys:
            raise OutsideSubset(f"a call of {name} in a loop")
        for parameter in given.keys() & self._given.keys():
            if given[parameter] is not self._given[parameter]:
                raise OutsideSubset(f"a call of {name} with another {parameter} than the step's")
        state, outputs = parts_of(given["transition"]) if "transition" in given else (None, ())
        self._pass_on(given.get("state", state), needs_leader=stage.needs_leader)
        self._check_lease(is_old=has_old_lease(name)[0])
        machine.put(
            self._is_recounted, TRUE if name == _RECOUNT else machine.get(self._is_recounted)
        )
        made = opaque_outputs(f"an output of {name}, which is proved by itself")
        result = SymOpaque(f"the result of {name}, which is proved by itself")
        self._calls.append(_Call(machine.condition, stage, result, made))
        machine.put(self._latest, result)
        return SymObject(Transition, {"state": result, "outputs": SymSequence((*outputs, made))})

    def _check(self, holds: Sym) -> None:
        self._checks.append(self._machine.condition.implies(holds))

    def _check_lease(self, *, is_old: bool) -> None:
        """The next stage, or the next step, assumes that a lease rests on old or new members."""
        is_recounted = term(self._machine.get(self._is_recounted))
        head = _of_class(self._machine.get(self._head))
        leads = TRUE if head is None else is_a(part(head, "role"), Leader)
        self._check(
            (self._has("lease_reads") & leads).implies(~is_recounted if is_old else is_recounted)
        )

    def _pass_on(self, state: SymValue, *, needs_leader: bool) -> None:
        """A state is given to a stage, or is the result of the step."""
        machine = self._machine
        latest = machine.get(self._latest)
        head = machine.get(self._head)
        for (when, each), (also, last) in product(options_of(state), options_of(latest)):
            # After a stage, only its result may be passed on. Before the first, the state that is
            # passed on is the result of the head.
            if last is not None:
                (stage,) = (it.stage for it in self._calls if it.state is last)
                is_right = term_of(each is last and (stage.keeps_leader or not needs_leader))
            elif isinstance(each, SymObject) and each.kind is NodeState:
                is_right = is_a(part(each, "role"), Leader) if needs_leader else TRUE
                is_first = head is None or head is each
                head = each if is_first else merge(also, each, _of_class(head) or each)
            else:
                is_right = FALSE
            self._check((when & also).implies(is_right))
        machine.put(self._head, head)

    def head(self, result: SymValue) -> tuple[Sym, SymValue]:
        """Whether the step that has ended with ``result`` is its head followed by stages; and the
        result of the head."""
        state, parts = parts_of(result)
        self._pass_on(state, needs_leader=False)
        self._check_lease(is_old=False)
        expected = [(each.when, each.outputs) for each in self._calls]
        are_joined, outputs = own_outputs(SymSequence(parts), expected, are_first=True)
        fields = {"state": _of_class(self._machine.get(self._head)), "outputs": outputs}
        return conjunction((*self._checks, are_joined)), SymObject(Transition, fields)


def _of_class(state: SymValue) -> SymValue:
    """The option that is a state. Where there is no such state yet, any value will do."""
    return next((each for _, each in options_of(state) if each is not None), None)


def parts_of(transition: SymValue) -> tuple[SymValue, tuple[SequencePart, ...]]:
    """The state of a `Transition`, and the parts of its outputs."""
    if not isinstance(transition, SymObject) or transition.kind is not Transition:
        raise OutsideSubset("a stage of a step that is given or followed by no Transition")
    if getattr(part(transition, "outputs"), "kind", None) is not tuple:
        raise OutsideSubset("a Transition whose outputs are no tuple")
    return part(transition, "state"), items(transition, "outputs").parts
