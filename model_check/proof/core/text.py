"""The proof of the core as text: ``raft-ref prove core`` and ``raft-ref prove paths``."""

from __future__ import annotations

import linecache
import os
import textwrap
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from pathlib import Path
from shlex import quote

import raft_ref
from model_check.explain.statements import statement_of
from model_check.output.rows import count
from model_check.proof.core.case_proofs import OpenGoal
from model_check.proof.core.prove import CoreProof
from model_check.proof.core.replay import RuleBreach, as_python
from model_check.proof.core.report import CasePathsPart, ProvePathsReport
from model_check.proof.core.scope import (
    PROVED_FEATURES,
    READS,
    assumptions_for,
    free_settings,
    has_changes,
)
from model_check.proof.core.subject import ProofSubject
from model_check.proof.core.witnesses import ELEMENTS_OF_A_WITNESS, SERVERS_OF_A_WITNESS
from model_check.proof.explanation import state_text
from model_check.proof.interpreter.machine import SourceLine
from model_check.proof.prove import ProofResult
from model_check.stepped.describe import describe_event
from raft_ref.features import FEATURES, features_of
from spec.monitor.profiles import ON_APPLY
from spec.properties import FIGURE_3
from spec.rules import RULES_BY_ID

MOST_ELEMENTS, MOST_EVENTS, MOST_OPEN_GOALS = 4, 12, 5
"""The most that are shown of each. The report has all."""

_BOUNDS = "for any number of servers, terms and log length"
_OF_CLIENTS = (
    "Appended names the entry of its request, and of no other; a refused request is in no log; "
    "entries are applied in order"
)
_SUBSET = "model_check/proof/interpreter/README.md"
_CORE = Path(raft_ref.__file__).parent
_OF_VALUES = ("basic_types", "config", "events", "members", "messages", "types", "wellformed")
"""The modules of the core whose lines are shown by number only: nearly every step runs them."""


def _row(label: str, text: str) -> Iterator[str]:
    lines = textwrap.wrap(text, 105, break_long_words=False, break_on_hyphens=False)
    for number, line in enumerate(lines):
        yield f"  {'' if number else label:<12} {line}"


def _file(line: SourceLine) -> str:
    path = Path(line.file)
    for root in (_CORE.parent, Path.cwd()):
        if path.is_relative_to(root):
            return path.relative_to(root).as_posix()
    return line.file


def _place(line: SourceLine) -> str:
    return f"{_file(line)}:{line.number}"


def _source(line: SourceLine) -> str:
    return linecache.getline(line.file, line.number).strip()


def scope_lines(proof: CoreProof) -> Iterator[str]:
    """The features for which the core is proved, and all that is assumed."""
    proved = [name for name in PROVED_FEATURES if name in proof.features]
    disks = "synchronous or asynchronous disks" if proof.is_asynchronous else "synchronous disks"
    changes = ", or changes of members that take effect on append" * has_changes(proof.features)
    changes += " or on apply" * (ON_APPLY in proof.features)
    if proof.subject == ProofSubject():
        yield from _row(
            "code", "raft_ref.step as exported; raft_ref.figure_2.step without features"
        )
    yield from _row("clusters", f"{disks}; a fixed membership{changes}")
    yield from _row("quorums", proof.quorums or "")
    yield from _row("settings", f"any {', '.join(free_settings())}")
    yield from _row(
        "features",
        f"each on or off at each server, except as assumed below: {', '.join(proved)}"
        if proved
        else "none: Figure 2",
    )
    reads = "" if proof.features.isdisjoint(READS) else "; reads are linearizable"
    yield from _row("clients", _OF_CLIENTS + reads)
    off = ", ".join(name for name in FEATURES if name not in proved)
    yield from _row("not proved", off and f"with {off}")
    liveness = "liveness, and the rules that only serve it: see raft-ref prove progress, and check"
    yield from _row("" if off else "not proved", liveness)
    assumptions = assumptions_for(proof.features, is_asynchronous=proof.is_asynchronous)
    for number, each in enumerate(assumptions):
        yield from _row("" if number else "assumed", each)


def _bounds(proof: CoreProof) -> str:
    return "with its own quorums and fixed members, " * proof.subject.has_own_quorums + _BOUNDS


