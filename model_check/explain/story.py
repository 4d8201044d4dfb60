"""Retells a violating run as short sentences, each with a weight for how much it explains.

The default output has room for about a dozen steps, and shows the heaviest. A step weighs as much
as its most important clause (see `clauses`), and more if it prepares the *breach*, the step that
breaks a rule, or leads from the breach to the consequence.

For example, if S3 votes twice in a term, its first vote is promoted because it comes before the
breach and concerns the same server and topic. The arrival of the second vote is promoted because it
leads to the consequence. Heartbeats that change nothing weigh 0, and count as routine.
"""

from collections.abc import Mapping, Sequence

from model_check.explain.causality import (
    MessageOrigin,
    arrival_of_resumed,
    deliveries_in,
    earlier_votes,
    is_delayed,
    next_restart,
    path_from,
    stays_in_memory,
)
from model_check.explain.clauses import (
    MAJOR,
    StepClause,
    effect_clauses,
    send_clause,
    step_clauses,
    write_answer_clauses,
)
from model_check.explain.folding import ShownMove, describe_move
from model_check.explain.runs import exact_steps
from model_check.findings.consequence import CLIENT_ANSWERS, DATA_DAMAGE
from model_check.findings.stall import Stall
from model_check.kernel.actions import Deliver, Occur
from model_check.output.answer import RunStep
from model_check.stepped.describe import AnyMessage, AnyMoment, AnyReplay, server_name
from raft_ref import ClientRequest, Leader, ReadRequest
from spec.monitor.run import RuleViolation

FEW_STEPS = 5
"""Number of steps below which no step counts as routine."""

_SAME_TOPIC_BONUS = 3
_SAME_SERVER_BONUS = 1
"""Extra weight for a step before the breach that shares its group of rules, or its server."""
_PATH_BONUS = MAJOR + 2
"""Extra weight for a step that leads from the breach to the consequence."""
_COMMIT_BONUS = 2 * MAJOR
"""Extra weight for the commit of the entry that is lost or missed in the end."""


def story(run: AnyReplay, breach: RuleViolation | None, marks: Mapping[int, str]) -> list[RunStep]:
    """Return all steps of ``run`` as weighted sentences, each with its exact event and effects.

    ``marks`` maps the number of an action (from 1) to a remark that is printed under that step.
    """
    narrator = _Narrator(run, breach, marks)
    unfolded = [*marks, breach.action] if breach else [*marks]
    steps = []
    for move, exact in exact_steps(run, unfolded):
        text, mark, weight = narrator.tell(move)
        event = "" if exact.text == text else exact.text
        steps.append(exact._replace(text=text, mark=mark, weight=weight, event=event))
    weightless = [index for index, step in enumerate(steps) if not step.weight and not step.mark]
    for index in weightless[: max(0, len(steps) - FEW_STEPS)]:
        steps[index] = steps[index]._replace(is_routine=True)
    return steps


