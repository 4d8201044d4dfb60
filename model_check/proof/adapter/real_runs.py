"""Checks that real runs lie inside the proof.

A replay begins at a path, so it cannot show that a path is missing. These runs begin at the real
code. Before each step, the server and the message must have a shape and its invariant, and the step
must lie on a proved path. One run begins with new servers. Another goes on from a long log in a
high term, which many plain elections and commands have led to.
"""

from collections import deque
from collections.abc import Iterator, Mapping
from random import Random
from typing import Any

from model_check.proof.adapter import cases
from model_check.proof.adapter.cases import Arrival, Case
from model_check.proof.adapter.proved_paths import ProvedPaths, require_followed
from model_check.proof.adapter.random_events import Call, RandomEvents
from model_check.proof.adapter.real_cluster import Message, RealCluster
from model_check.proof.adapter.shapes import Shape
from model_check.proof.interpreter.terms import SymFunction
from model_check.proof.symbolic.completion import Inputs
from model_check.proof.symbolic.coverage import COVERAGE
from model_check.proof.symbolic.descriptions import Compound, Description
from model_check.proof.symbolic.environment import OwnRandom, given
from model_check.proof.symbolic.example import Table
from model_check.proof.symbolic.execution import note_traceback
from model_check.proof.symbolic.matching import Mismatch, read
from model_check.proof.symbolic.paths import Refused
from model_check.proof.symbolic.variation import SeenValues

SHORT_STEPS = 240
LONG_STEPS = 40
"""The steps that are checked from new servers, and from a long log."""
LARGE = 260
"""The term and the length of the log. It is more than a byte holds, or Python keeps cached."""
_MOST_DELIVERIES = 60
"""After one event, for each server."""
_REMEDY = "Some operation that has led to it is not followed correctly. Please report it."

type _Tables = dict[SymFunction, Table]


class _RandomEnvironment:
    """A clock that advances by any amount, and numbers from a seed."""

    def __init__(self, chance: Random) -> None:
        self._chance = chance
        self._now = 1_000.0

    def seconds(self) -> float:
        self._now += self._chance.choice((0, 0.001, 0.01, 0.1, 1, 100))
        return self._now

    def fraction(self) -> float:
        return self._chance.random()

    def integer(self, bound: int | None) -> int:
        return int(self.seconds() * 1e9) if bound is None else self._chance.randrange(bound)


