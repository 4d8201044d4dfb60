"""The comparison of the prover's interpreter with Python, on the cases that are proved."""

import ast
import sys
from collections import Counter, defaultdict
from dataclasses import dataclass, field
from functools import cache, cached_property
from inspect import unwrap
from itertools import compress
from pathlib import Path

import raft_ref
from model_check.proof.core.calls import valuation_of
from model_check.proof.core.cases import ProofCase, interpreted
from model_check.proof.core.contracts import CONTRACTS
from model_check.proof.core.goals import CaseGoals, CoreGoal
from model_check.proof.core.models import StepInputs
from model_check.proof.core.path_questions import call_of
from model_check.proof.core.queries import FIRST_EFFORT, FURTHER_EFFORTS, GoalQueries
from model_check.proof.core.random_steps import ALL_FEATURES, random_steps
from model_check.proof.core.scope import cases_of, cases_with_changes, without_changes
from model_check.proof.core.side_cases import SideCase, contract_case, disk_cases
from model_check.proof.core.stages import HEAD, STAGES
from model_check.proof.core.subject import ProofSubject
from model_check.proof.interpreter.concrete import ConcreteValues
from model_check.proof.interpreter.machine import SourceLine
from model_check.proof.interpreter.terms import ZERO
from raft_ref import ApplyTurn, MalformedEvent, Receive, Restart, Send, Transition, disk
from tests.support.compiled_terms import CompiledTerms

CORE = Path(raft_ref.__file__).parent
FIXED = without_changes(ALL_FEATURES)
PARTS = {
    unwrap(getattr(owner, name)).__code__: name
    for name, owner in (
        *((name, each.module) for name, each in STAGES.items()),
        *((name, each.owner) for name, each in CONTRACTS.items()),
    )
}
"""By their code: the names of the functions that are proved by themselves if members change."""


def _nodes(node):
    """Outer nodes first. Neither the constructor of an exception nor a hash is interpreted."""
    if getattr(node, "name", None) not in (MalformedEvent.__name__, "__hash__"):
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


@dataclass
class _RealCall:
    """A call of the step, of a stage, or of a function with a contract."""

    name: str
    arguments: tuple
    result: object = None
    """None for `MalformedEvent`."""
    path: frozenset = frozenset()
    """The statements that it has run, without those of its ``parts``."""
    parts: list = field(default_factory=list)


class _Tracer:
    """Runs real code, and notes its lines. Each file has a function of its own for that, which
    does as little as it can."""

    def __init__(self, parts):
        self._files, self._lines, self._parts, self._calls = [], set(), parts, []
        self._tracers, self._path = cache(self._of_file), cache(self._path_of)

    def _of_file(self, file):
        offset, note = len(self._files) << 16, self._lines.add
        self._files.append(file)

        def trace(frame, kind, _):
            if kind == "line":
                note(offset + frame.f_lineno)
            return trace

        return trace if _statements(file) else None

    def _path_of(self, lines):
        return _statements_at((self._files[it >> 16], it & 0xFFFF) for it in lines)

    def _called(self, frame, kind, _):
        code = frame.f_code
        own = self._tracers(code.co_filename)
        if code not in self._parts or self._calls[-1].name in CONTRACTS:
            return own
        names, outer = code.co_varnames[: code.co_argcount], set(self._lines)
        call = _RealCall(self._parts[code], tuple(frame.f_locals[each] for each in names))
        self._calls[-1].parts.append(call)
        self._calls.append(call)
        self._lines.clear()

        def trace(frame, kind, result):
            own(frame, kind, result)
            if kind == "return":
                call.result, call.path = result, self._path(frozenset(self._lines))
                self._calls.pop()
                self._lines.clear()
                self._lines.update(outer)
            return trace

        return trace

    def run(self, function, arguments) -> _RealCall:
        call, tracers, earlier = _RealCall("", arguments), self._tracers, sys.gettrace()
        self._lines.clear()
        self._calls[:] = [call]
        sys.settrace(self._called if self._parts else lambda it, *_: tracers(it.f_code.co_filename))
        try:
            call.result = function(*arguments)
        except MalformedEvent:
            pass
        finally:
            sys.settrace(earlier)
        call.path = self._path(frozenset(self._lines))
        return call


