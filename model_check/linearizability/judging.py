"""Decides whether a history from a file is linearizable, although the file leaves some things open.

``raft-ref linearizable`` calls `judge_history` with what `files` has read. A history does not name
its model, so that is inferred from its operations, such as a register from reads and writes
(`values`). `stores` then searches for an order.

A correct store must not be reported. So if there is no order, other initial values are tried
(`initial_values`). And if Jepsen's values may or may not include keys, both readings must agree.
"""

from collections.abc import Callable, Collection, Sequence
from typing import Literal, NamedTuple, get_args

from model_check.adequacy import OF_HISTORY, Adequacy, adequacy
from model_check.linearizability.check import SearchBudget, UndecidedHistory
from model_check.linearizability.explanation import explain
from model_check.linearizability.failed_writes import failed_writes
from model_check.linearizability.files import LoadedHistory
from model_check.linearizability.format import AppendLine, StoredValue, unanswered
from model_check.linearizability.initial_values import (
    InitialValue,
    OtherInitialValues,
    Refutation,
    first_sent,
    is_made_of,
    with_any_initial_values,
)
from model_check.linearizability.jepsen.calls import event_error
from model_check.linearizability.jepsen.keys import has_named_locks
from model_check.linearizability.stores.check import (
    OrderedLines,
    RefutedLines,
    StoreVerdict,
    check_lines,
)
from model_check.linearizability.vacuity import history_milestones
from model_check.linearizability.values import (
    ONLY_ADDING,
    InferredModel,
    inferred_model,
    initial_readings,
)
from raft_ref.support.errors import InputError
from raft_ref.support.text import listed


class JudgedHistory(NamedTuple):
    """A history with its verdict."""

    history: LoadedHistory
    model: InferredModel
    found: StoreVerdict
    operations: int
    pending: int
    """The number of operations whose outcome is unknown."""
    explained_by: OtherInitialValues | None = None
    """Initial values, other than that of the `model`, with which `found` would be no violation."""
    may_be_right: bool = False
    """Whether those values are plausible, so that the history shows no violation."""
    adequacy: Adequacy = Adequacy()
    """The faults that the history could not have shown; see `with_adequacy`."""


class UnreadHistory(NamedTuple):
    """A history that cannot be read, or that time or memory did not suffice for."""

    names: Sequence[str]
    reason: str
    verdict: Literal["malformed", "inconclusive"] = "malformed"
    stopped_by: str | None = None
    """The deadline or interrupt that kept it from being checked."""


type HistoryOutcome = JudgedHistory | UnreadHistory
VerdictOnHistory = Literal[
    "not-linearizable", "malformed", "inconclusive", "undecided", "linearizable"
]
WORST_FIRST: Sequence[VerdictOnHistory] = get_args(VerdictOnHistory)
_ZERO_VALUES = None, 0, "0", "0.0", "", "false", "[]", "{}", "#{}"
NOT_FURTHEST = (
    "The budget ended before the first wrong answer was found, so it may be a later one than this."
)


def verdict_of(outcome: HistoryOutcome) -> VerdictOnHistory:
    """The verdict, in one word."""
    if isinstance(outcome, UnreadHistory):
        return outcome.verdict
    if isinstance(outcome.found, UndecidedHistory):
        return "undecided"
    if outcome.may_be_right or outcome.adequacy.untested:
        return "inconclusive"
    return "linearizable" if isinstance(outcome.found, OrderedLines) else "not-linearizable"


def worst_verdict(outcomes: Sequence[HistoryOutcome]) -> VerdictOnHistory:
    """The verdict on several histories together."""
    return min(map(verdict_of, outcomes), key=WORST_FIRST.index)


def names_of(outcome: HistoryOutcome) -> Sequence[str]:
    """The names of the files of a history."""
    if isinstance(outcome, UnreadHistory):
        return outcome.names
    return [str(each.path) for each in outcome.history.files]


def details(found: RefutedLines) -> list[str]:
    """Why no order explains the history."""
    return [NOT_FURTHEST] * (not found.is_furthest) + list(explain(found.found))


