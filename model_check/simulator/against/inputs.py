"""Tests whether a violation is old, by giving the same inputs to one server of the earlier build.

A search has found it in a changed build of a Raft, and the *base* is the build before the change.
Replaying the whole run there may fail, since the builds time their messages differently. But a
broken rule or a crash depends only on the events and messages that one server got. So `InputReplay`
feeds just these to that server of the base. `comparison` decides when to rely on the result.
"""

from collections.abc import Sequence
from typing import Any, NamedTuple

from model_check.findings.signature import Signature
from model_check.kernel.monitor import TOTALITY
from model_check.kernel.node import ExternalFailure
from model_check.simulator.against.build import Build
from model_check.simulator.against.replay import (
    Occurrence,
    listing_run,
    possible_event,
    violations_by,
)
from model_check.simulator.run import Run
from raft_ref import NodeId


class FedServers(NamedTuple):
    """The base's servers after each was given the events and messages that its counterpart got in
    the first moves of a run of the changed build."""

    run: Run[Any]
    taken: dict[NodeId, int]
    """For each server, the number of the run's moves from which it has got its inputs."""
    found: Sequence[Signature]
    """The violations by the last input."""


class InputReplay:
    """Feeds single servers of the ``base``, and goes on from where a run's last replay ended."""

    def __init__(self, base: Build) -> None:
        self._base = base
        self._is_possible = True
        """Whether the base has not yet failed to read the other build's messages."""
        self._live: Run[Any] | None = None
        """The `FedServers.run` whose states the base's process still holds."""

    def release(self) -> None:
        """Note that the base's process is about to take another run."""
        self._live = None

    def continued(self, occurrence: Occurrence, inputs: FedServers | None) -> FedServers | None:
        """Return ``inputs`` after the violating server has got the rest of its events and messages;
        None if the base cannot take them."""
        try:
            return self._fed(occurrence, inputs) if self._is_possible else None
        except ExternalFailure:  # another version may not read these messages
            self._is_possible = False
            self._base.close()
            return None

    def _fed(self, occurrence: Occurrence, inputs: FedServers | None) -> FedServers | None:
        moves = occurrence.moves
        node = occurrence.moves[-1].node
        live, self._live = self._live, None
        # Go on with the servers that were fed earlier, unless they have failed or were closed.
        if inputs and inputs.run.failure is None and self._base.is_open(inputs.run.servers):
            run = inputs.run.copy() if inputs.run is live else inputs.run.resume()
        elif base := self._base.like(occurrence.servers):
            inputs = FedServers(run := listing_run(base), {}, ())
        else:
            return None
        found = inputs.found
        own = [move for move in moves[inputs.taken.get(node, 0) :] if move.node == node]
        run.prefetch(move.action for move in (own[:-1] if occurrence.checked == TOTALITY else own))
        for move in own:
            possible = move if move.sent_message else possible_event(run, move)
            found = violations_by(run, [possible] if possible else [])
            # The other servers do not take part, so the messages that this one sends are dropped.
            run.links.discard(run.sent)
        self._live = run
        return FedServers(run, inputs.taken | {node: len(moves)}, found)
