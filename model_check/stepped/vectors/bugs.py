"""Computes where the mutants answer differently from the core, so that test vectors can flag it.

`BugAnswers` gives each step of the core to every mutant, from the same state, and keeps the answers
that differ. An answer that also breaks a rule is a `WrongAnswer`, which a test case lists as
forbidden. A mutant that keeps extra state cannot start from a state of the core, so `_Remembering`
takes it through whole runs.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, fields

from model_check.kernel.contracts import attempt
from model_check.kernel.interning import Memo
from model_check.raft.bounds import Bounds
from model_check.raft.cover import CoreStep
from model_check.raft.mutants import MUTANTS, Mutant
from model_check.raft.mutants.catalogue import harmful_mutants
from model_check.raft.mutants.node import MutantNode
from model_check.raft.system import RaftNode, RaftOutcome
from model_check.stepped.vectors.taken_steps import TakenStep
from raft_ref import NodeState, Transition
from spec.monitor.checker import RuleChecker
from spec.observation.observed_step import observe
from spec.rule_forms import Mismatch, Rule

BUGS: Mapping[str, Mutant] = {
    name: mutant
    for name, mutant in MUTANTS.items()
    if mutant.kind == "bug" and not mutant.is_of_disk
}


def bugs_within(bounds: Bounds) -> dict[str, Mutant]:
    """Return the mutants in `BUGS` that need only the features of ``bounds``.

    Membership changes on append and on apply are two protocols, each with its own mutants.
    """
    bugs = (BUGS[name] for name in harmful_mutants(bounds.features) if name in BUGS)
    return {
        each.id: each
        for each in bugs
        if each.bounds.membership == "none" or each.bounds.effective == bounds.effective
    }


def remembers(bug: Mutant) -> bool:
    """Whether the mutant's servers keep more state than Raft requires.

    Such a bug does not show in a single step from a given state, only in a run.
    """
    return bug.crash_leaves is not None or type(bug.initial) is not NodeState


@dataclass(frozen=True)
class WrongAnswer:
    """An answer to a step that some mutants give, and the rules that it breaks."""

    answer: Transition
    bugs: tuple[str, ...]
    breaks: tuple[Rule, ...]


class BugAnswers:
    """The answers of all bugs in clusters of one kind."""

    def __init__(self, cluster: Bounds) -> None:
        self._core = RaftNode(cluster)
        self._checker = cluster.checker
        nodes = {name: MutantNode(cluster, bug) for name, bug in bugs_within(cluster).items()}
        self._nodes = {name: node for name, node in nodes.items() if not remembers(node.mutant)}
        self._remembering = {
            name: _Remembering(node) for name, node in nodes.items() if remembers(node.mutant)
        }
        self._answers: Memo[CoreStep, dict[str, RaftOutcome]] = Memo(self._find_answers)

    def answers(self, step: CoreStep) -> dict[str, RaftOutcome]:
        """Return each mutant's answer to ``step``, if it differs from the core's answer."""
        return self._answers[step]

    def _find_answers(self, step: CoreStep) -> dict[str, RaftOutcome]:
        outcome = self._core.step(*step)
        right = Transition(outcome.state, outcome.outputs)
        answers = {name: _answer(node, step) for name, node in self._nodes.items()}
        return {name: answer for name, answer in answers.items() if not _equals(answer, right)}

    def wrong_answers(self, taken: TakenStep) -> Iterator[WrongAnswer]:
        """The answers that break a rule, given what happened to the server before."""
        bugs: dict[Transition, list[str]] = {}
        for name, answer in self.answers(taken.local).items():
            if answer.failure is None:
                bugs.setdefault(_visible(answer), []).append(name)
        for visible, names in bugs.items():
            breaks = tuple(broken_rules(taken, visible, self._checker))
            if breaks:
                yield WrongAnswer(visible, tuple(names), breaks)

    def showing_in(self, run: Sequence[TakenStep]) -> frozenset[str]:
        """Return the mutants that answer some step of ``run`` differently from the core."""
        at_once = {name for taken in run for name in self.answers(taken.local)}
        later = {name for name, each in self._remembering.items() if each.differs_in(run)}
        return frozenset(at_once | later)


class _Remembering:
    """Servers with a bug by which they remember more than Raft requires."""

    def __init__(self, node: MutantNode) -> None:
        self._initial = {number: node.initial(number) for number in range(1, node.count + 1)}
        self._answers: Memo[CoreStep, RaftOutcome] = Memo(lambda step: _answer(node, step))

    def differs_in(self, run: Iterable[TakenStep]) -> bool:
        """Whether the mutant answers some step of ``run`` differently from the core."""
        states = {**self._initial}
        for taken in run:
            number = taken.before.id
            answer = self._answers[number, states[number], taken.event]
            if not _equals(answer, taken.answer):
                return True
            states[number] = answer.state
        return False


def broken_rules(taken: TakenStep, answer: Transition, checker: RuleChecker) -> Iterator[Rule]:
    """The rules that ``answer`` breaks, given what happened to the server before."""
    step = observe(taken.before, taken.event, answer.state, answer.outputs)
    return (rule for rule, verdict in checker.verdicts(step) if isinstance(verdict, Mismatch))


def _answer(node: RaftNode, step: CoreStep) -> RaftOutcome:
    (outcome,) = attempt(node, *step)
    return outcome


def _equals(answer: RaftOutcome, right: Transition) -> bool:
    return answer.failure is None and _visible(answer) == right


def _visible(outcome: RaftOutcome) -> Transition:
    """The outcome without fields that only the state of a bug has."""
    if type(outcome.state) is NodeState:
        return Transition(outcome.state, outcome.outputs)
    shown = {field.name: getattr(outcome.state, field.name) for field in fields(NodeState)}
    return Transition(NodeState(**shown), outcome.outputs)
