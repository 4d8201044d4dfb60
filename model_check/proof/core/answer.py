"""The `Answer` of ``raft-ref prove core``.

The proof of the core has a *case* for each kind of event and role, and *goals* in each case. It
ends in one of three ways. All goals are proved, and the answer lists the assumptions. Or a real run
breaks a rule (a *breach*), which is the answer's cause. Or some goals stay *open*.
"""

import sys
from collections.abc import Iterator
from dataclasses import replace
from shlex import quote

from model_check.explain.advice import advice_after_stop
from model_check.explain.crashes import crash_line, crash_rows
from model_check.explain.locations import location_rows, with_location
from model_check.explain.severity import risk_of, rule_row
from model_check.explain.statements import statement_of
from model_check.findings.severity import severity_of
from model_check.output.answer import Answer, Cause, Finding, Replay, Row, RunStep, Section
from model_check.output.rows import count
from model_check.proof.core.case_proofs import OpenGoal
from model_check.proof.core.cross_check import DIFFERS, NOT_REPLAYED, OUTSIDE
from model_check.proof.core.goals import TYPES
from model_check.proof.core.locations import location_of_breach, location_of_goal
from model_check.proof.core.replay import RuleBreach, as_python
from model_check.proof.core.result import CoreProof
from model_check.proof.core.scope import PROVED_FEATURES, READS, free_settings, has_changes
from model_check.proof.core.scripts import script_text
from model_check.proof.core.source_lines import path_lines, place_of, text_of
from model_check.proof.core.subject import ProofSubject
from model_check.rules.general_steps import state_text
from model_check.stepped.describe import describe_event
from raft_ref.features import FEATURES, features_of
from spec.monitor.profiles import ON_APPLY
from spec.proof.stated import REPLACEABLE
from spec.rules import RULES_BY_ID

MOST_ELEMENTS = 4
"""The most elements of a log or another collection that are shown. The report has all."""

ANY_SIZE = "for any number of servers, terms and log length"
SCOPE_TITLE = "The exact scope of the proof"

_SCRIPT = "1.py"
_OF_CLIENTS = (
    "Appended names the entry of its request, and of no other; a refused request is in no log; "
    "entries are applied in order"
)
_SUBSET = "model_check/proof/interpreter/README.md"
_OF_COMPARISONS = {
    DIFFERS: (
        "the prover's formulas differ from what Python does",
        "that the prover has read the code right: Python gives another result",
        "this is a bug of the prover: please report it, and write that code more plainly",
    ),
    OUTSIDE: (
        "a step of a real run lies outside the proof",
        "that real steps are as the proof assumes: this one is not",
        "this is a bug of the prover: please report it",
    ),
    NOT_REPLAYED: (
        "a branch could not be compared with Python",
        "that the prover has read this branch right: no example takes it, and it may be possible",
        "remove that branch, or let a state with fewer servers and entries take it",
    ),
}
"""By the name of a comparison that fails: the headline, the open goal in words, and the advice."""


def core_answer(proof: CoreProof, progress: str = "") -> Answer:
    """Return the answer on the core. ``progress`` is the result of the proof of progress, if that
    was tried too."""
    goals = sum(case.goals for case in proof.cases)
    answer = Answer(
        verdict=proof.verdict,
        headline=_headline(proof),
        checked=f"{goals:,} goals on the Python source, with {' and '.join(proof.solvers)}"
        + _comparison_text(proof),
        caveats=[("progress", progress)],
        sections=[Section(rows=[*_work_rows(proof)])],
    )
    if proof.breach is not None:
        title = f"the lines that {proof.subject.title} runs on the last event:"
        cause = Cause(findings=[_finding(proof, proof.breach)])
        return replace(
            answer,
            causes=[with_location(cause, location_of_breach(proof.subject, proof.breach))],
            advice=_breach_advice(proof, proof.breach),
            sections=[Section(title=title, lines=[*path_lines(proof.breach)])],
        )
    if proof.verdict == "proved":
        return replace(
            answer,
            caveats=[*answer.caveats, *_limits(proof, has_progress=bool(progress))],
            advice="raft-ref check tests what is not proved",
            sections=[*answer.sections, Section(title=SCOPE_TITLE, rows=[*_scope_rows(proof)])],
        )
    return _with_open_goals(answer, proof)


