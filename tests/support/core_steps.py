"""Random steps of the core, on which the prover's interpreter is compared with Python."""

from __future__ import annotations

import ast
import random
import sys
from collections import Counter, defaultdict
from collections.abc import Generator
from dataclasses import fields, replace
from functools import cache
from itertools import compress
from pathlib import Path

import raft_ref
from model_check.proof.core.cases import case_of, interpreted
from model_check.proof.core.goals import CaseGoals, CoreGoal
from model_check.proof.core.models import StepInputs
from model_check.proof.core.queries import FIRST_EFFORT, FURTHER_EFFORTS, GoalQueries
from model_check.proof.core.scope import PROVED_FEATURES, cases_of
from model_check.proof.core.subject import ProofSubject
from model_check.symbolic.concrete import ConcreteValues
from model_check.symbolic.machine import SourceLine
from raft_ref import (
    Config,
    Leader,
    MalformedEvent,
    Members,
    NodeState,
    Receive,
    Send,
    Transition,
    Window,
    events,
)
from raft_ref.features import features_on, supported
from raft_ref.members import members
from tests.support.compiled_terms import CompiledTerms

ALL_FEATURES = frozenset(PROVED_FEATURES)
OF_MEMBERS = ALL_FEATURES.intersection(features_on("membership"))
CORE = Path(raft_ref.__file__).parent
STEPS_OF_A_RUN = 400


def _config(chance: random.Random, server: int, servers: frozenset[int], changes) -> Config:
    switches = {name: chance.random() < 0.6 for name in PROVED_FEATURES if name not in OF_MEMBERS}
    switches |= {name: name in changes for name in OF_MEMBERS}
    window = Window(chance.randint(1, 4), chance.choice([None, 1, 3, 6]))
    switches["pipelining"] = window if switches["pipelining"] else None
    switches["max_size_per_append"] = chance.choice([None, 1, 4])
    most = chance.choice([1, 2, 64])
    return Config(id=server, servers=servers, max_entries_per_append=most, **switches)


def _change(chance: random.Random, config: Config, state: NodeState):
    """Mostly one that may follow the present members."""
    old, servers = members(config, state), sorted(config.servers)
    one = frozenset({chance.choice(servers)})
    some = frozenset(chance.sample([*servers, *servers, 99], chance.randint(0, len(servers))))
    learners = (one if chance.random() < 0.5 else frozenset()) - old.voters
    joint = Members(some, old.voters)
    return chance.choice([Members(old.voters ^ one), Members(old.voters, learners=learners), joint])


def _local_event(chance: random.Random, config: Config, state: NodeState, servers: list[int]):
    if config.changes_members and isinstance(state.role, Leader) and chance.random() < 0.3:
        return events.ChangeRequest(_change(chance, config, state))
    if isinstance(state.role, Leader) and chance.random() < 0.8:
        command = events.ClientRequest(chance.choice(["", "a", "bc", "défg"]))
        read = events.ReadRequest(chance.randrange(10**9))
        return chance.choice([command, command, read, events.HeartbeatTimeout()])
    return chance.choice(
        [
            *[events.ElectionTimeout()] * 2,
            *[events.Compact(state.commit_index - chance.randint(-1, 1))] * 3,
            events.TransferRequest(chance.choice([*servers, 99])),
            events.ChangeRequest(Members(frozenset(servers))),
            events.ClientRequest("x"),
            events.ReadRequest(7),
            events.LeaseExpired(1),
            *(each() for each in (events.Restart, events.ContactLost, events.QuorumCheck)),
            *(
                each()
                for each in (events.TransferTimeout, events.HeartbeatTimeout, events.ApplyTurn)
            ),
        ]
    )


def _garbled(chance: random.Random, message):
    """A message that no server has sent, and that may be malformed."""
    name = chance.choice(
        [it.name for it in fields(message) if isinstance(getattr(message, it.name), int)]
    )
    old = getattr(message, name)
    new = (
        not old if isinstance(old, bool) else chance.choice([old - 1, old + 1, 0, -1, old + 2**40])
    )
    return replace(message, **{name: new})


def random_steps(seed: int, with_changes: float) -> Generator[StepInputs, Transition | None, None]:
    """The steps of endless runs of one to five servers, each with features of its own. It is sent
    the result of each; None for `MalformedEvent`. In a share of the runs, members may change."""
    chance = random.Random(seed)  # noqa: S311
    while True:
        servers = sorted(chance.sample(range(12), chance.choice([1, 2, 3, 3, 3, 4, 5])))
        chosen = sorted(OF_MEMBERS) if chance.random() < with_changes else ()
        changes = supported(frozenset(it for it in chosen if chance.random() < 0.6))
        configs = {each: _config(chance, each, frozenset(servers), changes) for each in servers}
        first = raft_ref.PersistentState(chance.choice([0, 0, 65_535, 2**62]))
        states, network = dict.fromkeys(servers, NodeState(first)), []
        for _ in range(STEPS_OF_A_RUN if len(servers) > 1 else 20):
            if network and chance.random() < 0.8:
                place = chance.randrange(len(network))
                message = network[place] if chance.random() < 0.1 else network.pop(place)
                server, event = message.destination, Receive(message)
                if chance.random() < 0.15:
                    yield StepInputs(
                        configs[server], states[server], Receive(_garbled(chance, message))
                    )
            else:
                server = chance.choice(servers)
                event = _local_event(chance, configs[server], states[server], servers)
            if (taken := (yield StepInputs(configs[server], states[server], event))) is None:
                continue
            states[server] = taken.state
            sent = [each.message for each in taken.outputs if isinstance(each, Send)]
            network = [*network, *(each for each in sent if chance.random() < 0.9)][-25:]


