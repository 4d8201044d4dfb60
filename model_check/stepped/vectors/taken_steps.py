"""Splits a run of raft-ref's own Raft into the steps of single servers, for test vectors.

Whether a step obeys the rules can depend on earlier messages, such as the votes that a candidate
has received. So each `TakenStep` has the monitor's record of these, its *evidence*, beside the
state. `cases` makes the test cases of them, and `bugs` tries the planted bugs on them.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from model_check.kernel.actions import Deliver, Lose, Occur
from model_check.raft.cover import CoreStep
from model_check.raft.system import RaftAction, RaftNode
from raft_ref import Event, Message, NodeId, Receive, Send, Transition
from raft_ref.types import Members
from spec.observation.evidence import NO_EVIDENCE
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import observe


@dataclass(frozen=True)
class TakenStep:
    """A step of a run."""

    before: MonitorState
    """The server, with the evidence from earlier steps."""
    event: Event
    answer: Transition
    sent_in: tuple[int, int] | None
    """For a message that arrives: the last step before this one that sent it, and the number of the
    output, both from 0."""

    @property
    def local(self) -> CoreStep:
        """The step without evidence."""
        return self.before.id, self.before.state, self.event


def steps_taken(node: RaftNode, run: Iterable[RaftAction]) -> Iterator[TakenStep]:
    """The steps of ``run``, except the arrivals of messages that were not sent.

    A mutant's run has such arrivals when it is replayed on the core, which sends other messages.
    """
    servers = frozenset(range(1, node.count + 1))
    evidence = NO_EVIDENCE.recording(node.bounds.checker.evidence)
    states = {
        number: MonitorState(number, Members.all_voting(servers), node.initial(number), evidence)
        for number in servers
    }
    sent: dict[Message, tuple[int, int]] = {}
    action = 0
    for number, event in map(event_of, run):
        place = sent.get(event.message) if isinstance(event, Receive) else None
        if isinstance(event, Receive) and place is None:
            continue
        before = states[number]
        outcome = node.step(number, before.state, event)
        answer = Transition(outcome.state, outcome.outputs)
        yield TakenStep(before, event, answer, place)
        states[number] = observe(before, event, outcome.state, outcome.outputs).after
        for output_number, output in enumerate(outcome.outputs):
            if isinstance(output, Send):
                sent[output.message] = (action, output_number)
        action += 1


def event_of(action: RaftAction) -> tuple[NodeId, Event]:
    """The server that an action concerns, and the event there."""
    match action:
        case Deliver(message):
            return message.destination, Receive(message)
        case Occur(node, event):
            return node, event
        case Lose():
            raise AssertionError("nothing is ever lost here")