def _comparison_text(proof: CoreProof) -> str:
    """The work by which the real code has confirmed a proof; empty if there is no proof."""
    if proof.verdict != "proved":
        return ""
    steps = sum(case.check.real_steps for case in proof.cases)
    return (
        f"; {steps:,} real steps compared; {len(proof.replayed):,} branches replayed, "
        f"{len(proof.impossible):,} impossible"
    )


def _headline(proof: CoreProof) -> str:
    title = proof.subject.title
    breach = proof.breach
    if breach is not None:
        events = count(len(breach.events), "event")
        return f"{breach.rule or 'a step raises'} after {events}: {breach.diagnosis}"
    if proof.verdict == "proved":
        rules = "the rules" if proof.subject.stated.rules else "the rules of safety"
        return f"every step of {title} obeys {rules}, {bounds_of(proof)}"
    return f"{title} is neither proved nor refuted: {_why_unknown(proof)}"


def bounds_of(proof: CoreProof) -> str:
    """Return the clusters for which a proved core is proved, to end a headline."""
    if stated := proof.subject.stated:
        names = "quorums" if proof.subject.has_own_quorums else stated.names
        own = f"with its own {names}, " if names else ""
        return f"{own}for {stated.clusters}, and any number of terms and entries"
    if proof.subject.has_own_quorums:
        return f"with its own quorums and fixed members, {ANY_SIZE}"
    return ANY_SIZE


def _work_rows(proof: CoreProof) -> Iterator[Row]:
    """Yield a summary of the interpreted source, and of the questions to the solvers."""
    cases = proof.cases
    if not cases:
        return
    goals = sum(case.goals for case in cases)
    asked = sum(case.asked for case in cases)
    queries = sum(case.queries for case in cases)
    compared = sum(case.check.compared for case in cases)
    functions = count(len({name for case in cases for name in case.functions}), "function")
    left_out = f" ({proof.left_out} more not tried)" if proof.left_out else ""
    yield (
        "goals",
        f"{goals:,} in {count(len(cases), 'case')}{left_out}, from {functions}; {asked:,} needed "
        f"{' and '.join(proof.solvers)}, in {queries:,} queries; {proof.seconds:.1f} s",
    )
    if compared:
        yield "compared", f"the formulas agree with Python in {compared:,} calls"


# --- all goals are proved ------------------------------------------------------------------------


def _limits(proof: CoreProof, *, has_progress: bool) -> Iterator[Row]:
    """Yield what the proof assumes, and what it leaves out."""
    yield from (("assumed", assumption.title) for assumption in proof.assumptions)
    if not has_progress:
        yield "not proved", "liveness"
    if proof.features:
        yield "not proved", ", ".join(name for name in FEATURES if name not in proof.features)
    else:
        yield "not proved", "any feature beyond Figure 2"
    yield from own_property_rows(proof.subject)
    yield "quorums", proof.quorums or ""


def own_property_rows(subject: ProofSubject) -> Iterator[Row]:
    """Yield that no proof covers the properties which a variant adds or replaces."""
    if names := [getattr(it, "__name__", repr(it)) for it in subject.variant.properties]:
        yield "not proved", f"the variant's own properties ({', '.join(names)})"


