"""The adapter through which a variant is proved takes the steps that ``raft-ref check`` takes."""

from dataclasses import dataclass, field, replace
from enum import Enum

import pytest

from model_check.proof.variants import server
from model_check.proof.variants.entries import ChangedEntry, require_copies
from model_check.proof.variants.other_ids import RenamedServer
from model_check.proof.variants.outputs import is_value, value_fields
from model_check.raft.additions import NO_ADDITIONS
from model_check.raft.bounds import Bounds
from model_check.raft.checked_step import checked_step
from raft_ref import (
    Appended,
    AppendEntries,
    Apply,
    ContactLost,
    ElectionTimeout,
    Entry,
    Follower,
    HeartbeatTimeout,
    Log,
    Members,
    NodeState,
    NotLeader,
    Receive,
    Restore,
    Send,
    Transition,
    figure_2,
)


@pytest.fixture
def serving(monkeypatch):
    """Return the first of three servers that run a step function."""
    server.load("raft_ref.figure_2", "raft_ref.figure_2:step")
    monkeypatch.setattr(server.VariantServer, "has_own_entries", False)

    def started(step):
        monkeypatch.setattr(server.VariantServer, "step", step)
        return server.VariantServer(1, [1, 2, 3], {})

    return started


def test_outputs_from_a_generator_are_not_lost(serving):
    def step(config, state, event):
        done = figure_2.step(config, state, event)
        return Transition(done.state, (each for each in done.outputs))

    inputs = Bounds().config(1), NodeState(), ElectionTimeout()
    assert checked_step(step, NO_ADDITIONS, *inputs, has_rules=True) == figure_2.step(*inputs)
    assert len(serving(step).election_timeout()) == 2


def test_it_has_the_batches_and_the_timers_of_a_check(serving):
    seen = set()

    def step(config, state, event):
        seen.add((config.max_entries_per_append, event))
        return Transition(replace(state, role=Follower(2, in_contact=True)))

    served = serving(step)
    for each in served.custom_events():
        served.heartbeat_timeout()
        served.custom_event(each["name"], 0, None)
    assert seen == {(1, HeartbeatTimeout()), (2, HeartbeatTimeout()), (1, ContactLost())}


@dataclass(frozen=True)
class Stamped(Entry):
    time: int = 0


OLD, NEW = Stamped(1, "a", time=1), Stamped(1, "a", time=2)


def holding(*entries):
    return NodeState().with_log(Log(entries))


def request(*entries):
    position = {"prev_log_index": 0, "prev_log_term": 0, "leader_commit": 0}
    return AppendEntries(source=1, destination=3, term=1, entries=entries, **position)


@pytest.mark.parametrize(
    "step_with",
    [
        lambda entry: (holding(OLD), HeartbeatTimeout(), Transition(holding(entry))),
        lambda entry: (holding(), Receive(request(OLD)), Transition(holding(entry))),
        lambda entry: (holding(OLD), None, Transition(holding(OLD), (Apply(1, entry),))),
        lambda entry: (holding(OLD), None, Transition(holding(OLD), (Send(request(entry)),))),
    ],
    ids=["kept", "stored", "applied", "sent"],
)
def test_a_step_must_copy_entries_whole(step_with):
    require_copies(*step_with(OLD))
    with pytest.raises(ChangedEntry):
        require_copies(*step_with(NEW))


@pytest.mark.parametrize("change", [{"source": 2}, {"destination": 4}])
def test_a_misaddressed_message_is_an_error(serving, change):
    served = serving(lambda _, state, __: Transition(state, (Send(replace(request(), **change)),)))
    with pytest.raises(ValueError, match="from its sender, to a server"):
        served.heartbeat_timeout()


def putting_out(*outputs):
    return lambda _, state, __: Transition(state, outputs)


class Marker:
    pass


@dataclass(frozen=True, eq=False)
class Token:
    pass


@dataclass(frozen=True)
class Same:
    __eq__ = object.__eq__


@dataclass
class Mutable:
    pass


class Mode(Enum):
    FAST = 1


@pytest.mark.parametrize("part", [Marker(), Token(), Same(), Mutable(), object(), [], float("nan")])
def test_only_values_are_copied_without_a_difference(part):
    known = value_fields([Marker, Token, Same, Mutable, Stamped])
    assert is_value(Stamped(1, None, time=(Mode.FAST, frozenset({"a", 1}))), known)
    assert not is_value(Stamped(1, None, time=(1, part)), known)


@dataclass(frozen=True)
class WithNotes:
    def __post_init__(self):
        object.__setattr__(self, "notes", [])


@dataclass(frozen=True)
class Dated(Entry):
    date: int = field(default=0, compare=False)


@pytest.mark.parametrize("value", [WithNotes(), Dated(1, "a")])
def test_a_value_holds_only_fields_that_it_compares(value):
    assert not is_value(value, value_fields([type(value)]))


@pytest.mark.parametrize(
    ("outputs", "words"),
    [
        ([Send(replace(request(), leader_commit=Marker()))], "a message holds"),
        ([Apply(1, Entry(1, "a")), Restore(1, 1)], "a Restore follows"),
        ([Restore(2, 1), Restore(1, 1)], "a Restore follows"),
        ([Apply(1, Entry(1, None, Members(frozenset({1}))))], "has members"),
        ([Apply(1, Dated(1, "a"))], "compares all its fields"),
    ],
)
def test_no_part_of_an_output_is_overlooked(serving, outputs, words):
    serving(putting_out(Restore(1, 1), Apply(2, Entry(1, "a")))).heartbeat_timeout()
    with pytest.raises(Exception, match=words):
        serving(putting_out(*outputs)).heartbeat_timeout()


@pytest.mark.parametrize("answer", [Appended(1, 1), Appended(2, 2), Appended(3, 1), Appended(4, 1)])
def test_appended_must_name_the_new_entry(serving, monkeypatch, answer):
    monkeypatch.setattr(server.VariantServer, "initial", holding(Entry(1, "a")))
    after = holding(Entry(1, "a"), Entry(1, "a"), Entry(1, "b"))
    serving(lambda *_: Transition(after, (Appended(2, 1),))).propose("a")
    with pytest.raises(Exception, match="Appended does not name"):
        serving(lambda *_: Transition(after, (answer,))).propose("a")


def test_a_refused_command_must_not_be_appended(serving, monkeypatch):
    before = holding(Entry(1, "a"))
    monkeypatch.setattr(server.VariantServer, "initial", before)
    serving(lambda *_: Transition(before, (NotLeader(None),))).propose("b")
    after = holding(Entry(1, "a"), Entry(1, "b"))
    with pytest.raises(Exception, match="answers NotLeader"):
        serving(lambda *_: Transition(after, (NotLeader(None),))).propose("b")


def test_a_renamed_server_has_the_id_0_and_shows_that_of_the_checker(serving):
    seen = []
    serving(lambda *given: seen.append(given[0]) or figure_2.step(*given))
    served = RenamedServer(1, [1, 2, 3], {})
    assert [each["to"] for each in served.election_timeout()] == [2, 3]
    assert (seen[0].id, seen[0].servers, served.state()["voted_for"]) == (0, {0, 3, 8}, 1)