def work_lines(proof: CoreProof) -> Iterator[str]:
    """A summary of the interpreted source, and of the questions to the solvers."""
    cases, solvers = proof.cases, " and ".join(proof.solvers)
    goals, asked = sum(each.goals for each in cases), sum(each.asked for each in cases)
    functions = count(len({name for each in cases for name in each.functions}), "function")
    queries = sum(each.queries for each in cases)
    left_out = f" ({proof.left_out} more not tried)" if proof.left_out else ""
    yield from _row(
        "goals",
        f"{goals:,} in {count(len(cases), 'case')}{left_out}, from {functions}; "
        f"{asked:,} needed {solvers}, in {queries:,} queries; {proof.seconds:.1f} s",
    )
    compared = sum(each.compared for each in cases)
    yield from _row(
        "compared", f"the formulas agree with Python in {compared:,} calls" * (compared > 0)
    )


def core_lines(proof: CoreProof) -> Iterator[str]:
    """The verdict on the core, with its scope or its reason."""
    if proof.breach is not None:
        yield from _breach_lines(proof, proof.breach)
        yield from _row("next", feature_advice(proof, proof.breach))
    elif proof.verdict == "proved":
        bounds = _bounds(proof)
        yield f"proved: every step of {proof.subject.title} obeys the rules of safety, {bounds}"
        yield from scope_lines(proof)
        yield from work_lines(proof)
    else:
        yield from _unknown_lines(proof)


def theorem_lines(core: CoreProof, rules: ProofResult, of_rules: Iterator[str]) -> Iterator[str]:
    """The verdict of both proofs together, and then the lines ``of_rules``."""
    if core.verdict != "proved":
        yield from core_lines(core)
    elif not rules.findings:
        yield "unknown: the core obeys the rules, but there was no time to prove these"
    elif rules.verdict != "proved":
        yield from of_rules
        yield from _headed("the core alone", core_lines(core))
        return
    else:
        which = "of Figure 3" if {it.about for it in rules.findings} >= {*FIGURE_3} else "below"
        yield f"proved: {core.subject.title} keeps the properties {which}, {_bounds(core)}"
        yield from scope_lines(core)
        yield from work_lines(core)
    if rules.findings:
        yield from _headed("all servers that obey the rules", of_rules)


def _headed(title: str, lines: Iterator[str]) -> Iterator[str]:
    yield f"\n{title}: {next(lines)}"
    yield from lines


def open_goals(proof: CoreProof) -> list[tuple[str, OpenGoal]]:
    """Each goal that was not proved, with its first case; unreadable constructs come first."""
    found: dict[object, tuple[str, OpenGoal]] = {}
    for case in proof.cases:
        for goal in case.open_goals:
            found.setdefault((goal.name, goal.line), (case.name, goal))
    return sorted(found.values(), key=lambda each: each[1].kind != "subset")


def _unknown_lines(proof: CoreProof) -> Iterator[str]:
    shown = open_goals(proof)
    reason = proof.obstacle or "no run was found that breaks a rule"
    if shown and (first := shown[0][1]).kind == "subset" and first.line:
        reason = f"the prover cannot read {_place(first.line)}"
    if any(goal.kind == "comparison" for _, goal in shown):
        reason = "the prover's formulas differ from what Python does"
    if proof.refusal:
        reason = f"the prover cannot read {_place(proof.refusal.line)}"
    yield f"unknown: {proof.subject.title} is neither proved nor refuted: {reason}"
    yield from (line for row in refusal_rows(proof) for line in _row(*row))
    for name, goal in shown[:MOST_OPEN_GOALS]:
        yield from _open_lines(name, goal)
    for each in proof.received:
        if each.verdict != "proved":
            yield from _row("not proved", f"{each.name}, by {each.solver}")
    if proof.cases:
        yield from work_lines(proof)
    yield from _row("next", unknown_advice(proof))


def refusal_rows(proof: CoreProof) -> Iterator[tuple[str, str]]:
    """The line of a module that is refused, if there is one."""
    if proof.refusal:
        yield "refused", f"{_place(proof.refusal.line)}: {proof.refusal.what}"
        yield "", _source(proof.refusal.line)


def feature_advice(proof: CoreProof, breach: RuleBreach) -> str:
    """Advice for a user's core, which may lack a feature of its counterexample; or empty."""
    if proof.subject.core is None or not features_of(breach.config):
        return ""
    return "if your core lacks a feature of this server, use prove core --figure-2 or --feature"


