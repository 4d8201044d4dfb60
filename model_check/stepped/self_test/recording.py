"""Takes and records the runs of the self-test. No property or rule is checked on them.

Most public methods of `RunRecorder` are one scripted run each, such as `orderly` or `lagging`. A
script *causes* an event by its name, which is skipped if the adapter cannot take it now. It then
*settles* the cluster: it takes the pending writes, apply turns, due events and messages, up to a
limit. The scripts are generators, so a step is taken only when the caller asks for it.

Messages arrive in order and once. In the `directed_plans` and the random walk, only restarts lose
them, so those runs suit every network.

The self-test checks an *adapter*, the program that runs a user's Raft one event at a time. It
repeats the recorded steps, and looks at what they have reached. S1 to S3 are the servers 1 to 3. An
*apply turn* lets the thread that applies entries run, and a *due* event is other pending work.
"""

from collections.abc import Callable, Collection, Iterator
from random import Random
from typing import NamedTuple

from model_check.encoding.messages import AdapterMessage
from model_check.simulator.configurations import change_towards, last_members
from model_check.stepped.confirming.reader import step_in
from model_check.stepped.confirming.step import AdapterStep, can_occur, outcome_of
from model_check.stepped.describe import describe_event
from model_check.stepped.protocol.cluster import Cluster
from model_check.stepped.protocol.observed import AdapterEvent, Arrival, ObservedState
from model_check.stepped.protocol.replies import InitOk
from raft_ref import ApplyTurn, Leader, Members, NodeId, Restart, role_name
from raft_ref.disk import WriteCompleted
from raft_ref.event_kinds import EVENT_KINDS, EnvironmentEvent
from spec.extensions.membership.unique_ids import UNIQUE_IDS

MOST_DELIVERIES = 40
"""The limit on deliveries after one event, since some servers answer each other for ever."""
RANDOM_STEPS = 40
_PENDING_SHARE = 0.7
"""The chance that a random step takes pending work, if there is any, instead of a new event."""
MOST_TIMEOUTS = 3
"""How often a timer fires in a row, since a server may count the rounds without an answer."""

_OF_LEADERS = ("read", "lease_expired", "compact", "quorum_check", "transfer", "transfer_timeout")
_TIMERS = ("request_timeout", "transfer_timeout", "heartbeat_timeout", "quorum_check")
_OF_OTHERS = ("contact_lost", "read", "compact")


class RecordedStep(NamedTuple):
    """An event at a server, and its reply."""

    node: NodeId
    before: ObservedState
    history: tuple[AdapterEvent, ...]
    """All events of the server in this run; the last one is that of this step."""
    result: AdapterStep

    @property
    def when(self) -> str:
        """The start of a sentence about this step."""
        return f"When {describe_event(self.node, self.history[-1])}"


