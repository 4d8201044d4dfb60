"""Translates a concrete step of a Raft server into values for the symbols of the proof's formulas.

Each rule exists twice: in Python, on an `ObservedStep`, and as a formula on a `SymbolicStep`, its
*guard*, which the proof of safety assumes. With these values, tests evaluate a guard on a concrete
step, and so check that the two forms agree.

A `SymbolicStep` represents a step as an `ObservedStep` does, except for this:

- A vote is whether there is one, and for whom. A role is a number, without the data that belong to
  it, which no rule looks at.
- A log is a base, a last index, and a function from indexes to entries.
- A majority is a value of a sort of its own, which has servers as members.

Functions in formulas are total: there is an entry at every index, even a discarded one, and a
received message even if none was received. A solver may choose any value for these, so a guard must
not depend on them. So tests evaluate guards with several choices of such values (`Undefined`).
"""

from collections.abc import Callable
from dataclasses import dataclass
from itertools import combinations

from raft_ref.disk import WriteCompleted
from raft_ref.events import (
    Apply,
    ElectionTimeout,
    Output,
    ReadReady,
    Receive,
    Restart,
    Restore,
    Send,
)
from raft_ref.messages import AppendEntries, InstallSnapshot, Message
from raft_ref.types import (
    Candidate,
    Entry,
    Follower,
    Index,
    Leader,
    Members,
    NodeId,
    NodeState,
    PersistentState,
    PreCandidate,
)
from spec.observation.observed_step import ObservedStep
from spec.observation.shared_log import differences
from spec.proof.vocabulary import KINDS, SCALARS


@dataclass(frozen=True, slots=True)
class Undefined:
    """Values for what a step does not define."""

    server: NodeId
    """The vote of a server that has not voted."""
    entry: Entry
    """If ``number`` is even, the log after the step has another one than the log before."""
    message: Message
    number: int
    """The value of a field that a message lacks; for a truth value, whether this is odd."""