def _scope_rows(proof: CoreProof) -> Iterator[Row]:
    """Yield the exact statement of what is proved, and of each assumption."""
    if proof.subject == ProofSubject():
        yield "code", "raft_ref.step as exported; raft_ref.figure_2.step agrees if no feature is on"
    disks = "synchronous or asynchronous disks" if proof.is_asynchronous else "synchronous disks"
    members = "a fixed membership"
    if has_changes(proof.features):
        members += ", or changes of members that take effect on append"
    if ON_APPLY in proof.features:
        members += " or on apply"
    yield "clusters", f"{disks}; {members}"
    yield "settings", f"any {', '.join(free_settings())}"
    proved = ", ".join(name for name in PROVED_FEATURES if name in proof.features)
    switched = f"each on or off at each server, except as assumed below: {proved}"
    yield "features", switched if proved else "none: Figure 2"
    reads = "" if proof.features.isdisjoint(READS) else "; reads are linearizable"
    yield "clients", _OF_CLIENTS + reads
    yield from (("assumption", assumption.statement) for assumption in proof.assumptions)


# --- a run breaks a rule -------------------------------------------------------------------------


def _finding(proof: CoreProof, breach: RuleBreach) -> Finding:
    rule = breach.rule
    server = breach.config.id
    steps = [
        RunStep(str(number), describe_event(server, event), event=as_python(event, MOST_ELEMENTS))
        for number, event in enumerate(breach.events, start=1)
    ]
    steps[-1] = steps[-1]._replace(mark=f"breaks {rule}" if rule else "the step raises here")
    return Finding(
        violates=rule or "",
        severity=severity_of([rule]) if rule else "CRASH",
        title=risk_of([rule]) if rule else crash_line(breach.failure),
        rows=[
            _own_rule_row(proof.subject, rule) or rule_row(rule or ""),
            ("quorums", proof.quorums or ""),
            ("server", as_python(breach.config)),
            ("members", "" if breach.members is None else f"at first {as_python(breach.members)}"),
            ("disk", "asynchronous, by raft_ref.disk" if breach.disk == "async" else ""),
            *(crash_rows(breach.failure) if breach.traceback else ()),
        ],
        details=[
            ("state", f"before the last event: {as_python(breach.state, MOST_ELEMENTS)}"),
            ("result", "" if breach.result is None else as_python(breach.result, MOST_ELEMENTS)),
        ],
        steps=steps,
        replay=Replay([sys.executable, _SCRIPT], _SCRIPT, script_text(proof, breach)),
    )


def _own_rule_row(subject: ProofSubject, rule: str | None) -> Row | None:
    own = (each for each in subject.stated.rules if each.id == rule)
    return next(
        (("rule", f"{it.id}, as the variant states it. {it.statement}") for it in own), None
    )


def _breach_advice(proof: CoreProof, breach: RuleBreach) -> str:
    if proof.subject.core is not None and features_of(breach.config):
        return "if your core lacks a feature of this server, use prove core --figure-2 or --feature"
    if proof.subject.named_core.is_own and breach.rule in REPLACEABLE and not proof.quorums:
        return (
            f"raft-ref prove {proof.subject.named_core.option} searches for the harm; if there is "
            "none, it says how to state a rule of your own"
        )
    return "the details list the lines of the source that the last event runs"


# --- goals stay open -----------------------------------------------------------------------------


def _with_open_goals(answer: Answer, proof: CoreProof) -> Answer:
    """Return ``answer`` with the first open goal explained, and the others named."""
    goals = _open_goals(proof)
    explanation = [*_goal_rows(*goals[0]), *_suspect_rows(proof, goals[0][1])] if goals else []
    for line, what in proof.refusals:
        explanation += [("refused", f"{place_of(line)}: {what}"), ("", text_of(line))]
    unproved = [_open_row(case, goal) for case, goal in goals[1:]]
    failed = [each for each in proof.received if each.verdict != "proved"]
    unproved += [("not proved", f"{each.name}, by {each.solver}") for each in failed]
    advice = _unknown_advice(proof) or "the details show each open goal with its source line"
    if not any(goal.kind == "subset" for _, goal in goals):  # else time would not help
        advice = advice_after_stop(proof.stopped_by, advice)
    sections = [Section(rows=[*_example_rows(goal)]) for _, goal in goals[:1]]
    sections += answer.sections
    sections += [
        Section(title=f"open goal {number}", rows=[*_goal_rows(case, goal), *_example_rows(goal)])
        for number, (case, goal) in enumerate(goals[1:], start=2)
    ]
    return replace(
        answer,
        explanation=explanation,
        caveats=[*answer.caveats, *unproved],
        advice=advice,
        sections=sections,
    )