def judge_history(
    history: LoadedHistory,
    budget: SearchBudget | None = None,
    initial: Sequence[StoredValue] = (),
    on_progress: Callable[[str], None] = lambda _: None,
    *,
    is_start_known: bool = True,
) -> JudgedHistory:
    """The verdict on a history; ``initial`` may have the `initial_readings` of an option. Unless
    the store's start ``is_start_known``, other initial values are tried before it is reported.

    Raises:
        InputError: if it would be reported only for an answer that may be cut off, or the
            verdict depends on how keys are read.
    """
    if history.workload and not initial:
        initial, is_start_known = initial_readings("nil"), True
    lines = history.lines()
    model = inferred_model(lines, initial, is_jepsens=history.is_jepsens)
    found = check_lines(
        lines,
        model.initial,
        budget,
        lambda done: on_progress(f"{done:,} of {len(lines):,} operations judged"),
    )
    # The file's last answer may be cut off. If only it is wrong, the file is at fault.
    if isinstance(found, RefutedLines) and (answers := dict(history.open_answers())):
        rest = [unanswered(each) if each.responded in answers else each for each in lines]
        if not isinstance(check_lines(rest, model.initial, budget), RefutedLines):
            cause = "the file ends without a line end, so the last value may be cut off"
            raise event_error([*answers.values()][-1], cause, "end the line, or remove it")
    pending = [line.responded for line in lines].count(None)
    judged = JudgedHistory(history, model, found, len(lines), pending)
    if isinstance(found, RefutedLines) and not is_start_known and model.name not in ONLY_ADDING:
        judged = _with_any_start(judged, found, budget or SearchBudget())
    if history.unread_key and isinstance(found, RefutedLines):
        raise event_error(
            history.unread_key,
            "the keys are ambiguous: as one register the history is not linearizable, but this "
            "read may name a key",
            "write all values as [key value], or give --no-independent for one register",
        )
    # `with_keys` is the second reading, if the values may hold keys.
    if not history.with_keys:
        return judged
    keyed = history._replace(parts=[history.with_keys], with_keys=(), is_independent=True)
    other = judge_history(keyed, budget, initial, on_progress, is_start_known=is_start_known)
    return _agreed(judged, other)


def with_adequacy(judged: JudgedHistory, allowed: Collection[str] = ()) -> JudgedHistory:
    """Return the verdict on the order as one on the service, which passes only if the history
    could have shown each fault other than the ``allowed``, however its keys are read."""
    if verdict_of(judged) != "linearizable":
        return judged
    history = judged.history
    initial = judged.model.initial
    reached = history_milestones(history.lines(), initial)
    if history.with_keys:
        reached &= history_milestones(history.with_keys, initial)
    remedy = "record a run in which a write succeeds, and a later read of its key returns the value"
    return judged._replace(adequacy=adequacy(OF_HISTORY, reached, remedy, allowed=allowed))


def _with_any_start(
    judged: JudgedHistory, refuted: RefutedLines, budget: SearchBudget
) -> JudgedHistory:
    """The verdict on a refuted history if the store may have held any values at first."""
    lines = judged.history.lines()
    model = judged.model
    found = with_any_initial_values(lines, Refutation(refuted, model.initial), budget)
    if isinstance(found, Refutation):
        return judged._replace(found=found.found, model=model._replace(initial=found.initial))
    return judged._replace(explained_by=found, may_be_right=_is_plausible(found, judged.history))


def _is_plausible(found: OtherInitialValues, history: LoadedHistory) -> bool:
    """Whether the initial values are a type's zero, or some cannot have come from a client.

    Otherwise the store has answered with a write that failed, went to another key, or was
    appended twice. That it had just these values at first would be a coincidence.
    """
    if any(value in _ZERO_VALUES for value in found.common):
        return True
    lines = history.lines()
    sent = first_sent(lines)
    has_appends = any(type(line) is AppendLine for line in lines)

    def is_from_client(initial: InitialValue) -> bool:
        failed = (it.value for it in failed_writes(history, initial.seen) if not it.expected)
        known = {*failed, *(value for value, time in sent.items() if time <= initial.seen)}
        return is_made_of(initial.value, known) if has_appends else initial.value in known

    return not all(map(is_from_client, found.values))


def _agreed(register: JudgedHistory, keyed: JudgedHistory) -> JudgedHistory:
    """The verdict of both readings. Raises `InputError` if they differ."""
    if isinstance(register.found, OrderedLines) and isinstance(keyed.found, OrderedLines):
        return register
    one, other = (verdict_of(each).replace("-", " ") for each in (register, keyed))
    if one != other:
        is_lock = has_named_locks(register.history.calls)
        keys = "name locks, not their owners" if is_lock else "hold keys"
        raise InputError(
            f"the keys are ambiguous: the history is {one} as one register, and {other} if each "
            "value holds a key",
            f"give --independent if the values {keys}, and --no-independent if not",
            file=register.history.files[0].name,
        )
    return register


def require_one_run(judged: JudgedHistory, budget: SearchBudget) -> None:
    """Refuse a violation in files that were merged by default, but look like several runs.

    Raises:
        InputError: if they share a client, and are linearizable one by one but not together.
    """
    files = judged.history.files
    parts = judged.history.parts
    if verdict_of(judged) != "not-linearizable" or len(parts) < 2:
        return
    clients = [{line.client for line in part} for part in parts]
    if len(set().union(*clients)) == sum(map(len, clients)):
        return
    verdicts = (check_lines(part, judged.model.initial, budget) for part in parts)
    if all(isinstance(each, OrderedLines) for each in verdicts):
        raise InputError(
            f"the files {listed([each.name for each in files], 4)} share a client, and are "
            "linearizable one by one but not together",
            "give --merge if they are of one run, and --no-merge if not",
        )
