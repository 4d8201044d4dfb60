"""Scripts of short runs, written in words: ``timeout(S1), deliver(S1, S2), deliver(S2, S1)``."""

from collections.abc import Iterable
from typing import NamedTuple

from model_check.simulator.run import Run, RunMove, delivery_of
from model_check.simulator.stabilize import stabilize
from raft_ref import (
    ChangeRequest,
    ClientRequest,
    ElectionTimeout,
    HeartbeatTimeout,
    Members,
    Restart,
)
from raft_ref.disk import WriteCompleted

S1, S2, S3, S4, S5 = 1, 2, 3, 4, 5


class Delivery(NamedTuple):
    """The arrival of the last message that ``source`` has sent to ``destination``."""

    source: int
    destination: int


deliver = Delivery
DELIVER_ALL = object()
"""Delivers messages and completes writes until the cluster is at rest."""


def round_trip(source, destination):
    return deliver(source, destination), deliver(destination, source)


def timeout(server):
    return RunMove(server, ElectionTimeout())


def heartbeat(server):
    return RunMove(server, HeartbeatTimeout())


def request(server, command="v1"):
    return RunMove(server, ClientRequest(command))


def restart(server):
    return RunMove(server, Restart())


def finish_write(server):
    return RunMove(server, WriteCompleted())


def change_voters(server, *, to):
    return RunMove(server, ChangeRequest(Members(frozenset(to), frozenset(), frozenset())))


S1_IS_ELECTED = timeout(S1), *round_trip(S1, S2)
S1_COMMITS = *S1_IS_ELECTED, request(S1), *round_trip(S1, S2)
"""S1 and S2 have the entry, and S3 has heard nothing."""


def play(run: Run, script: Iterable[object]) -> None:
    """Take the steps of ``script``."""
    last_sent = {}
    for step in script:
        if step is DELIVER_ALL:
            stabilize(run, run.nodes, limit=100)
            continue
        run.take(delivery_of(last_sent[step]) if isinstance(step, Delivery) else step)
        last_sent |= {Delivery(*message.link): message for message in run.sent}