def majorities(servers: frozenset[NodeId]) -> list[frozenset[NodeId]]:
    """All sets of more than half of the servers."""
    return subsets(servers, least=len(servers) // 2 + 1)


def subsets(servers: frozenset[NodeId], least: int = 0) -> list[frozenset[NodeId]]:
    """All sets of at least ``least`` of these servers."""
    sizes = range(least, len(servers) + 1)
    return [frozenset(each) for size in sizes for each in combinations(sorted(servers), size)]


def entry_and_set_symbols(undefined: Undefined) -> dict[str, object]:
    """The functions on entries and on sets of servers, by name."""
    return {
        "entry_term": lambda entry: entry.term,
        "is_member": lambda server, some: server in some,
        "is_electing": lambda _: True,  # the rules count by majorities, which are of every kind
        "is_confirming": lambda _: True,
        "common_member": lambda one, other: min(one & other, default=undefined.server),
    }


def message_symbols(undefined: Undefined, servers: frozenset[NodeId]) -> dict[str, object]:
    """The functions on messages among these servers, by name."""

    def kind(message: Message) -> int:
        """A variant's subclass counts as its base, and its new messages are of no known kind."""
        return next((at for at, it in enumerate(KINDS) if isinstance(message, it)), len(KINDS))

    def last_new_index(message: Message) -> Index:
        if not isinstance(message, AppendEntries):
            return undefined.number
        return message.prev_log_index + len(message.entries)

    def sent_entry(message: Message, index: Index) -> Entry:
        if not isinstance(message, AppendEntries):
            return undefined.entry
        place = index - message.prev_log_index - 1
        return message.entries[place] if 0 <= place < len(message.entries) else undefined.entry

    def names_other_members(message: Message) -> bool:
        if not isinstance(message, InstallSnapshot):
            return undefined.number % 2 == 1
        return message.members not in (None, Members.all_voting(servers))

    def field(name: str) -> Callable[[Message], object]:
        number = undefined.number
        otherwise = number % 2 == 1 if SCALARS[name].type is bool else number
        return lambda message: getattr(message, name, otherwise)

    return {
        "kind": kind,
        "message_term": field("term"),
        "last_new_index": last_new_index,
        "sent_entry": sent_entry,
        "names_other_members": names_other_members,
        **{name: field(name) for name in SCALARS if name != "term"},
    }


def step_symbols(step: ObservedStep, undefined: Undefined) -> dict[str, object]:
    """The symbols of `ANY_STEP`, except those of its output."""
    before = step.before.state
    after = step.after.state
    evidence = step.after.evidence
    last_index = before.log.last_index
    entry = undefined.entry
    other = entry if undefined.number % 2 else Entry(entry.term + 1, "undefined")
    return {
        **_server_symbols("before", before, undefined.server, entry),
        **_server_symbols("after", after, undefined.server, other),
        "acting_server": step.after.id,
        "is_timeout": isinstance(step.event, ElectionTimeout | WriteCompleted),
        "is_restart": isinstance(step.event, Restart),
        "is_receipt": isinstance(step.event, Receive),
        "received_message": (
            step.event.message if isinstance(step.event, Receive) else undefined.message
        ),
        "evidence_votes_granted": lambda server: server in evidence.votes_granted,
        "evidence_match_index": lambda server: evidence.match_index.get(server, 0),
        "evidence_confirmed_index": evidence.confirmed_index,
        "evidence_leader_commit": evidence.leader_commit,
        "evidence_ever_applied": step.applied_before,
        "evidence_last_applied": evidence.last_applied,
        "evidence_received_round": evidence.reads.received if evidence.reads else 0,
        "first_removed": next(differences(before.log, after.log, until=last_index), last_index + 1),
        "keeps_log": before.log == after.log,
        "is_majority_alone": lambda server: step.after.members.is_quorum(frozenset({server})),
        **entry_and_set_symbols(undefined),
    }


def persistent_symbols(
    name: str, state: PersistentState, vote: NodeId, entry: Entry
) -> dict[str, object]:
    """The symbols of `any_persistent`. ``vote`` and ``entry`` stand where the state has none."""
    return {
        f"{name}_current_term": state.current_term,
        f"{name}_has_voted": state.voted_for is not None,
        f"{name}_voted_for": vote if state.voted_for is None else state.voted_for,
        f"{name}_log_length": state.log.last_index,
        f"{name}_log_entry": lambda index: state.log.entry_at(index) or entry,
        f"{name}_log_base": state.log.snapshot_index,
        f"{name}_log_base_term": state.log.snapshot_term,
    }


def _server_symbols(moment: str, state: NodeState, vote: NodeId, entry: Entry) -> dict[str, object]:
    return {
        **persistent_symbols(moment, state.persistent, vote, entry),
        f"{moment}_role": role_number(state),
        f"{moment}_commit_index": state.commit_index,
    }


def role_number(state: NodeState) -> int:
    """The value of a server's role in formulas."""
    match state.role:
        case Follower() | PreCandidate():
            return 0
        case Candidate():
            return 1
        case Leader():
            return 2


def output_symbols(
    step: ObservedStep, output: Output | None, undefined: Undefined
) -> dict[str, object]:
    """The symbols of the output of `ANY_STEP`."""
    read = dict(step.answered_reads).get(output) if isinstance(output, ReadReady) else None
    number = undefined.number
    is_odd = undefined.number % 2 == 1
    inherited = read.inherited_index if read else None
    return {
        "is_send": isinstance(output, Send),
        "output_message": output.message if isinstance(output, Send) else undefined.message,
        "is_apply": isinstance(output, Apply),
        "is_restore": isinstance(output, Restore),
        "is_answer": isinstance(output, ReadReady),
        "output_index": output.index if isinstance(output, Apply | Restore | ReadReady) else number,
        "output_entry": output.entry if isinstance(output, Apply) else undefined.entry,
        "answered_is_pending": read is not None,
        "answered_commit_index": read.commit_index if read else number,
        "answered_has_led": inherited is not None if read else is_odd,
        "answered_inherited_index": number if inherited is None else inherited,
        "answered_is_confirmed": read.is_confirmed if read else not is_odd,
    }
