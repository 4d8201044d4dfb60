"""Scripted runs after which a cluster must heal, and the bugs that keep it from healing."""

from contextlib import closing

from model_check.simulator.run import Run, RunMove
from model_check.stepped.servers.adapter import AdapterServers
from raft_ref import ChangeRequest, ClientRequest, ElectionTimeout, Members
from tests.support import stalling
from tests.support.simulated_servers import core

COMMAND_1 = ClientRequest("v1")
NO_RETRY, NO_ROUND_FOR_DEMOTED, NO_SECOND_ROUND, SLOW = (
    f"{stalling.__file__}:{name}"
    for name in (
        "handle_heartbeat_timeout",
        "handle_event",
        "number_heartbeats",
        "send_what_it_lacks",
    )
)


def played(servers, *steps):
    """Each step is a server, an event, and the servers whose messages then arrive."""
    run = Run(servers).resume()
    for node, event, among in steps:
        run.links.discard(run.pending)
        run.take(RunMove(node, event))
        while sent_message := next((it for it in run.pending if {*it.link} <= {*among}), None):
            run.take(RunMove(sent_message.link[1], None, sent_message))
    assert run.violated is None
    return run


def led(features, *steps, mutant=None, **shape):
    servers = core(features, required=True, mutant=mutant, **shape)
    every = range(1, len(servers.initial) + 1)
    return played(servers, (1, ElectionTimeout(), every), (1, COMMAND_1, every), *steps)


def change(voters, outgoing=(), learners=()):
    return ChangeRequest(Members(*map(frozenset, (voters, outgoing, learners))))


ALL = (1, 2, 3)
LOST_ENTRY = ((1, COMMAND_1, ()),)


def opaque(setup, features=()):
    servers = AdapterServers(setup.declaring(features))
    servers.is_white_box = False
    return closing(servers)


START = (1, ElectionTimeout(), ALL), (1, COMMAND_1, ALL)