def _open_goals(proof: CoreProof) -> list[tuple[str, OpenGoal]]:
    """Each goal that was not proved, with its first case; unreadable constructs come first."""
    found: dict[object, tuple[str, OpenGoal]] = {}
    for case in proof.cases:
        for goal in case.open_goals:
            found.setdefault((goal.name, goal.line), (case.name, goal))
    return sorted(found.values(), key=lambda each: each[1].kind != "subset")


def _why_unknown(proof: CoreProof) -> str:
    if proof.refusals:
        return f"the prover cannot read {place_of(proof.refusals[0].line)}"
    goals = [goal for _, goal in _open_goals(proof)]
    if failed := [goal.name for goal in goals if goal.kind == "comparison"]:
        return _OF_COMPARISONS[failed[0]][0]
    if goals and goals[0].kind == "subset" and goals[0].line:
        return f"the prover cannot read {place_of(goals[0].line)}"
    return proof.obstacle or "no run was found that breaks a rule"


def _unknown_advice(proof: CoreProof) -> str:
    """A remedy, or a weaker claim that may be provable; empty if there is none."""
    goals = _open_goals(proof)
    if proof.refusals or any(goal.kind == "subset" for _, goal in goals):
        return (
            f"rewrite that line in the subset of Python that {_SUBSET} lists; raft-ref check "
            "searches for bugs in any Python"
        )
    if failed := [goal.name for _, goal in goals if goal.kind == "comparison"]:
        return _OF_COMPARISONS[failed[0]][2]
    if proof.features & proof.needing_majorities:
        code = {"--mutant": proof.subject.mutant, "--core": proof.subject.core}
        options = " ".join(f"{option} {quote(name)}" for option, name in code.items() if name)
        return f"raft-ref prove {options} proves the rest"
    with_changes = {case.name for case in proof.cases if case.is_with_changes}
    if any(name in with_changes for name, _ in goals):
        return "raft-ref prove core --fixed-members proves it without changes"
    if proof.features and goals:
        return "--figure-2 or --feature proves it with fewer features"
    return "raft-ref check tests what is not proved" if proof.obstacle and not goals else ""


def _open_row(case: str, goal: OpenGoal) -> Row:
    """A goal that was not proved, with its place in the source."""
    where = f"{place_of(goal.line)}: " if goal.line else ""
    texts = {
        "subset": goal.name,
        "exception": f"that {goal.name} is never raised",
        "invariant": f"that the local invariant is kept: {goal.name}",
        "contract": f"that {goal.name}",
        "rule": f"that {goal.name} is obeyed",
    }
    if goal.kind == "comparison":
        texts["comparison"] = _OF_COMPARISONS[goal.name][1]
    if goal.name == TYPES:
        texts["invariant"] = "that the result has only values which the proof models"
    label = "refused" if goal.kind == "subset" else "not proved"
    return label, f"{where}{texts[goal.kind]} ({case})"


def _goal_rows(case: str, goal: OpenGoal) -> Iterator[Row]:
    """A goal that was not proved in words, with the step for which the solver says it fails."""
    yield _open_row(case, goal)
    yield "", text_of(goal.line) if goal.line else ""
    yield "field", goal.field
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


def _suspect_rows(proof: CoreProof, goal: OpenGoal) -> Iterator[Row]:
    """Yield the places to look at for an open goal that has no line of its own."""
    if goal.example and goal.line is None and goal.kind != "comparison":
        yield from location_rows(location_of_goal(proof.subject, goal.name, goal.example))


def _example_rows(goal: OpenGoal) -> Iterator[Row]:
    """Yield the solver's configuration, state and event for an open goal, as Python."""
    if goal.example and goal.kind != "subset":
        yield from (("as Python", as_python(part, MOST_ELEMENTS)) for part in goal.example)
