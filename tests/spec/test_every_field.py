"""No field of a state, a role, an event or an output is forgotten where its like are handled.

To add a field of an extension, give it a default and ``metadata=EXTENSION``, and follow these
tests. A durable field also needs a place in the live cluster's storage.
"""

from collections.abc import Callable, Mapping
from dataclasses import fields
from typing import Any

import msgspec
import pytest

from model_check.raft.monitored import monitored
from model_check.stepped.describe import describe_event, describe_output
from model_check.stepped.state_changes import changes
from model_check.stepped.vectors import values
from raft_ref import (
    Config,
    Entry,
    Event,
    Follower,
    HeartbeatTimeout,
    IndexMap,
    Log,
    Members,
    NodeState,
    Output,
    PersistentState,
    Restart,
    Role,
)
from raft_ref.cluster.server.coalescing import ServerStep
from raft_ref.cluster.server.storage import change_between, changed
from raft_ref.cluster.server.tracing import lines_of
from raft_ref.codec import (
    decode_config,
    decode_entry,
    decode_event,
    decode_persistent_state,
    decode_state,
    decoder_of,
    encode,
)
from raft_ref.schema import fields_of
from spec.observation.events import UnknownMessage
from spec.observation.evidence import (
    APPLY_EVIDENCE,
    EXPIRING_EVIDENCE,
    MESSAGE_EVIDENCE,
    READ_EVIDENCE,
    Evidence,
)
from spec.observation.extensions.begun_reads import BegunRead
from spec.observation.extensions.elections import EarlierCandidacy
from spec.observation.extensions.reads import LeaseEvidence, ReadEvidence
from spec.observation.extensions.timers import TimerEvidence
from spec.proof.step import SymbolicServer
from spec.property_forms import Renaming, Step
from spec.renaming import rename
from tests.support.consumers import STATE, TLA, camel_case, names, written_type
from tests.support.every_kind import (
    COMMANDS,
    EVENTS,
    KINDS,
    NESTED,
    OUTPUTS,
    PERSISTENT,
    ROLES,
    SERVERS,
    STATES,
    Reasons,
    named,
    unread,
    untold,
)
from tests.support.trace_writer import recorded

CLIENTS = "no rule says anything of it"
APPLIED = "it equals commit_index between steps"
FOLLOWER_READS = "it has no reads at followers"
ROLE = "a trace tells which role it is; what it remembers is the server's own"


def _as_role(role: Any) -> NodeState:
    return NodeState(PERSISTENT, role)


def _as_persistent(state: Any) -> NodeState:
    return NodeState(state)


def _as_log(log: Any) -> NodeState:
    return NodeState(PersistentState(3, None, log))


def _as_entry(entry: Any) -> NodeState:
    return _as_log(Log((entry,)))


AS_STATE: Mapping[type, Callable[[Any], NodeState]] = {
    NodeState: lambda state: state,
    PersistentState: _as_persistent,
    Log: _as_log,
    Entry: _as_entry,
    **dict.fromkeys(ROLES, _as_role),
}
"""By the kind of a part of a state: a state with such a part."""


def _explained(left_out: list[str], reasons: Reasons) -> None:
    """Exactly the fields with a reason are left out."""
    assert set(left_out) == set(reasons)


# --- JSON ----------------------------------------------------------------------------------------

DECODERS: Mapping[type, Callable[[Any], object]] = {
    **dict.fromkeys(ROLES, decoder_of(Role)),
    **dict.fromkeys(EVENTS, decode_event),
    **dict.fromkeys(OUTPUTS, decoder_of(Output)),
    Entry: decode_entry,
    Log: decoder_of(Log),
    PersistentState: decode_persistent_state,
    NodeState: decode_state,
    Config: decode_config,
}


@pytest.mark.parametrize("kind", DECODERS, ids=lambda kind: kind.__name__)
def test_json_carries_every_field(kind: type) -> None:
    assert unread(lambda value: DECODERS[kind](encode(value)), KINDS[kind]) == []


@pytest.mark.parametrize("kind", KINDS, ids=lambda kind: kind.__name__)
def test_vectors_carry_every_field(kind: type) -> None:
    part = values.FORMAT.part(kind)
    known = {field.name for field in msgspec.structs.fields(part)}
    assert known == {field.json_name for field in fields_of(kind)}


# --- other names ---------------------------------------------------------------------------------

SWAPPED = Renaming((2, 1, 3, 4), (("a", "b"), ("b", "a")))


@pytest.mark.parametrize("kind", KINDS, ids=lambda kind: kind.__name__)
def test_what_holds_a_server_or_a_command_is_renamed_and_nothing_else(kind: type) -> None:
    for sample in KINDS[kind]:
        renamed = rename(sample, SWAPPED)
        assert rename(renamed, SWAPPED) == sample
        if kind is Config:
            continue  # it has all servers, whatever they are called
        for field in (each for each in fields(kind) if getattr(sample, each.name) is not None):
            is_renamed = getattr(renamed, field.name) != getattr(sample, field.name)
            words = (*SERVERS, *COMMANDS, *NESTED)
            assert is_renamed == any(it in written_type(kind, field.name) for it in words), field


