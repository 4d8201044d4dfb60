"""The adapter through which a variant is proved takes the steps that ``raft-ref check`` takes."""

from dataclasses import dataclass, replace

import pytest

from model_check.proof.variants import server
from model_check.proof.variants.entries import ChangedEntry, require_copies
from model_check.raft.additions import NO_ADDITIONS
from model_check.raft.bounds import Bounds
from model_check.raft.checked_step import checked_step
from raft_ref import (
    AppendEntries,
    Apply,
    ContactLost,
    ElectionTimeout,
    Entry,
    Follower,
    HeartbeatTimeout,
    Log,
    NodeState,
    Receive,
    Send,
    Transition,
    figure_2,
)


@pytest.fixture
def serving(monkeypatch):
    """Return the first of three servers that run a step function."""
    monkeypatch.setattr(server, "serve", lambda *_: None)
    server.main("title", "raft_ref.figure_2", "raft_ref.figure_2:step")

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
