"""Finds the places in a core's source at which to look for a failed goal of its proof.

`model_check.locating` does the work. This module gives it a run of one server: the real run that
breaks a rule, or else the single step for which a solver says that a goal fails.
"""

from collections.abc import Sequence
from functools import partial

from model_check.findings.location import CauseLocation
from model_check.kernel.actions import Occur
from model_check.kernel.counterexample import Moment, Replay
from model_check.kernel.monitor import TOTALITY, Violation
from model_check.locating.core_evidence import StepCall, location_of_steps
from model_check.proof.core.models import StepInputs
from model_check.proof.core.replay import MonitoredServerRun, RuleBreach
from model_check.proof.core.subject import ProofSubject
from model_check.raft.bounds import Bounds
from model_check.raft.check import RaftReplay
from model_check.raft.setup import StepSetup
from model_check.raft.system import StepFunction
from model_check.simulator.core import bounds_with
from raft_ref import Config
from raft_ref.disk import ServerEvent
from raft_ref.features import features_of


def location_of_breach(subject: ProofSubject, breach: RuleBreach) -> CauseLocation:
    """Return the places for a run that breaks a rule, or raises an exception."""
    if subject.named_core.is_catalogued:
        return CauseLocation(cause=1)
    servers = [MonitoredServerRun.start(subject, breach.config, breach.members, breach.disk)]
    for event in breach.events[:-1]:
        servers.append(servers[-1].after(event))
    violation = Violation(breach.rule or TOTALITY, breach.failure)
    with subject.in_force() as step:
        steps = zip(servers, breach.events, strict=True)
        calls = [partial(server.taken, event, step) for server, event in steps]
        return _location(step, breach.config, breach.events, calls, violation)


def location_of_goal(subject: ProofSubject, name: str, example: StepInputs) -> CauseLocation:
    """Return the places in the step on ``example``, for which the goal ``name`` fails."""
    if subject.named_core.is_catalogued:
        return CauseLocation(cause=1)
    with subject.in_force() as step:
        calls = [partial(step, *example)]
        return _location(step, example.config, [example.event], calls, Violation(name, name))


def _location(
    step: StepFunction,
    config: Config,
    events: Sequence[ServerEvent],
    calls: Sequence[StepCall],
    violation: Violation,
) -> CauseLocation:
    server = config.id
    run: RaftReplay = Replay(
        (), tuple(Moment(Occur(server, it), server, None, None) for it in events), violation, None
    )
    bounds = bounds_with(Bounds(), frozenset(features_of(config)))
    return location_of_steps(StepSetup(bounds=bounds, step=step), run, calls)