EVIDENCE_OF_ALL = Evidence(
    votes_granted=frozenset({1}),
    match_index=IndexMap(((1, 2),)),
    confirmed_index=2,
    leader_commit=1,
    leaders=frozenset({1}),
    last_applied=1,
    highest_applied=2,
    applied_unseen=3,
    snapshot_at_start=4,
    pre_votes=frozenset({1}),
    late_pre_votes=frozenset({1}),
    in_contact=True,
    in_log_contact=True,
    contact_expired=True,
    in_possible_contact=True,
    candidacy=(1, 1),
    timer=TimerEvidence(required_by="vote"),
    silent_peers=frozenset({1}),
    sent_timeout_now=True,
    transfer_abandoned=True,
    highest_commit=3,
    reported_commit=4,
    deferred_commit=2,
    unread_terms=frozenset({9}),
    earlier_candidacies=(EarlierCandidacy(1, (1, 1)),),
    informed_terms=frozenset({1}),
    begun_reads=(BegunRead(1, 1, 0, 0, Members.all_voting((1, 2)), frozenset({1})),),
    earlier_leaders=frozenset({1}),
    termless_leaders=frozenset({1}),
    effective_index=2,
    reads=ReadEvidence(answered=IndexMap(((1, 2),))),
    lease=LeaseEvidence(expired=1),
    replaced_log=PERSISTENT.log,
    confirmed_earlier=(PERSISTENT,),
    unknown_messages=frozenset({UnknownMessage(1, "PreVote")}),
)


def test_all_evidence_that_names_servers_is_renamed() -> None:
    renamed = rename(EVIDENCE_OF_ALL, SWAPPED)
    for field in fields(Evidence):
        is_renamed = getattr(renamed, field.name) != getattr(EVIDENCE_OF_ALL, field.name)
        words = *SERVERS, "UnknownMessage", "ReadEvidence", "BegunRead", "Log", "PersistentState"
        assert is_renamed == any(word in written_type(Evidence, field.name) for word in words)


def test_evidence_is_kept_by_name() -> None:
    for field in fields(Evidence):
        assert getattr(EVIDENCE_OF_ALL, field.name) != getattr(Evidence(), field.name)
        kept = EVIDENCE_OF_ALL.only(frozenset({field.name}))
        if field.name != "unknown_messages":  # it goes with the evidence that it may have brought
            assert getattr(kept, field.name) == getattr(EVIDENCE_OF_ALL, field.name)
    assert (
        EVIDENCE_OF_ALL.only(
            MESSAGE_EVIDENCE
            | APPLY_EVIDENCE
            | EXPIRING_EVIDENCE
            | READ_EVIDENCE
            | {"unread_terms", "timer", "earlier_candidacies"}
            | {"reported_commit", "deferred_commit", "informed_terms", "begun_reads"}
            | {"termless_leaders"}
            | {"highest_commit", "earlier_leaders", "effective_index", "confirmed_earlier"}
        )
        == EVIDENCE_OF_ALL
    )
    assert EVIDENCE_OF_ALL.only(frozenset()) == Evidence(effective_index=2)  # the members


# --- in words, and in traces ---------------------------------------------------------------------


def test_a_change_of_any_part_of_a_state_is_shown() -> None:
    left_out = [
        name
        for kind, wrap in AS_STATE.items()
        for name in untold(lambda part, wrap=wrap: changes(STATE, wrap(part)), kind, KINDS[kind])  # type: ignore[misc] # a default
    ]
    _explained(
        left_out,
        {
            "NodeState.last_applied": APPLIED,
            **{
                name: "shown only if the role stays"
                for kind in ROLES
                if kind is not Follower
                for name in named(kind)
            },
        },
    )
    for kind, samples in ROLES.items():
        before = _as_role(samples[0])
        assert untold(lambda role, old=before: changes(old, _as_role(role)), kind, samples) == []  # type: ignore[misc] # a default


def test_every_event_and_output_is_described() -> None:
    for kind, samples in EVENTS.items():
        assert untold(lambda event: describe_event(1, event), kind, samples) == []
    silent = [
        name for kind, each in OUTPUTS.items() for name in untold(describe_output, kind, each)
    ]
    told_to_client = "the client is told, and a reader sees the log"
    reasons = dict.fromkeys(named(KINDS_BY_NAME["Appended"]), told_to_client)
    _explained(silent, reasons | {"Restore.term": "the log shows it"})


KINDS_BY_NAME = {kind.__name__: kind for kind in KINDS}


