"""Turns a run with a violation into a finding, by repeating it on a new process of the adapter.

`confirmed` takes the run twice. First, `recheck` takes its moves on new servers and checks only the
violation in question, which yields the finding. Then `confirm` repeats that on a new process, where
each step must have the same outcome. A violation that does not recur is blamed on the adapter.

A *promise* is a guarantee in the library's documentation. A *stall* is a lack of progress in a
run's fault-free phase. The *baseline* lists accepted findings, and the *base* is the build before a
change, whose violations count as old.
"""

from collections.abc import Sequence
from contextlib import closing
from dataclasses import replace
from typing import Any, cast

from model_check.encoding.messages import AdapterMessage
from model_check.findings.promises import is_promise
from model_check.findings.stall import Stall
from model_check.simulator.healing.phase import with_phase_of
from model_check.simulator.run import Run
from model_check.stepped.confirming.confirm import confirm
from model_check.stepped.confirming.determinism import NotRepeated, RunInputs
from model_check.stepped.confirming.finding import (
    ReplayedViolation,
    cut_after,
    finding_in,
    first_rule_violation,
    monitored_steps,
)
from model_check.stepped.confirming.live_servers import LiveServers
from model_check.stepped.confirming.promises import promise_finding, promise_findings
from model_check.stepped.confirming.reader import StepReader
from model_check.stepped.confirming.recheck import recheck
from model_check.stepped.protocol.observed import AdapterReplay, ObservedState
from model_check.stepped.protocol.reuse import start_or_reuse
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.setup import AdapterSetup
from spec.monitor.run import rule_violations
from spec.properties import PROPERTY_NAMES
from spec.rules import RULES_BY_ID


def confirmed(setup: AdapterSetup, run: Run[AdapterMessage]) -> ReplayedViolation:
    """Return the finding of ``run``, after checking its moves again on new servers, and repeating
    them on a new process.

    Raises:
        AdapterFailed: if the violation does not recur.
    """
    name = run.violated or ""
    setup = setup.configured_like(run.servers.initial).aged(run.servers.setup.age)
    # In a shortened run, something else may be violated first.
    space = replace(setup.space, ignored=frozenset({*PROPERTY_NAMES, *RULES_BY_ID} - {name}))
    baseline = setup.baseline if name in RULES_BY_ID or is_promise(name) else ()
    inputs = RunInputs.of(setup.adapter, (move.action for move in run.moves))
    with closing(start_or_reuse(setup.adapter)) as cluster:
        reader = StepReader.of(setup.adapter, cluster)
        alone = replace(setup, space=space, baseline=baseline).declaring(reader.init.features)
        servers = LiveServers(cluster, reader)
        servers.reset()
        servers.expect(inputs)
        taken, breach, _ = recheck(alone, reader, (move.action for move in run.moves), servers.step)
    finding = promise_finding(taken, alone, name) if is_promise(name) else finding_in(taken, breach)
    if setup.base and finding is not None:  # earlier violations of the same kind were old
        finding = _last_like(finding, taken, alone, reader.hidden)
    # No single step shows a stall. It recurs if the same moves end in the same states.
    if run.stall is not None and finding is None and _ends_in(taken, run):
        finding = ReplayedViolation(replace(taken, violation=run.stall), None)
    if finding is None or name not in (finding.violation.property, finding.label):
        raise NotRepeated(
            f"the servers are not deterministic: a run violated {name}, but not on a new process",
            inputs=inputs,
        )
    confirm(setup.adapter, reader, finding.run)
    if finding.is_broken_rule or is_promise(name):
        return finding
    checker = setup.checker(reader.hidden)
    return ReplayedViolation(finding.run, first_rule_violation(finding.run, checker))


def repeated_on(servers: AdapterServers, finding: ReplayedViolation) -> Run[AdapterMessage] | None:
    """Take the run of ``finding`` on ``servers``, and return it if the violation recurs."""
    stall = finding.violation if isinstance(finding.violation, Stall) else None
    name = finding.label if is_promise(finding.label) else finding.violation.property
    moments = finding.run.moments[: stall.begins if stall else None]
    actions: list[Any] = [moment.action for moment in moments]
    run = with_phase_of(stall, Run.of(servers, actions, name))
    return run if run.violated == name else None


def _last_like(
    first: ReplayedViolation, run: AdapterReplay, alone: AdapterSetup, hidden: frozenset[str]
) -> ReplayedViolation:
    """Return the last breach in ``run`` of the rule or promise that ``first`` breaks. The setup
    ``alone`` checks no other rule."""
    if first.is_broken_rule:
        *_, last = rule_violations(run.initial, monitored_steps(run), alone.checker(hidden))
        return ReplayedViolation(cut_after(run, last), last)
    return [
        first,
        *(finding for finding in promise_findings(run, alone) if finding.label == first.label),
    ][-1]


def _ends_in(replay: AdapterReplay, run: Run[AdapterMessage]) -> bool:
    """Whether all moves of ``run`` were taken, with the same result. Fingerprints may differ."""
    states = cast("Sequence[ObservedState]", run.states)
    return len(replay.moments) == len(run.moves) and all(
        replace(one, fingerprint="") == replace(other, fingerprint="")
        for one, other in zip(replay.last, states, strict=True)
    )