class _ComparedCase:
    """The formulas of a case, made as for its proof."""

    def __init__(self, case):
        if isinstance(case, SideCase):
            self._goals, _, self.call = case.goals(ProofSubject(), case.features)
        else:
            contracts = CONTRACTS if case.stage else ()
            self._step = interpreted(case, ProofSubject(), traces=True, contracts=contracts)
            self._goals, self.call = None, call_of(self._step)
        self._lines = defaultdict(set)
        for when, line in self.call.machine.statements:
            self._lines[when] |= _statements_at([line])
        self._formulas = [self.call.returns, *self._lines]
        self.path = cache(self._path)

    @cached_property
    def compiled(self):
        return CompiledTerms(self.call.inputs, self._formulas, self.call.result)

    def _path(self, truths):
        return frozenset().union(*compress(self._lines.values(), truths[1:]))

    def by_definition(self, inputs):
        """The truths and the result, by the slow evaluation that defines the terms."""
        valuation = valuation_of(self.call.inputs, inputs)
        truths = tuple(bool(valuation.value(each)) for each in self._formulas)
        return truths, ConcreteValues(valuation).of(self.call.result) if truths[0] else None

    def never_holds(self, formula):
        """Whether z3 proves that it holds in no state with the local invariant."""
        assumed = self._goals[-1].assumed if self._goals else CaseGoals(self._step).is_state
        queries = GoalQueries("z3", 0, ZERO if self._goals else self._step.config.id)
        goals = [CoreGoal("exception", "", assumed, ~formula)]
        return any(queries.hold(goals, each) for each in (FIRST_EFFORT, *FURTHER_EFFORTS))


@cache
def _contract(name):
    return contract_case(name, ALL_FEATURES)


def _own_outputs(stage: _RealCall):
    given = dict(zip(STAGES[stage.name].parameters, stage.arguments, strict=True))
    earlier = given["transition"].outputs if "transition" in given else ()
    assert stage.result.outputs[: len(earlier)] == earlier
    return stage.result.outputs[len(earlier) :]


def _state_for(stage: _RealCall):
    last = stage.arguments[-1]
    return last.state if isinstance(last, Transition) else last