@pytest.mark.parametrize("of_cluster", [True, False], ids=["cluster", "recorded"])
def test_traces_tell_every_part_of_a_step(of_cluster: bool) -> None:
    def lines(after: NodeState, event: Event, outputs: tuple[Any, ...] = ()) -> object:
        if of_cluster:
            return lines_of(1, [ServerStep(event, NodeState(), after, outputs)])
        return list(recorded((NodeState(),), [Step(1, NodeState(), event, after, outputs)]))

    def of_state(kind: type) -> Callable[[Any], object]:
        return lambda part: lines(AS_STATE[kind](part), HeartbeatTimeout())

    left_out = [name for kind in AS_STATE for name in untold(of_state(kind), kind, KINDS[kind])]
    for kind, samples in EVENTS.items():
        left_out += untold(lambda event: lines(STATE, event), kind, samples)
    for kind, samples in OUTPUTS.items():
        left_out += untold(lambda output: lines(STATE, Restart(), (output,)), kind, samples)
    _explained(
        left_out,
        {
            "NodeState.last_applied": APPLIED,
            **dict.fromkeys(("Compact.index", "Restore.index", "Restore.term"), "the log shows it"),
            "Appended.index": CLIENTS,
            "Appended.term": CLIENTS,
            "ChangeRefused.reason": CLIENTS,
            "NodeState.forwarding": "the lines of reads and of messages show it",
            **{name: ROLE for kind in ROLES for name in named(kind)},
        },
    )


def test_the_specification_in_tla_names_every_field() -> None:
    kinds = (*ROLES, *EVENTS, PersistentState, NodeState, Entry, Log)
    without = [
        name
        for kind in kinds
        for name in named(kind)
        if not names(TLA, camel_case(name.split(".")[1]))
    ]
    of_base = "the base keeps its place among the entries"
    _explained(
        without,
        {
            "ClientRequest.command": "it is called value",
            "Receive.message": "it is called m",
            "NodeState.last_applied": APPLIED,
            "NodeState.forwarding": FOLLOWER_READS,
            "Entry.payload": "it is called value",
            "Log.snapshot_index": of_base,
            "Log.snapshot_term": of_base,
            "Log.snapshot_members": of_base,
        },
    )


def test_the_proof_has_a_symbol_for_every_field_of_a_state() -> None:
    symbols = {each.name for each in fields(SymbolicServer)} - {"has_voted"}
    _explained(
        [
            name
            for kind in (PersistentState, NodeState)
            for name in named(kind)
            if name.split(".")[1] not in symbols
        ],
        {
            "NodeState.persistent": "its fields have symbols of their own",
            "NodeState.forwarding": FOLLOWER_READS,
            "NodeState.last_applied": APPLIED,
        },
    )


SWITCHES = {
    "Config.servers": "Servers",
    "Config.max_entries_per_append": "MaxEntries",
    "Config.conflict_hints": "ConflictHints",
    "Config.pipelining": "Window",
    "Config.noop": "Noop",
    "Config.pre_vote": "PreVote",
    "Config.sticky": "Sticky",
    "Config.check_quorum": "CheckQuorum",
    "Config.transfer": "Transfer",
    "Config.snapshots": "Snapshots",
    "Config.read_index": "Reads",
    "Config.lease_reads": "Reads",
    "Config.single_server_changes": "SingleServerChanges",
    "Config.joint_consensus": "JointConsensus",
    "Config.auto_leave": "AutoLeave",
    "Config.members_on_apply": "OnApply",
}
"""The constants of the specification in TLA+ that are fields of a configuration."""


def test_the_specification_in_tla_names_every_kind_and_switch() -> None:
    assert [kind.__name__ for kind in ROLES if f"\n{kind.__name__}(" not in TLA] == []
    assert [kind.__name__ for kind in EVENTS if f"\n{kind.__name__}(" not in TLA] == [
        "Restart",
        "ApplyTurn",  # the core ignores it
        "RequestTimeout",  # likewise
    ]
    assert "Restarted(s)" in TLA
    assert [name for name in SWITCHES.values() if not names(TLA, name)] == []
    _explained(
        [name for name in named(Config) if name not in SWITCHES],
        {
            "Config.id": "a server is an argument there, i",
            "Config.follower_reads": FOLLOWER_READS,
            "Config.max_size_per_append": "commands are numbers there, of no size",
        },
    )


# --- what is kept --------------------------------------------------------------------------------


def test_every_durable_field_is_stored() -> None:
    def stored(state: PersistentState) -> PersistentState:
        change = change_between(PERSISTENT, state)
        return PERSISTENT if change is None else changed(PERSISTENT, change)

    assert unread(stored, STATES[PersistentState]) == []


def test_a_judged_state_shows_every_field_of_the_server() -> None:
    for sample in STATES[NodeState]:
        seen = monitored(sample)
        assert [getattr(seen, each.name) for each in fields(NodeState)] == [
            getattr(sample, each.name) for each in fields(NodeState)
        ]