def _nodes(node):
    """Outer nodes first. The constructor of an exception is not interpreted."""
    if getattr(node, "name", None) != MalformedEvent.__name__:
        yield node
        for each in ast.iter_child_nodes(node):
            yield from _nodes(each)


@cache
def _statements(file: str) -> dict[int, int]:
    """By line: the first line of the innermost statement. Docstrings and definitions have none."""
    path, starts = Path(file), {}
    if path.parent not in (CORE, CORE / "extensions"):
        return {}
    for node in _nodes(ast.parse(path.read_text("utf-8"))):
        if isinstance(node, ast.stmt):
            is_idle = isinstance(node, ast.FunctionDef | ast.ClassDef) or (
                isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
            )
            starts |= dict.fromkeys(
                range(node.lineno, node.end_lineno + 1), 0 if is_idle else node.lineno
            )
    return starts


def _statements_at(lines) -> frozenset[SourceLine]:
    starts = ((file, _statements(file).get(number)) for file, number in lines)
    return frozenset(SourceLine(file, start) for file, start in starts if start)


class _Tracer:
    """Runs the real step, and notes its lines. Each file has a function of its own for that, which
    does as little as it can."""

    def __init__(self):
        self._files, self._lines, self._paths = [], set(), {}
        self._tracers = cache(self._of_file)

    def _of_file(self, file):
        offset, note = len(self._files) << 16, self._lines.add
        self._files.append(file)

        def trace(frame, kind, _):
            if kind == "line":
                note(offset + frame.f_lineno)
            return trace

        return trace if _statements(file) else None

    def run(self, inputs: StepInputs):
        """The result, which is None for `MalformedEvent`; and the statements that were run."""
        tracers, earlier = self._tracers, sys.gettrace()
        self._lines.clear()
        sys.settrace(lambda frame, kind, _: tracers(frame.f_code.co_filename))
        try:
            result = raft_ref.step(*inputs)
        except MalformedEvent:
            result = None
        finally:
            sys.settrace(earlier)
        if (lines := frozenset(self._lines)) not in self._paths:
            self._paths[lines] = _statements_at(
                (self._files[it >> 16], it & 0xFFFF) for it in lines
            )
        return result, self._paths[lines]


class _ComparedCase:
    def __init__(self, case):
        self.step = step = interpreted(case, ProofSubject(), traces=True)
        self._lines = defaultdict(set)
        for when, line in step.machine.statements:
            self._lines[when] |= _statements_at([line])
        self._formulas = [step.returns, *self._lines]
        self.compiled = CompiledTerms(step.inputs, self._formulas, step.result)
        self.path = cache(self._path)

    def _path(self, truths):
        return frozenset().union(*compress(self._lines.values(), truths[1:]))

    def by_definition(self, inputs):
        """The same truths and the result, by the slow evaluation that defines the terms."""
        valuation = self.step.valuation(*inputs)
        truths = tuple(bool(valuation.value(each)) for each in self._formulas)
        return truths, ConcreteValues(valuation).of(self.step.result) if truths[0] else None


class StepComparison:
    """Asserts that the interpreter runs the statements that Python runs, and has its result."""

    def __init__(self):
        self._tracer, self._cases = _Tracer(), cache(_ComparedCase)
        self.counts = Counter()
        """By the name of the case, or of the exception."""
        self.paths = set()
        """The sets of statements that a step has run."""

    def compare(self, inputs: StepInputs, *, also_by_definition=False):
        features = ALL_FEATURES if inputs.config.changes_members else ALL_FEATURES - OF_MEMBERS
        case = self._cases(case_of(features, inputs.state, inputs.event))
        expected, path = self._tracer.run(inputs)
        truths = case.compiled.truths(*inputs)
        assert truths[0] == (expected is not None), inputs
        assert expected is None or case.compiled.is_value(expected), inputs
        assert case.path(truths) == path, (inputs, case.path(truths) ^ path)
        if also_by_definition:
            assert case.by_definition(inputs) == (truths, expected), inputs
        self.counts["MalformedEvent" if expected is None else case.step.case.name] += 1
        self.paths.add(path)
        return expected

    def run(self, seed: int, count: int, by_definition: int = 500, with_changes: float = 0):
        """Compare some random steps, of which one in ``by_definition`` is evaluated both ways."""
        steps, result = random_steps(seed, with_changes), None
        for number in range(count):
            result = self.compare(
                steps.send(result), also_by_definition=number % by_definition == 0
            )
        return self

    @property
    def reached(self) -> frozenset[SourceLine]:
        return frozenset().union(*self.paths)

    def missed(self) -> tuple[set[SourceLine], set[SourceLine]]:
        """The statements that were interpreted and that no step has run: those that no server with
        the local invariant and fixed members runs, as z3 proves; and the others."""
        reached, dead, live = self.reached, set(), set()
        for step in (self._cases(each).step for each in cases_of(ALL_FEATURES - OF_MEMBERS)):
            assumed, queries = CaseGoals(step).is_state, GoalQueries("z3", 0, step.config.id)
            for when, line in step.machine.statements:
                for each in _statements_at([line]) - reached - live:
                    goals = [CoreGoal("exception", "", assumed, ~when)]
                    is_dead = any(
                        queries.hold(goals, it) for it in (FIRST_EFFORT, *FURTHER_EFFORTS)
                    )
                    (dead if is_dead else live).add(each)
        return dead - live, live
