"""The *histories* on which changes of a Raft's code are tried, and the verdict on a changed step.

A history is the series of requests that one server gets in a run. It can be repeated without the
other servers, as long as the server answers as it did. The `FailingHistory` leads to the step that
breaks a rule. `passing_requests` has those of random runs, up to any violation.
"""

import json
from collections.abc import Iterator
from random import Random
from typing import Any

from model_check.encoding.decoding import AdapterProtocolError
from model_check.encoding.messages import AdapterMessage
from model_check.simulator.aimed.aim import Aim
from model_check.simulator.aimed.search import trial_moves
from model_check.simulator.run import Run
from model_check.stepped.confirming.finding import ReplayedViolation, taken_steps
from model_check.stepped.confirming.memoized_monitor import MemoizedMonitor
from model_check.stepped.confirming.reader import StepReader
from model_check.stepped.confirming.step import monitored_step, outcome_of
from model_check.stepped.protocol.observed import AdapterEvent, AdapterMoment, Arrival
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.replies import EventReply, ImpossibleReply
from model_check.stepped.protocol.requests import (
    DeliverRequest,
    NodeRequest,
    decode_reply,
    encode_request,
    event_request,
)
from model_check.stepped.protocol.schedule import local_event
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline
from raft_ref import NodeId

Json = dict[str, Any]

PASSING_STEPS = 1_200
"""The number of random steps on which a change should have no effect."""
PASSING_SECONDS = 3.0
"""The time after which a slow Raft gets no more of them."""


def _request(node: NodeId, event: AdapterEvent) -> NodeRequest:
    if isinstance(event, Arrival):
        message = event.message
        return DeliverRequest(msg_id=0, node=node, source=message.source, payload=message.payload)
    return event_request(event, 0, node)


def _history(node: NodeId, events: list[AdapterEvent]) -> list[Json]:
    requests = (json.loads(encode_request(_request(node, event))) for event in events)
    return [{"type": "reset", "node": node}, *requests]


class FailingHistory:
    """The steps of the server that first breaks a rule in ``finding``, or else takes its last
    step. ``reader`` reads the replies of the adapter of ``setup``."""

    def __init__(self, finding: ReplayedViolation, setup: AdapterSetup, reader: StepReader) -> None:
        run = finding.run
        decisive = finding.breach.action if finding.breach else len(run.moments)
        node = run.moments[decisive - 1].node
        assert node is not None  # the loss of a message breaks no rule
        self.node = node
        self.moments: list[AdapterMoment] = []
        """The server's steps, of which the last is the failing one."""
        self._events: list[AdapterEvent] = []
        for moment in run.moments[:decisive]:
            if moment.node == self.node and (happened := local_event(moment.action)):
                self.moments.append(moment)
                self._events.append(happened[1])
        self.requests = _history(self.node, self._events)
        """A reset, and then the request of each step."""
        self._reader = reader
        self._monitor = MemoizedMonitor(run.initial, setup.checker(reader.hidden))
        """The rules' knowledge before the failing step."""
        for number, step, _ in taken_steps(run):
            if number < decisive and step.node == self.node:
                self._monitor.observe(step)

    def passes_with(self, reply: str) -> bool:
        """Return whether the last step breaks no rule if it has this ``reply``, which lacks the
        envelope and the fingerprint."""
        event, before = self._events[-1], self.moments[-1].before
        assert before is not None
        request = _request(self.node, event)
        envelope = {"type": f"{self.requests[-1]['type']}_ok", "in_reply_to": 0}
        try:
            line = json.dumps(json.loads(reply) | envelope | {"fingerprint": reply})
            decoded = decode_reply(line.encode(), request)
            assert isinstance(decoded, EventReply | ImpossibleReply)
            if isinstance(decoded, ImpossibleReply):
                return False
            learnt = self._reader.read(self.node, decoded)
            outcome = outcome_of(before, event, learnt, self._reader.servers)
        except ValueError, AdapterProtocolError, AdapterFailed:
            return False
        step = monitored_step(self.node, before, event, outcome.state, outcome.outputs)
        return not self._monitor.copy().observe(step)


def passing_requests(servers: AdapterServers) -> list[Json]:
    """Return the histories of all servers in some random runs, one after the other."""
    requests: list[Json] = []
    for run in _passing_runs(servers):
        moves = run.moves[:-1] if run.violated else run.moves
        happened = [*filter(None, (local_event(move.action) for move in moves))]
        for node in run.nodes:
            requests += _history(node, [event for at, event in happened if at == node])
    return requests


def _passing_runs(servers: AdapterServers) -> Iterator[Run[AdapterMessage]]:
    chance = Random("passing")  # noqa: S311 - no secret
    end = Deadline(PASSING_SECONDS)
    steps = 0
    while steps < PASSING_STEPS and end.left:
        run = Run(servers).resume()
        for move in trial_moves(run, Aim(), chance):
            run.take(move)
            if run.violated:
                break
        steps += 1 + len(run.moves)
        yield run