class RealRuns:
    """The real runs for one induction."""

    def __init__(self, paths: ProvedPaths) -> None:
        self._paths = paths
        self._induction = paths.induction
        self._subject = paths.induction.subject
        self._chance = OwnRandom(len(self._subject.nodes))
        self.seen = SeenValues()
        self.steps = 0
        self.highest_term = 0
        self.longest_log = 0

    def run(self) -> None:
        """Take the runs.

        Raises:
            Refused: at a step that is outside the proof.
        """
        COVERAGE.forget_plain_runs()
        with given(_RandomEnvironment(self._chance)):
            try:
                self._check_run(RealCluster(self._subject), SHORT_STEPS)
                cluster = RealCluster(self._subject)
                self._grow(cluster)
                self._check_run(cluster, LONG_STEPS)
            except Exception as error:
                if not (places := note_traceback(error)):
                    raise
                what = f"a real run, since only plain Python raises {type(error).__name__}"
                raise Refused(what, _REMEDY, places[-1]) from error
        require_followed()

    # --- checked steps ---------------------------------------------------------------------------

    def _check_run(self, cluster: RealCluster, steps: int) -> None:
        events = RandomEvents[Message](self._subject, self._chance)
        for node in self._subject.nodes:
            events.note(node, cluster.shown(node))
        for _ in range(steps):
            call = events.next_event()
            messages = self._check_step(cluster, call)
            state = cluster.shown(call.node)
            events.note(call.node, state, [(each["to"], each) for each in messages])
            self.steps += 1
            self.highest_term = max(self.highest_term, state["current_term"])
            self.longest_log = max(self.longest_log, _last_index(state))

    def _check_step(self, cluster: RealCluster, call: Call[Message]) -> list[Message]:
        """Take a step, and return its messages."""
        server = cluster.servers[call.node]
        readings = [*self._readings(call, server)]

        def take() -> Any:
            result = cluster.take(call)
            cluster.shown(call.node)
            return result

        step = self._paths.plain_step(call.node, server, take)
        if not any(next(self._paths.covering(*each, step), None) for each in readings):
            raise self._paths.difference(*readings[0], step)
        messages: list[Message] = step.reported[0]
        return messages

    def _readings(self, call: Call[Message], server: Any) -> Iterator[tuple[Case, Inputs]]:
        """The cases that a call is an instance of, with the values of their unknowns."""
        shapes = self._induction.shapes[call.node]
        fitting = [(it, own) for it in shapes if (own := self._values(it.description, server))]
        is_found = False
        for shape, (of_state,) in fitting:
            for case, of_event in self._cases(call, shape):
                inputs = self._paths.inputs(of_state, of_event)
                if inputs.completed(self._invariants(case)):
                    is_found = True
                    yield case, inputs
        if not is_found:
            problem = "breaks the inferred invariant" if fitting else "has an unknown structure"
            what = f"a real state or message that {problem}, before `{call.event}`"
            raise Refused(what, _REMEDY, None)

    def _invariants(self, case: Case) -> Iterator[Any]:
        yield from self._induction.given(case)
        if case.arrival:
            yield self._induction.abstraction.invariant(case.arrival.shape).formula

    def _cases(self, call: Call[Message], shape: Shape) -> Iterator[tuple[Case, _Tables]]:
        if message := call.message:
            for arrival in self._induction.arrivals[call.node]:
                is_alike = (arrival.source, arrival.kind) == (call.arguments[0], message["kind"])
                both = is_alike and _described(message, arrival)
                for found in self._values(arrival.shape.description, both) if both else ():
                    yield cases.delivery(call.node, shape, arrival), found
            return
        for case in cases.local_cases(self._subject, call.node, shape):
            if case.event == call.event:
                arguments = Compound(tuple, (), case.arguments)
                yield from ((case, found) for found in self._values(arguments, call.arguments))

    def _values(self, description: Description, real: Any) -> list[_Tables]:
        """The values of the unknowns of a description, if a real value has it."""
        try:
            found = read([(description, real)])
        except Mismatch:
            return []
        for address, value in found.opaque:
            self.seen.add(address, value)
        return [found.tables()]

    # --- the way to large numbers ----------------------------------------------------------------

    def _grow(self, cluster: RealCluster) -> None:
        """Let two servers win elections in turn, and then give the last leader many commands. The
        last server misses most of that."""
        nodes = self._subject.nodes
        quorum = nodes[: len(nodes) // 2 + 1]
        # A follower may refuse its vote while it hears a leader, and a sole leader never yields.
        reset = "contact_lost" if len(nodes) > 1 else "restart"
        leader = quorum[0]
        for number in range(LARGE):
            leader = quorum[number % min(len(quorum), 2)]
            for node in quorum if reset in self._subject.events else ():
                self._settle(cluster, Call(node, reset), quorum)
            self._settle(cluster, Call(leader, "election_timeout"), quorum)
        missing = LARGE - _last_index(cluster.shown(leader))
        for number in range(max(missing, 1) if "propose" in self._subject.events else 0):
            reached = nodes if number < LARGE - 20 else quorum
            self._settle(cluster, Call(leader, "propose", ("v0",)), reached)

    def _settle(self, cluster: RealCluster, call: Call[Message], reached: tuple[int, ...]) -> None:
        """Take a step, and deliver all that follows from it to some servers."""
        waiting = deque([call])
        for _ in range(_MOST_DELIVERIES * len(reached)):
            if not waiting:
                return
            call = waiting.popleft()
            messages = (each for each in cluster.take(call)[0] if each["to"] in reached)
            waiting += (Call(each["to"], "deliver", (call.node,), each) for each in messages)


def _last_index(state: Mapping[str, Any]) -> int:
    index: int = state.get("snapshot_index", 0) + len(state["log"])
    return index


def _described(message: Message, arrival: Arrival) -> dict[str, Any]:
    """A message in the form of `SentMessage.description`."""
    fields = None
    if isinstance(arrival.fields, Compound):
        fields = {name: message["fields"].get(name) for name in arrival.fields.keys}
        for name in fields.keys() & {"vote_granted", "success"}:
            fields[name] = bool(fields[name])
        if entries := fields.get("entries"):
            fields["entries"] = [{"term": it["term"], "command": it["command"]} for it in entries]
        elif "entries" in fields:
            fields["entries"] = []
    return {"payload": message["payload"], "fields": fields}