class _Narrator:
    """Describes and weighs single steps, with what is known about the whole run."""

    def __init__(
        self, run: AnyReplay, breach: RuleViolation | None, marks: Mapping[int, str]
    ) -> None:
        moments: Sequence[AnyMoment] = run.moments
        self._moments = moments
        self._breach = breach
        self._marks = marks
        self._violated = run.violation.property if run.violation else None
        self._deliveries = deliveries_in(moments)
        self._marked_deliveries = {
            self._deliveries[number].sent: moments[number - 1].action
            for number in marks
            if number in self._deliveries
        }
        """The deliveries that have a mark, by the number of the action that sent the message."""
        self._path_to_consequence = (
            path_from(breach, moments, self._deliveries) if breach else set()
        )
        self._path_to_consequence |= earlier_votes(moments, self._deliveries)
        self._path_to_consequence.update(
            filter(None, (arrival_of_resumed(moments, n) for n in marks if 0 < n <= len(moments)))
        )
        self._commit_at_stake = _last_commit(moments) if self._violated in DATA_DAMAGE else None
        self._stalled_read = _stalled_read(run)

    def tell(self, move: ShownMove) -> tuple[str, str, int]:
        """Return the sentence, the mark and the weight of a move."""
        node = move.moment.node
        number = move.numbers[-1]
        if move.moment.outcome is None:  # the network loses a message
            return describe_move(move), "", 0
        clauses = [*self._clauses(move), *map(send_clause, self._decisive_messages(move))]
        text = f"{server_name(node)} {joined([clause.text for clause in clauses])}"
        return text, self._marks.get(number, ""), self._weight(move, clauses)

    def _clauses(self, move: ShownMove) -> list[StepClause]:
        moment = move.moment
        number = move.numbers[-1]
        if move.summary:
            clauses = [StepClause(move.summary, 2 * MAJOR), *effect_clauses(moment)]
        else:
            is_decisive = number in self._marks or number in self._path_to_consequence
            lateness = _lateness(self._moments, number, self._deliveries.get(number))
            clauses = step_clauses(moment, lateness, is_decisive)
            if _repeats_command(self._moments, number):
                again = "gets another client request with the same command"
                clauses = [StepClause(again), *(effect_clauses(moment) if is_decisive else clauses)]
            if self._violated == CLIENT_ANSWERS:
                clauses += write_answer_clauses(moment)
        return [_with_durability(clause, self._moments, number) for clause in clauses]

    def _decisive_messages(self, move: ShownMove) -> Sequence[AnyMessage]:
        """Return the sent messages to mention: a message that a marked step receives, or else the
        first messages of a breach whose rule is about outputs."""
        moment = move.moment
        breach = self._breach
        marked = self._marked_deliveries
        delivery = next((marked[sent] for sent in marked if sent in move.numbers), None)
        if isinstance(delivery, Deliver) and (
            not move.summary or delivery.message.source == moment.node
        ):
            return [delivery.message]
        if breach and move.numbers[-1] == breach.action and "outputs" in breach.rule.observes:
            return moment.outcome.messages[:2] if moment.outcome else ()
        return ()

    def _weight(self, move: ShownMove, clauses: Sequence[StepClause]) -> int:
        number = move.numbers[-1]
        breach = self._breach
        if number < self._stalled_read and all(clause.is_of_read for clause in clauses):
            return 0  # reads that were answered do not explain a stall
        weight = max(clause.weight for clause in clauses)
        if breach and number < breach.action:
            if any(breach.rule.group in clause.topics.split() for clause in clauses):
                weight += _SAME_TOPIC_BONUS
            if weight and move.moment.node == breach.node:
                weight += _SAME_SERVER_BONUS
        if number == self._commit_at_stake:
            weight += _COMMIT_BONUS
        if number in self._path_to_consequence:
            weight += _PATH_BONUS
        return weight


def _repeats_command(moments: Sequence[AnyMoment], number: int) -> bool:
    """Whether action ``number`` makes its server append a command that it was given before, which
    would look like one request that was appended twice."""
    moment = moments[number - 1]
    action = moment.action
    before = moment.before
    outcome = moment.outcome
    if not (
        isinstance(action, Occur) and type(action.event) is ClientRequest and before and outcome
    ):
        return False
    has_appended = outcome.state.log.last_index > before.log.last_index
    return has_appended and any(earlier.action == action for earlier in moments[: number - 1])


def _last_commit(moments: Sequence[AnyMoment]) -> int:
    """Return the number of the action that first commits the run's highest committed index."""
    indexes = [moment.outcome.state.commit_index if moment.outcome else 0 for moment in moments]
    return indexes.index(max(indexes)) + 1


def _stalled_read(run: AnyReplay) -> int:
    """Return the number of the action that begins the read on which ``run`` stalls, or else its
    last read; 0 if it does not stall."""
    stall = run.violation
    if not isinstance(stall, Stall):
        return 0
    moments: Sequence[AnyMoment] = run.moments
    reads = {
        (moment.action.node, moment.action.event.id): number
        for number, moment in enumerate(moments, start=1)
        if isinstance(moment.action, Occur) and isinstance(moment.action.event, ReadRequest)
    }
    stuck = (number for read, number in reads.items() if read == stall.read)
    return next(stuck, max(reads.values(), default=0))


def joined(parts: Sequence[str]) -> str:
    """Return ``parts`` as an English list: "a, b and c"."""
    return " and ".join(filter(None, [", ".join(parts[:-1]), *parts[-1:]]))


def _lateness(
    moments: Sequence[AnyMoment], number: int, delivery: MessageOrigin | None
) -> StepClause:
    """Return the remark on a message that is a duplicate or out of date; else an empty clause."""
    if delivery and delivery.is_repeat:
        return StepClause(f" again (a duplicate, sent in step {delivery.made})", MAJOR)
    if delivery and is_delayed(moments, number, delivery):
        return StepClause(f" (delayed since step {delivery.made})")
    return StepClause("")


def _with_durability(clause: StepClause, moments: Sequence[AnyMoment], number: int) -> StepClause:
    """Return ``clause``, with "in memory only" if the entries that it adds never reach the disk.

    That is decisive if the server crashes later. Without a crash it is said only of a non-leader,
    for which "stores" would be untrue.
    """
    if not clause.if_not_durable or not stays_in_memory(moments, number):
        return clause
    if next_restart(moments, number):
        return clause._replace(text=clause.if_not_durable, weight=MAJOR)
    outcome = moments[number - 1].outcome
    is_leader = outcome is not None and isinstance(outcome.state.role, Leader)
    return clause if is_leader else clause._replace(text=clause.if_not_durable)
