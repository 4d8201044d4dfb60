"""The most general server takes the steps that a trial of all values finds, and no others.

The exceptions are the simplifications in the docstring of `spec.most_general.server`.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import cache
from itertools import product

import pytest

from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Apply,
    ChangeRequest,
    ClientRequest,
    Compact,
    ElectionTimeout,
    HeartbeatTimeout,
    Leader,
    Message,
    NodeState,
    NotLeader,
    Receive,
    RequestVote,
    RequestVoteReply,
    Restart,
    Restore,
    Send,
)
from raft_ref.disk import WriteCompleted
from raft_ref.events import ContactLost, LeaseExpired, ReadReady, ReadRequest, TransferRequest
from raft_ref.messages import PreVote, TimeoutNow, claim_in
from raft_ref.types import NOOP
from spec.most_general.messages import AllowedMessages
from spec.most_general.reads import is_chosen, read_outputs
from spec.most_general.scope import Scope
from spec.most_general.server import FIELDS, GUARDS
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import ObservedStep, observe
from spec.rule_forms import Rule
from tests.support.general_situations import (
    SCOPES,
    Situation,
    all_configurations,
    all_entries,
    all_logs,
    all_messages,
    all_states,
    general_server,
    guards_without,
    messages_in,
    situations,
)
from tests.support.sizes import sized

TICK = HeartbeatTimeout()
STEPS = dict.fromkeys(SCOPES, sized(220, full=350))
"""By scope: enough to reach each kind of event and output."""
STEPS |= dict.fromkeys(("elections", "snapshots", "on apply"), 350)
each_scope = pytest.mark.parametrize("name", SCOPES)


@cache
def rules_of(name: str, without: str | None = None) -> list[Rule]:
    scope = SCOPES[name]
    return [
        rule
        for rule in guards_without(without)
        if rule.applies_with(scope.features)
        if scope.snapshots or rule.group != "snapshot"
        if not (scope.leases and rule.id == "TERM-ADOPT")
    ]


def obeys(step: ObservedStep, rules: Iterable[Rule]) -> bool:
    return all(rule.predicate(step) is None for rule in rules)


def one_of_each(found: Iterable, kind) -> list:
    return list({kind(each): each for each in found}.values())


@each_scope
def test_a_scope_lists_each_of_its_values_once(name: str) -> None:
    scope = SCOPES[name]
    for listed, every in (
        (scope.members, all_configurations(scope)),
        (scope.entries, all_entries(scope)),
        (scope.logs, all_logs(scope)),
    ):
        assert (len(listed), set(listed)) == (len(every), set(every))
    assert scope.initial_log == all_logs(scope)[0]


@pytest.mark.parametrize("servers", [1, 3])
def test_a_scope_may_have_the_least_of_each_bound_and_no_less(servers: int) -> None:
    least = Scope(servers=servers, max_term=1, max_log=0, values=1)
    changing = replace(least, values=0, configurations=((1,), (servers,)))
    for scope, bound in product((least, changing), ("max_term", "max_log", "values")):
        with pytest.raises(ValueError, match=f"{bound} must be at least {getattr(scope, bound)},"):
            replace(scope, **{bound: getattr(scope, bound) - 1})
    for wrong, field in product((0, servers + 1), ("participants", "configurations")):
        with pytest.raises(ValueError, match=f"there is no server {wrong}"):
            replace(least, **{field: ((1,), (1, wrong))})


@pytest.mark.expensive
@each_scope
def test_the_events_are_all_that_the_scope_has(name: str) -> None:
    scope = SCOPES[name]
    for before, _, _ in situations(name, STEPS[name]):
        state, reads, lease = before.state, before.evidence.reads, before.evidence.lease
        assert (reads is not None, lease is not None) == (bool(scope.rounds), scope.leases)
        is_possible = {
            HeartbeatTimeout(): True,
            Restart(): True,
            WriteCompleted(): scope.asynchronous_disks,
            ElectionTimeout(): state.current_term < scope.max_term,
            ReadRequest(1): scope.rounds,
            ContactLost(): lease and lease.promised_term is not None,
            TransferRequest(3 - before.id): scope.transfers,
            **{LeaseExpired(n): lease and lease.expired + 1 == n <= reads.sent for n in (1, 2, 3)},
            **{ClientRequest(f"v{n}"): n <= scope.values for n in (1, 2)},
            **{Compact(n): scope.snapshots and n > state.log.snapshot_index for n in (1, 2)},
            **{ChangeRequest(c): isinstance(state.role, Leader) for c in all_configurations(scope)},
        }
        events = set(general_server(name).events(before))
        assert events == {event for event, possible in is_possible.items() if possible}


# --- states --------------------------------------------------------------------------------------


def allowed_states(name: str, without: str | None, before: MonitorState, event) -> set[NodeState]:
    scope = SCOPES[name]
    rules = [rule for rule in rules_of(name, without) if rule.observes <= {*FIELDS, "contact_lost"}]
    early = [rule for rule in rules if "commit_index" not in rule.observes]
    terms = range(before.state.current_term, scope.max_term + 1)
    return {
        after
        for state in all_states(scope, before.id, terms)
        if obeys(observe(before, event, state, ()), early)
        for after in (replace(state, commit_index=i) for i in range(scope.max_log + 1))
        if obeys(observe(before, event, after, ()), rules)
    }


def belongs_to_its_event(scope: Scope, step: ObservedStep) -> bool:
    before, after = step.before.state, step.after.state
    new = after.log.entry_at(before.log.last_index + 1) if step.leads else None
    match step.event:
        case ElectionTimeout():
            return not step.keeps_term
        case ClientRequest(command):
            stays = replace(before, last_applied=0) == after and not step.leads
            return new.payload == command if new else scope.redirects and stays
        case Compact(index):
            return before.log.snapshot_index < after.log.snapshot_index == index
        case HeartbeatTimeout():
            is_noop = new is None or (new.payload, new.members) == (NOOP, None)
            return is_noop and after.log.snapshot_index <= before.log.snapshot_index
    return isinstance(step.event, Restart)


def expected_states(name: str, without: str | None, before: MonitorState, event) -> set[NodeState]:
    scope, own = SCOPES[name], replace(before.state, last_applied=0)
    if not isinstance(event, Receive):
        allowed = allowed_states(name, without, before, event)
        return {s for s in allowed if belongs_to_its_event(scope, observe(before, event, s, ()))}
    message = event.message
    if isinstance(message, RequestVoteReply | AppendEntriesReply) and not claim_in(message):
        return {own}
    noted = observe(before, event, before.state, ()).after
    timers = [HeartbeatTimeout(), *[ElectionTimeout()] * (not scope.leases)]
    anyway = set().union(*(allowed_states(name, without, noted, each) for each in timers))
    if scope.direct_replies and isinstance(message, RequestVote):
        anyway = {s for s in anyway if not observe(before, event, s, ()).votes_for_another}
    allowed = allowed_states(name, without, before, event)
    if scope.transfers and isinstance(message, TimeoutNow):
        return {own, *(each for each in allowed if each.current_term > own.current_term)}
    return {own, *(allowed - anyway)}


def kind_of(situation: Situation) -> object:
    before, event, choices = situation
    changes = {
        name
        for choice, name in product(choices, ("voted_for", "log", "commit_index"))
        if getattr(choice.after.state, name) != getattr(before.state, name)
    }
    return type(getattr(event, "message", event)), frozenset(changes)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("name", "without"),
    [
        *((name, None) for name in SCOPES if not SCOPES[name].configurations and name != "disks"),
        *(("departures", rule) for rule in ("LOG-SOURCE", "RESTART-LOG", "VOTE-REQUESTED")),
    ],
)
def test_the_states_are_those_that_the_rules_allow(name: str, without: str | None) -> None:
    for before, event, _ in one_of_each(situations(name, STEPS[name]), kind_of):
        if isinstance(event, ReadRequest | LeaseExpired | ContactLost | TransferRequest):
            continue
        choices = general_server(name, without).choices(before, event)
        found = {replace(choice.after.state, last_applied=0) for choice in choices}
        assert found == expected_states(name, without, before, event), (before, event)


@pytest.mark.expensive
@pytest.mark.parametrize("name", ["changes", "joint", "on apply"])
def test_a_leader_may_append_any_one_configuration_that_the_rules_allow(name: str) -> None:
    leaders = [
        each.before
        for each in situations(name, STEPS[name])
        if isinstance(each.before.state.role, Leader)
    ]
    appended = set()
    for before in one_of_each(leaders, lambda each: each.state):
        log = before.state.log
        for entry in all_entries(SCOPES[name]):
            event = ChangeRequest(entry.members) if entry.members else ClientRequest(entry.payload)
            after = before.state.with_log(log.append(entry))
            is_new = log.last_index < 2 and entry.members != log.members_at(log.last_index)
            is_allowed = is_new and obeys(observe(before, event, after, ()), rules_of(name))
            states = {each.after.state for each in general_server(name).choices(before, event)}
            assert (after in states) == is_allowed, (before, event)
            assert all(
                each.log.entry_at(log.last_index + 1).members == entry.members for each in states
            )
            appended.add(is_allowed)
    assert appended == {False, True}


@pytest.mark.expensive
@each_scope
def test_every_step_obeys_the_rules_and_remembers_what_a_monitor_does(name: str) -> None:
    for before, event, choices in situations(name, STEPS[name]):
        if isinstance(event, Restart) and before.disk:
            assert {choice.after.state.persistent for choice in choices} <= {before.durable}
            continue
        for choice in choices[::3]:
            outputs = tuple(e for e in choice.outputs if not isinstance(e, Send) or is_chosen(e))
            step = observe(before, event, choice.after.state, outputs, choice.after.disk)
            assert obeys(step, rules_of(name)), (before, event, choice)
            if not SCOPES[name].election_extensions:  # there, TimeoutNow is no step of its own
                assert replace(step.after.evidence, leaders=frozenset()) == choice.after.evidence
            assert choice.after.state.last_applied == choice.after.evidence.last_applied


# --- outputs -------------------------------------------------------------------------------------


def says_at_most(message: Message, other: Message) -> bool:
    """Whether ``other`` is ``message``, or differs from it only in claiming more."""
    if type(message) is not type(other) or message.destination != other.destination:
        return False
    match message:
        case RequestVote() | PreVote() if message.term == other.term:
            own, last = ((each.last_log_term, each.last_log_index) for each in (message, other))
            return own < last or message == other
        case AppendEntries():
            most = max(message.leader_commit, other.leader_commit)
            return replace(message, leader_commit=most) == other
        case AppendEntriesReply() if message.term == other.term:
            return message.match_index <= other.match_index and message.round <= other.round
    return message == other


def allowed_messages(name: str, without: str | None, server: MonitorState, event) -> set[Message]:
    rules = [rule for rule in rules_of(name, without) if "outputs" in rule.observes]
    return {
        message
        for message in all_messages(SCOPES[name], server)
        if obeys(ObservedStep(server, event, server, (Send(message),)), rules)
    }


OF_MESSAGES = [rule.id for rule in GUARDS if "outputs" in rule.observes and rule.group != "disk"]


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("name", "without"),
    [
        *((name, None) for name in SCOPES),
        *(("departures", rule) for rule in OF_MESSAGES if rule.startswith(("V", "A"))),
        ("snapshots", "SNAPSHOT-TRUTHFUL"),
        ("reads", "READ-ROUND"),
    ],
)
def test_the_messages_are_the_strongest_that_the_rules_allow(name: str, without: str | None):
    general = AllowedMessages(SCOPES[name], rules_of(name, without))
    servers = [choice.after for each in situations(name, STEPS[name]) for choice in each.choices]
    sent = AllowedMessages(SCOPES[name], rules_of(name)).messages
    kinds = lambda each: (each.id, tuple(map(type, sent(each))))  # noqa: E731
    for server in one_of_each(servers[::5], kinds)[-8:]:
        allowed = allowed_messages(name, without, server, HeartbeatTimeout())
        strongest = {m for m in allowed if not any(says_at_most(m, o) for o in allowed - {m})}
        assert set(general.messages(server)) == strongest, server


def changes_of_the_state_machine(situation: Situation) -> Iterator[tuple[NodeState, int, list]]:
    for choice in situation.choices:
        done = 0 if isinstance(situation.event, Restart) else situation.before.evidence.last_applied
        changes = [each for each in choice.outputs if isinstance(each, Apply | Restore)]
        yield choice.after.state, done, changes


@pytest.mark.expensive
@pytest.mark.parametrize("name", ["plain", "snapshots", "changes", "on apply"])
def test_all_that_is_committed_is_applied_at_once_but_a_configuration_on_apply(name: str) -> None:
    delayed = False
    for situation in situations(name, STEPS[name]):
        for state, done, changes in changes_of_the_state_machine(situation):
            log, known = (
                state.log,
                max(state.commit_index, situation.before.evidence.highest_applied),
            )
            indexes = range(max(done, log.snapshot_index) + 1, known + 1)
            due = [Apply(index, log.entry_at(index)) for index in indexes]
            applied = [each for each in changes if isinstance(each, Apply)]
            assert applied == due[: len(applied)]
            assert applied == due or due[len(applied)].entry.members
            delayed |= applied != due
            restores = log.snapshot_index > max(done, situation.before.state.log.snapshot_index)
            assert changes == [Restore(*log.base)] * restores + applied
    assert delayed == SCOPES[name].on_apply


@pytest.mark.expensive
def test_a_client_may_be_sent_to_every_server_that_the_rules_allow() -> None:
    general, named = general_server("elections"), set()
    for before in {each.before for each in situations("elections", STEPS["elections"])}:
        choices = general.choices(before, ClientRequest("v1"))
        found = {e for choice in choices for e in choice.outputs if isinstance(e, NotLeader)}
        steps = (
            observe(before, ClientRequest("v1"), before.state, (NotLeader(n),)) for n in (1, 2)
        )
        allowed = {s.outputs[0] for s in steps if not s.leads and obeys(s, rules_of("elections"))}
        assert found == allowed
        named |= found
    assert named


@pytest.mark.expensive
@pytest.mark.parametrize("name", ["plain", "reads", "leases"])
def test_each_round_answer_and_transfer_is_a_step_of_its_own(name: str) -> None:
    scope = SCOPES[name]
    for before in {each.before for each in situations(name, STEPS[name])}:
        reads, way = before.evidence.reads, {"source": before.id, "destination": 3 - before.id}
        expected = set()
        if reads is not None:
            empty = {"prev_log_index": 0, "prev_log_term": 0, "entries": (), "leader_commit": 0}
            term, number = before.state.current_term, reads.sent + 1
            expected = {(Send(AppendEntries(**way, **empty, term=term, round=number)),)}
            expected = expected if number <= scope.rounds else set()
            expected |= {(ReadReady(each.id, i),) for each in reads.pending for i in (0, 1)}
        assert set(read_outputs(scope, before, HeartbeatTimeout())) == expected
        transfers = {(Send(TimeoutNow(**way, term=term)),) for term in range(1, scope.max_term)}
        assert set(read_outputs(scope, before, TransferRequest(3 - before.id))) == transfers
        assert all(is_chosen(output) for (output,) in expected | transfers)
    for _, event, choices in situations(name, STEPS[name]):
        if isinstance(event, ReadRequest | LeaseExpired):
            assert [choice.outputs for choice in choices] == [()]
        if isinstance(event, Receive | Restart):
            assert not any(is_chosen(output) for choice in choices for output in choice.outputs)


# --- dead messages -------------------------------------------------------------------------------


@pytest.mark.expensive
@each_scope
def test_a_message_is_dead_only_if_it_allows_nothing_now_or_later(name: str) -> None:
    general, found = general_server(name), situations(name, STEPS[name])
    sent = list({m: None for each in found for choice in each.choices for m in messages_in(choice)})
    dead = set()
    for number, (before, _, choices) in enumerate(found):
        for message in sent[number % 13 :: 13]:
            if message.destination == before.id and general.is_dead_message(before, message):
                dead.add((type(message), before.state.current_term - message.term > 0))
                arrival, tick = (general.choices(before, e) for e in (Receive(message), TICK))
                assert {each.after for each in arrival} <= {before, *(each.after for each in tick)}
                assert all(general.is_dead_message(each.after, message) for each in choices[:3])
            elif message.destination == before.id and not (before.disk or before.evidence.lease):
                assert message.term >= before.state.current_term
                if message.term == before.state.current_term and not claim_in(message):
                    noted = observe(before, Receive(message), before.state, ()).after
                    is_final = before.state.voted_for and not SCOPES[name].direct_replies
                    assert not (isinstance(message, RequestVote) and is_final)
                    is_reply = isinstance(message, RequestVoteReply | AppendEntriesReply)
                    assert not (is_reply and noted == before)
    assert dead