def unknown_advice(proof: CoreProof) -> str:
    """A remedy, or a weaker claim that may be provable; empty if there is none."""
    goals = open_goals(proof)
    if proof.refusal or any(goal.kind == "subset" for _, goal in goals):
        return f"rewrite that line in the subset of Python that {_SUBSET} lists"
    if any(goal.kind == "comparison" for _, goal in goals):
        return "this is a bug of the prover: please report it, and write that code more plainly"
    if proof.features & proof.needing_majorities:
        code = {"--mutant": proof.subject.mutant, "--core": proof.subject.core}
        options = " ".join(f"{option} {quote(name)}" for option, name in code.items() if name)
        return f"raft-ref prove {options} proves the rest"
    with_changes = {case.name for case in proof.cases if case.is_with_changes}
    if any(name in with_changes for name, _ in goals):
        return "raft-ref prove core --fixed-members proves it without changes"
    if proof.features and goals:
        return "--figure-2 or --feature proves it with fewer features"
    return ""


def open_row(case: str, goal: OpenGoal) -> tuple[str, str]:
    """A goal that was not proved, with its place in the source."""
    where = f"{_place(goal.line)}: " if goal.line else ""
    texts = {
        "subset": goal.name,
        "exception": f"that {goal.name} is never raised",
        "invariant": f"that the local invariant is kept: {goal.name}",
        "contract": f"that {goal.name}",
        "comparison": "that the prover has read the code right: Python gives another result",
        "rule": f"that {goal.name} is obeyed",
    }
    label = "refused" if goal.kind == "subset" else "not proved"
    return label, f"{where}{texts[goal.kind]} ({case})"


def goal_rows(case: str, goal: OpenGoal) -> Iterator[tuple[str, str]]:
    """A goal that was not proved in words, with the step for which the solver says it fails."""
    yield open_row(case, goal)
    yield "", _source(goal.line) if goal.line else ""
    yield "rule", statement_of(goal.name) if goal.name in RULES_BY_ID else ""
    if goal.example and goal.kind != "subset":
        config, state, event = goal.example
        yield (
            "if" if goal.kind == "comparison" else "perhaps if",
            f"S{config.id}: {state_text(state)}",
        )
        yield "", f"{as_python(state.role, MOST_ELEMENTS)}, with {as_python(config)}"
        yield "and then", describe_event(config.id, event)
        if goal.kind != "comparison":
            yield (
                "reachable",
                "not known: the code is wrong, or the local invariant allows too much",
            )


def _open_lines(case: str, goal: OpenGoal) -> Iterator[str]:
    for label, text in goal_rows(case, goal):
        yield from _row(label, text)
    if goal.example and goal.kind != "subset":
        for label, each in zip(("as Python", "", ""), goal.example, strict=True):
            yield from _row(label, as_python(each, MOST_ELEMENTS))


def _breach_lines(proof: CoreProof, breach: RuleBreach) -> Iterator[str]:
    events, what = breach.events, breach.rule or "a step raises"
    yield f"violated: {what} after {count(len(events), 'event')}: {breach.diagnosis}"
    if breach.rule:
        yield from _row("rule", statement_of(breach.rule))
    yield from _row("quorums", proof.quorums or "")
    yield from _row("server", as_python(breach.config))
    if breach.members is not None:
        yield from _row("members", f"at first {as_python(breach.members)}")
    if breach.disk == "async":
        yield from _row("disk", "asynchronous, by raft_ref.disk")
    for number, event in enumerate(events, start=1):
        if number == len(events):
            yield from _row("state", as_python(breach.state, MOST_ELEMENTS))
        if number <= MOST_EVENTS // 2 or len(events) - number < MOST_EVENTS // 2:
            yield from _row(f"event {number}", as_python(event, MOST_ELEMENTS))
        elif number == MOST_EVENTS // 2 + 1:
            yield from _row("", f"... {len(events) - MOST_EVENTS} more")
    if breach.result is not None:
        yield from _row("result", as_python(breach.result, MOST_ELEMENTS))
    yield f"the lines that {proof.subject.title} runs on the last event:"
    yield from _path_lines(breach)


def _path_lines(breach: RuleBreach) -> Iterator[str]:
    hidden = [Path(os.__file__).parent, Path(__file__).parent]
    idle = None if features_of(breach.config) else _CORE / "extensions"
    brief: dict[str, list[int]] = defaultdict(list)
    for line in breach.lines:
        path, source = Path(line.file), _source(line)
        is_noise = not source or source.startswith("case ") or source.endswith(",")
        if is_noise or path.parent in hidden:
            continue
        if path.parent == idle or (path.parent == _CORE and path.stem in _OF_VALUES):
            brief[_file(line)].append(line.number)
        else:
            yield f"  {_place(line):<42} {source}"
    for name, numbers in sorted(brief.items()):
        yield f"  {name:<42} also {', '.join(map(str, sorted(numbers)))}"


