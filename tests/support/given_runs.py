"""Runs that are in given states, without the moves that would lead there."""

from dataclasses import replace

from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.simulator.core import CoreServers, Swarm
from model_check.simulator.run import Run, SentMessage, delivery_of
from raft_ref import Entry, Members, Receive
from raft_ref.disk import AsyncDisk, Write
from spec.observation.events import UnknownMessage
from spec.observation.extensions.disk import with_disk
from tests.support.observed_steps import server


def run_in(*states, features=()):
    """Return a run of three servers. Those without a state are empty followers in term 1."""
    on = frozenset(features)
    run = Run(CoreServers(Setup(bounds=Bounds()), Swarm(features=on, required=on)))
    run.states = [*states, server(), server(), server()][:3]
    return run


def on_link(source, destination, message):
    return replace(message, source=source, destination=destination)


def sent(message, origin=0, *, is_known=True):
    """Return ``message`` in flight, perhaps as one of a kind that the checker does not know."""
    arrival = Receive(message) if is_known else UnknownMessage(message.source, "Other")
    return SentMessage(message, arrival, (message.source, message.destination), origin)


def deliveries(*messages):
    return [delivery_of(sent(message)) for message in messages]


def unwritten(state, durable):
    """Return ``state`` while its disk has only ``durable``."""
    return with_disk(state, AsyncDisk(durable.persistent, (Write(state.persistent),)))


def configuration(*voters, learners=()):
    return Entry(1, None, members=Members(frozenset(voters), learners=frozenset(learners)))
