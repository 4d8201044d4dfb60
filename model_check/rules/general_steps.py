"""Puts a run of the *most general server*, which does anything that the rules allow, into words.

``raft-ref rules necessary`` leaves out one rule, and explores clusters of such servers until a
property is violated. `general_finding` makes the steps of that run, each with its server's whole
new state.
"""

from collections.abc import Iterator, Mapping

from model_check.findings.severity import severity_of
from model_check.output.answer import Finding, RunStep
from model_check.raft.most_general import MostGeneralRun, most_general_steps
from model_check.rules.necessity import NECESSITY
from model_check.stepped.describe import describe_action, describe_log, describe_output
from raft_ref import HeartbeatTimeout, Leader, NodeState, role_name
from spec.monitor.checker import RuleChecker
from spec.monitor.run import rule_violations
from spec.most_general.reads import is_chosen


def state_text(state: NodeState) -> str:
    """The role, term, vote, log and commit index of a server."""
    stored = stored_text(state.current_term, state.voted_for, describe_log(state.log))
    return f"{role_name(state.role)}, {stored}, commit {state.commit_index}"


def stored_text(term: int, vote: int | None, log: str) -> str:
    """The persistent state of a server, whose ``log`` is already in words."""
    return f"term {term}, {'no vote' if vote is None else f'voted S{vote}'}, log {log}"


def finding_without(rule: str, run: MostGeneralRun) -> Finding:
    """Return the finding of a run that violates a property since ``rule`` is left out. The first
    step that breaks the rule is marked."""
    checker = RuleChecker(features=NECESSITY[rule].searches[0].features)
    breaches = rule_violations(run.initial, most_general_steps(run.moments), checker)
    first = next((breach.action for breach in breaches if breach.rule.id == rule), None)
    return general_finding(f"without {rule}", run, {first: f"breaks {rule}"} if first else {})


def general_finding(condition: str, run: MostGeneralRun, marks: Mapping[int, str]) -> Finding:
    """Return the finding of a run that violates a property under a ``condition``, such as "without
    VOTE-ONCE". ``marks`` has the marks of steps by their numbers, from 1."""
    assert run.violation is not None
    name = run.violation.property
    return Finding(
        violates=name,
        severity=severity_of([name]),
        title=f"{condition}, a run breaks {name}: {run.violation.explanation}",
        steps=[*_steps(run, marks)],
    )


def _steps(run: MostGeneralRun, marks: Mapping[int, str]) -> Iterator[RunStep]:
    """Yield each step with its server's new state. Elections, commits and changes of logs weigh
    most, after the last step."""
    for number, moment in enumerate(run.moments, start=1):
        assert moment.before is not None
        assert moment.outcome is not None
        old = moment.before
        new = moment.outcome.state
        # Other outputs follow from the state, and are too many to list.
        outputs = [*map(describe_output, filter(is_chosen, moment.outcome.outputs))]
        wins = isinstance(new.role, Leader) and not isinstance(old.role, Leader)
        commits = old.commit_index < new.commit_index
        action = describe_action(moment.action)
        # This server may act at any moment, and the search lets a heartbeat stand for that.
        if isinstance(getattr(moment.action, "event", None), HeartbeatTimeout):
            action = f"S{moment.node} {'is elected' if wins else 'commits' if commits else 'acts'}"
        is_decisive = wins or commits or old.log != new.log
        is_last = number == len(run.moments)
        yield RunStep(
            str(number),
            "; ".join([f"{action}: {state_text(new)}", *outputs]),
            mark=marks.get(number, ""),
            weight=3 * is_last + 2 * is_decisive + bool(outputs),
        )