def pytest_text(proof: CoreProof, breach: RuleBreach) -> str:
    """A test that fails as long as the run breaks the rule."""
    title = (breach.rule or "no-exception").lower().replace("-", "_")
    return _program(proof, breach, f"def test_{title}():", "assert {} is None")


def script_text(proof: CoreProof, breach: RuleBreach) -> str:
    """A program that takes the run again, and exits with 1 as long as it breaks a rule."""
    ending = (
        "found = {}\n"
        '    print("violated: " + found if found else "not reproduced")\n'
        "    raise SystemExit(1 if found else 0)\n"
    )
    return _program(proof, breach, 'if __name__ == "__main__":', ending)


def _program(proof: CoreProof, breach: RuleBreach, opening: str, ending: str) -> str:
    """Python with one block, which has the run. ``ending`` has a place for the call."""
    config, events = as_python(breach.config), [as_python(each) for each in breach.events]
    given = {"mutant": proof.subject.mutant, "core": proof.subject.core, "members": breach.members}
    given["disk"] = "async" if breach.disk == "async" else None
    options = "".join(f", {name}={as_python(value)}" for name, value in given.items() if value)
    options += ", own_quorums=True" * proof.subject.has_own_quorums
    texts = (config, options, *events)
    names = sorted(name for name in raft_ref.__all__ if any(f"{name}(" in it for it in texts))
    imports = [f"from raft_ref import {', '.join(names)}"]
    imports += ["from raft_ref.disk import WriteCompleted"] * ("WriteCompleted()" in events)
    return "\n".join(
        [
            f'"""Found by raft-ref prove: a step breaks {breach.rule or "its contract"}."""\n',
            "from model_check.proof.core.replay import first_breach",
            *imports,
            "\n",
            opening,
            f"    config = {config}",
            "    events = [",
            *(f"        {each}," for each in events),
            "    ]",
            "    " + ending.format(f"first_breach(config, events{options})"),
        ]
    )


def _outcomes_text(cases: Sequence[CasePathsPart]) -> str:
    outcomes, paths = sum(it.outcomes for it in cases), sum(it.paths for it in cases)
    return f"{paths:,} more have all {outcomes:,} outcomes of branches and statements"


def paths_lines(report: ProvePathsReport) -> Iterator[str]:
    """The paths that have a witness, and the cases in which some have none."""
    proved = [each for each in report.cases if each.part != "staged step"]
    listed = [each for each in proved if each.cover == "paths"]
    together = [each for each in proved if each.cover == "outcomes"]
    paths, bounded = sum(each.paths for each in listed), [it for it in proved if not it.is_whole]
    within = f"{len(SERVERS_OF_A_WITNESS)} servers and {ELEMENTS_OF_A_WITNESS} entries or reads"
    which = f"{paths:,} paths with up to {within}" if bounded else f"{paths:,} paths"
    headlines = {
        "holds": f"each of the {which} has a witness, on which Python agrees",
        "violated": "for some witnesses, Python does not agree with the interpreter",
        "unknown": f"{paths:,} paths have a witness, and there may be others",
    }
    yield f"{report.verdict}: {headlines[report.verdict]}"
    if together or any(each.feature for each in listed):
        alone = Counter[str]()
        for each in listed:
            alone[
                "the disk and contracts" if each.part == "other" else each.feature or "Figure 2"
            ] += each.paths
        yield from _row("paths", ", ".join(f"{name} {it:,}" for name, it in alone.items()))
        yield from _row("all features", _outcomes_text(together))
    else:
        yield from _row("features", ", ".join(report.features) or "none: Figure 2")
    if staged := [each for each in report.cases if each.part == "staged step"]:
        yield from _row("with stages", f"{_outcomes_text(staged)} that legal inputs have")
    if bounded and report.verdict == "holds":
        text = f"are proved to add none, but in {len(bounded)} of {len(proved)} cases"
        yield from _row("larger ones", text)
    if report.stopped_by:
        yield from _row("stopped by", report.stopped_by)
    for each in report.cases:
        if each.without_witness or not each.paths:
            name = f"{each.name}, with {each.feature}" if each.feature else each.name
            yield from _row("no witness", f"{max(each.without_witness, 1)} or more: {name}")
        for inputs in each.disagreements[:1]:
            yield from _row("differs for", ", ".join(inputs))