class RunRecorder:
    """Takes one run on servers that are in their ``initial`` states, and yields its steps."""

    def __init__(self, cluster: Cluster, initial: tuple[ObservedState, ...]) -> None:
        self._cluster = cluster
        self._states = dict(enumerate(initial, start=1))
        self._histories: dict[NodeId, tuple[AdapterEvent, ...]] = dict.fromkeys(self._states, ())
        self._in_flight: list[AdapterMessage] = []
        self._first_members = last_members(initial[0].log).servers

    def orderly(self) -> Iterator[RecordedStep]:
        """Yield the steps of an election, a command, the events of each feature, and a restart of
        all servers. S1 leads first; then the last server does the same."""
        for node in (1, len(self._states)):
            for name in (
                "election_timeout",
                "propose",
                *["heartbeat_timeout"] * 3,
                *self._provided(*_OF_LEADERS),
            ):
                yield from self._cause(node, name)
                if name == "lease_expired":  # the next quorum check may need new answers
                    yield from self._cause(node, "heartbeat_timeout")
                yield from self._settle()
                if name in ("election_timeout", "heartbeat_timeout"):
                    yield from self._retry(node)
                if name == "read":  # a follower's read has messages of its own
                    yield from self._cause(node % len(self._states) + 1, name)
                    yield from self._settle()
                if name in ("read", "transfer"):
                    yield from self._await(node, name)
            for server in self._states:
                yield from self._cause(server, "contact_lost")
                yield from self._cause(server, "restart")
                if "lease_reads" in self._cluster.init.features:  # it restarts in contact
                    yield from self._cause(server, "contact_lost")

    def lagging(self) -> Iterator[RecordedStep]:
        """The last server is down while the first commits and compacts; then it catches up."""
        last = len(self._states)
        for name in ("election_timeout", *["propose", "heartbeat_timeout"] * 3, "compact"):
            yield from self._cause(1, name)
            yield from self._settle(without=last)
        yield from self._cause(last, "restart")
        yield from self._at_first_server("propose", *["heartbeat_timeout"] * 3)
        yield from self._cause(last, "restart")

    def changing(self) -> Iterator[RecordedStep]:
        """The last server leaves, becomes a learner, and gets a vote; then all servers restart.
        If ids must be unique, it leaves last."""
        everyone = frozenset(self._states)
        last = frozenset({len(self._states)})
        others = everyone - last
        yield from self._at_first_server("election_timeout", "propose", "heartbeat_timeout")
        goals = [Members(others), Members(others, learners=last), Members(everyone)]
        # Such a Raft never takes back a server that it has removed.
        if UNIQUE_IDS in self._cluster.init.requires and last <= self._first_members:
            goals.append(goals.pop(0))
        for goal in goals:
            for _ in everyone:  # enough for one voter at a time, or for a joint configuration
                state = self._states[1]
                request = change_towards(goal, state.log, self._cluster.init.features)
                if others and last_members(state.log) != goal and can_occur(request, state):
                    yield self._take(1, request)
                    yield from self._at_first_server(*["heartbeat_timeout"] * 2)
            yield from self._at_first_server("compact")
        for server in self._states:
            yield from self._cause(server, "restart")

    def lossy(self) -> Iterator[RecordedStep]:
        """Requests whose messages are lost, each followed by the timers that may end the wait."""
        for request in ("election_timeout", *self._provided("propose", "read", "transfer")):
            yield from self._cause(1, request)
            for timer in self._provided(*_TIMERS) * MOST_TIMEOUTS:
                yield from self._settle_losing(self._states)
                for server, state in self._states.items():
                    if timer == "request_timeout" or isinstance(state.role, Leader):
                        yield from self._cause(server, timer)
            for server in self._states:
                yield from self._cause(server, "contact_lost")
            yield from self._at_first_server("election_timeout", "propose", "heartbeat_timeout")
            yield from self._retry(1)

    def of_features(self) -> Iterator[RecordedStep]:
        """A follower's read and a joint change, each with heartbeats until it must have ended."""
        heartbeats = self._provided("heartbeat_timeout", "request_timeout") * MOST_TIMEOUTS
        yield from self._at_first_server("election_timeout", "propose", *heartbeats)
        yield from self._retry(1)
        yield from self._cause(2, "read")
        yield from self._at_first_server(*heartbeats, "propose")
        if "joint_consensus" in self._cluster.init.features:
            goal = Members(frozenset(self._states) - {len(self._states)})
            yield self._take(1, change_towards(goal, self._states[1].log, ["joint_consensus"]))
            yield from self._at_first_server(*heartbeats)

    def diverging(self, last_index: int = 0) -> Iterator[RecordedStep]:
        """Of three servers, S3 comes to lead with uncommitted entries. S1 is cut off, fills its log
        in an older term up to ``last_index``, by default that of S3, and asks for votes."""
        yield from self._at_first_server("election_timeout", "propose", "heartbeat_timeout")
        yield from self._elect_without_first(2)
        yield from self.losing((1,), 2, "propose", "heartbeat_timeout")
        yield from self._elect_without_first(3)  # its first request does not match at S1
        yield from self.losing((1, 2), 3, "propose", "propose")
        lacking = (last_index or self._states[3].log.last_index) - self._states[1].log.last_index
        yield from self.losing((2, 3), 1, *["propose"] * min(lacking, MOST_DELIVERIES))
        yield from self.losing((2, 3), 1, "restart", "contact_lost", "election_timeout")

    def answering(self, request: AdapterMessage) -> Iterator[RecordedStep]:
        """S1 gets a ``request`` from another run, and its messages are lost."""
        self._in_flight = [request]
        yield from self._settle_losing((2, 3))

    def _elect_without_first(self, node: NodeId) -> Iterator[RecordedStep]:
        """Yield the steps up to the election of ``node``, in which S1 takes no part."""
        for server in (2, 3):
            yield from self.losing((1,), server, "restart", "contact_lost")
        for step in self.losing((1,), node, "election_timeout"):
            yield step
            if isinstance(self._states[node].role, Leader):
                return

    def losing(
        self, cut_off: Collection[NodeId], node: NodeId, *names: str
    ) -> Iterator[RecordedStep]:
        """Events at ``node``, each followed by all messages but those to ``cut_off``."""
        for name in names:
            yield from self._cause(node, name)
            yield from self._settle_losing(cut_off)

    def _settle_losing(self, cut_off: Collection[NodeId]) -> Iterator[RecordedStep]:
        for _ in range(MOST_DELIVERIES):
            self._in_flight = [it for it in self._in_flight if it.destination not in cut_off]
            yield from (self._take(*work) for work in self._pending()[:1])

    def _at_first_server(self, *names: str) -> Iterator[RecordedStep]:
        """Events at the first server, each followed by all messages."""
        for name in names:
            yield from self._cause(1, name)
            yield from self._settle()

    def _retry(self, node: NodeId) -> Iterator[RecordedStep]:
        """Yield the steps of request timeouts, until ``node`` leads and has committed its log. A
        server may send only on that timer, and try one peer at a time."""
        for server in [*self._states] * len(self._states):
            state = self._states[node]
            is_done = isinstance(state.role, Leader) and state.commit_index == state.log.last_index
            if is_done or not self._provided("request_timeout"):
                return
            yield from self._cause(server, "request_timeout")
            yield from self._settle()

    def _await(self, node: NodeId, request: str) -> Iterator[RecordedStep]:
        """Yield the steps of a few timeouts, while the leader ``node`` has not finished its read or
        transfer. It may put off either until it next sends on a timer."""
        for timer in self._provided("heartbeat_timeout", "request_timeout") * 2:
            state = self._states[node]
            is_answered = request == "read" and not state.reads.pending
            if is_answered or not isinstance(state.role, Leader):
                return
            yield from self._cause(node, timer)
            yield from self._settle()

    def _settle(self, without: NodeId | None = None) -> Iterator[RecordedStep]:
        for _ in range(MOST_DELIVERIES):
            pending = [work for work in self._pending() if work[0] != without]
            yield from (self._take(*work) for work in pending[:1])

    def random(self, seed: int, steps: int = RANDOM_STEPS) -> Iterator[RecordedStep]:
        """A random walk, which reaches the same states in other ways."""
        choices = Random(seed)  # noqa: S311 - no secret
        for _ in range(steps):
            pending = self._pending()
            if pending and choices.random() < _PENDING_SHARE:
                yield self._take(*choices.choice(pending))
                continue
            node = choices.choice([*self._states])
            leads = isinstance(self._states[node].role, Leader)
            names = ("propose", "heartbeat_timeout") if leads else ("election_timeout", "restart")
            more = self._provided(*_OF_LEADERS) if leads else self._provided(*_OF_OTHERS)
            more += self._provided("request_timeout")
            yield from self._cause(node, choices.choice((*names, *more)))

    def _provided(self, *names: str) -> list[str]:
        return [name for name in names if name in self._cluster.init.provided]

    def _pending(self) -> list[tuple[NodeId, AdapterEvent]]:
        """Each server's next write, apply turn and due event; then each link's oldest message."""
        oldest: dict[tuple[NodeId, NodeId], AdapterMessage] = {}
        for message in self._in_flight:
            oldest.setdefault((message.source, message.destination), message)
        writing = (node for node, state in self._states.items() if state.outstanding_writes)
        return [
            *((node, WriteCompleted()) for node in writing),
            *((node, ApplyTurn()) for node, state in self._states.items() if state.backlog),
            *(
                (node, event)
                for node, state in self._states.items()
                for event in state.due[:1]
                if can_occur(event, state)
            ),
            *((message.destination, Arrival(message)) for message in oldest.values()),
        ]

    def custom(self) -> Iterator[RecordedStep]:
        """Yield the steps of a run that commits a command, and then causes each custom event at the
        first server that allows it."""
        yield from self._at_first_server("election_timeout", "propose")
        for kind in self._cluster.init.events:
            for node, state in self._states.items():
                other = node % len(self._states) + 1
                # The argument, unless the state offers the event with one of its own.
                usual = {"server": other, "number": kind.max, None: None}[kind.argument]
                listed = [argument for offer, argument in state.offered if offer == kind]
                like = self._standard_event(node, kind.like) if kind.like else None
                event = kind.event(listed[0] if listed else usual, like)
                has_role = not kind.roles or role_name(state.role) in kind.roles
                if has_role and (listed or not kind.listed_only) and can_occur(event, state):
                    yield self._take(node, event)
                    yield from self._settle()
                    break

    def _cause(self, node: NodeId, name: str) -> Iterator[RecordedStep]:
        if name in self._cluster.init.provided:
            event = self._standard_event(node, name)
            if can_occur(event, self._states[node]):
                yield self._take(node, event)

    def _standard_event(self, node: NodeId, name: str) -> EnvironmentEvent:
        state = self._states[node]
        arguments = {
            "propose": "v1",
            "transfer": node % len(self._states) + 1,
            "compact": state.commit_index,
            "read": state.reads.free_id(),
            "lease_expired": state.reads.round,
            "change": last_members(state.log) if name == "change" else None,
        }
        return EVENT_KINDS[name].event_with(arguments.get(name))

    def _take(self, node: NodeId, event: AdapterEvent) -> RecordedStep:
        if isinstance(event, Arrival):
            self._in_flight.remove(event.message)
        if isinstance(event, Restart):
            self._in_flight = [
                message
                for message in self._in_flight
                if node not in (message.source, message.destination)
            ]
        (reply,) = self._cluster.perform(node, [event], from_start=False)
        result = step_in(reply, node, self._cluster)
        self._in_flight += outcome_of(self._states[node], event, result, len(self._states)).messages
        self._histories[node] += (event,)
        before, self._states[node] = self._states[node], result.state
        return RecordedStep(node, before, self._histories[node], result)


type RunPlan = Callable[[RunRecorder], Iterator[RecordedStep]]


def directed_plans(init: InitOk) -> list[RunPlan]:
    """Return the runs without random choices that suit an adapter with these declarations."""
    plans: list[RunPlan] = [RunRecorder.orderly]
    plans += [RunRecorder.lagging] if "snapshots" in init.features else []
    plans += [RunRecorder.changing] if "change" in init.provided else []
    return plans