class StepComparison:
    """Asserts that the interpreter runs the statements that Python runs, and has its result."""

    def __init__(self):
        self._tracers = {False: _Tracer({}), True: _Tracer(PARTS)}
        self._of_restart = _Tracer({it: name for it, name in PARTS.items() if name in CONTRACTS})
        self._cases, self._is_slow = cache(_ComparedCase), False
        self.counts = Counter()
        """The calls, by the name of the case or of the exception."""
        self.paths = set()
        """The sets of statements that a call has run."""

    def compare(self, inputs: StepInputs, *, also_by_definition=False):
        """Compare a step; if members change, its head, each stage and each contract."""
        has_changes, self._is_slow = inputs.config.changes_members, also_by_definition
        has_no_stages = has_changes and isinstance(inputs.event, Restart)
        tracer = self._of_restart if has_no_stages else self._tracers[has_changes]
        real = tracer.run(raft_ref.step, inputs)
        if has_changes:
            self._compare_parts(inputs, real)
        else:
            self._compare(
                case_of(FIXED, inputs.state, inputs.event), inputs, real.result, real.path
            )
        return real.result

    def _compare_parts(self, inputs: StepInputs, real: _RealCall):
        config, stages = inputs.config, [each for each in real.parts if each.name in STAGES]
        head, later = real.result, tuple(it for each in stages for it in _own_outputs(each))
        if stages:
            head = Transition(_state_for(stages[0]), head.outputs[: len(head.outputs) - len(later)])
            assert real.result == Transition(stages[-1].result.state, head.outputs + later), inputs
        features = ALL_FEATURES - (set() if config.members_on_apply else {"members_on_apply"})
        case = case_of(features, inputs.state, inputs.event)
        self._compare(case._replace(stage=HEAD), inputs, head, real.path)
        for each in stages:
            given = dict(zip(STAGES[each.name].parameters, each.arguments, strict=True))
            further = (given[name] for name in ("earlier", "event") if name in given)
            own = (config, _state_for(each), ApplyTurn(), *further)
            case = case_of(features, *own[1:3])._replace(stage=each.name)
            self._compare(case, own, Transition(each.result.state, _own_outputs(each)), each.path)
        searches = (it for each in (real, *stages) for it in each.parts if it.name in CONTRACTS)
        for each in {
            (it.name, id(it.arguments[-2]), it.arguments[-1]): it for it in searches
        }.values():
            self._compare(
                _contract(each.name), (config, *each.arguments[-2:]), each.result, each.path
            )

    def _compare(self, case, inputs, expected, path, *, is_compiled=True):
        own = self._cases(case)
        truths, result = own.by_definition(inputs) if self._is_slow else (None, expected)
        if is_compiled:
            found = own.compiled.truths(*inputs)
            assert truths in (None, found), (case.name, inputs)
            assert expected is None or own.compiled.is_value(expected), (case.name, inputs)
            truths = found
        assert (truths[0], result) == (expected is not None, expected), (case.name, inputs)
        assert own.path(truths) == path, (case.name, inputs, own.path(truths) ^ path)
        self.counts["MalformedEvent" if expected is None else case.name] += 1
        self.paths.add(path)

    def run(self, seed: int, count: int, by_definition: int = 500, with_changes: float = 0):
        """Compare some random steps, of which one in ``by_definition`` is evaluated both ways."""
        steps, result = random_steps(seed, with_changes), None
        for number in range(count):
            result = self.compare(
                steps.send(result), also_by_definition=number % by_definition == 0
            )
        return self

    def run_disks(self, seed: int, count: int):
        """Compare the cases of the disk, with the states and messages of some random steps."""
        submit, complete, *crashes = disk_cases(ALL_FEATURES)
        steps, taken, disks = random_steps(seed, 0.5), None, defaultdict(disk.AsyncDisk)
        for number in range(count):
            config, state, event = inputs = steps.send(taken)
            try:
                taken = raft_ref.step(*inputs)
            except MalformedEvent:
                taken = None
                continue
            sent = tuple(each.message for each in taken.outputs if isinstance(each, Send))
            disks[config], _ = self._called(submit, disks[config], taken.state.persistent, sent)
            while disks[config].writes and (number % 3 == 0 or len(disks[config].writes) > 3):
                disks[config], _ = self._called(complete, disks[config])
            if isinstance(event, Restart):
                crashed = raft_ref.NodeState(state.persistent, forwarding=state.forwarding)
                self._called(crashes[config.changes_members], config, state, crashed)
        return self

    def _called(self, case, *inputs):
        real, self._is_slow = self._tracers[False].run(self._cases(case).call.real, inputs), True
        self._compare(case, inputs, real.result, real.path, is_compiled=False)
        return real.result

    @property
    def reached(self) -> frozenset[SourceLine]:
        return frozenset().union(*self.paths)

    def missed(self, cases) -> tuple[set[SourceLine], set[SourceLine]]:
        """The statements of some cases that no call has run: those that no server with the local
        invariant runs, as z3 proves; and the others."""
        reached, dead, live = self.reached, set(), set()
        for case in map(self._cases, cases):
            for when, line in case.call.machine.statements:
                for each in _statements_at([line]) - reached - live:
                    (dead if case.never_holds(when) else live).add(each)
        return dead - live, live


FIXED_CASES = [*cases_of(FIXED)]
CASES_WITH_CHANGES = [*cases_with_changes(ALL_FEATURES), *map(_contract, CONTRACTS)]


def case_of(features, state, event):
    """The case to which a concrete step belongs."""
    kind = type(event.message if isinstance(event, Receive) else event)
    return ProofCase(kind, type(state.role), features)
