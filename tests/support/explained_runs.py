"""Plays a script on faulty servers, and finds the breach on which its end is blamed."""

from dataclasses import replace
from typing import NamedTuple

from model_check.explain.causes import ExplainedRun
from model_check.kernel.counterexample import Moment, Replay
from model_check.kernel.monitor import Violation
from model_check.kernel.node import Outcome
from model_check.raft.monitored import core_steps
from model_check.simulator.consequences.dependence import blamed_breaches
from model_check.simulator.healing.phase import heal
from model_check.simulator.run import Run
from spec.monitor.run import rule_violations
from tests.support.run_scripts import play

STALL = "Progress"


class Place(NamedTuple):
    """A broken rule, and the number of the step that breaks it, counted from 1."""

    rule: str
    step: int


def place(breach):
    return breach and Place(breach.rule.id, breach.action)


def explained(servers, script, violates=STALL, consequence=None):
    """Explain the run of ``script``. A stall shows only in the fault-free phase that follows it."""
    run = Run(servers, violates)
    play(run, script)
    if violates == STALL:
        run = heal(run).run
    assert run.violated == violates

    steps, moments = _repeated(servers, run.moves)
    replay = Replay(servers.initial, moments, run.stall or Violation(violates, ""), None)
    rules_in_other_runs = consequence and consequence.rules
    blamed = blamed_breaches(replay, steps, servers.checks.checker, rules_in_other_runs)
    return ExplainedRun(replay, blamed, consequence)


def _repeated(servers, moves):
    """Take the moves again, and return their steps and moments."""
    run, steps, moments = Run(servers, STALL), [], []
    for move in moves:
        before = run.states[move.node - 1]
        step = run.take(move)
        messages = tuple(each.message for each in run.sent)
        outcome = step and Outcome(step.after, step.outputs, messages)
        steps.append(step)
        moments.append(Moment(move.action, move.node, before, outcome))
    return steps, tuple(moments)


def breaches_in(explained_run, servers):
    replay = explained_run.run
    return rule_violations(replay.initial, core_steps(replay.moments), servers.checks.checker)


# --- changes of the result of a step -------------------------------------------------------------


def ending_in(stepped, **fields):
    return stepped._replace(step=replace(stepped.step, after=replace(stepped.step.after, **fields)))


def with_persistent(stepped, **fields):
    return ending_in(stepped, persistent=replace(stepped.step.after.persistent, **fields))


def ignored(stepped):
    step = replace(stepped.step, after=stepped.step.before, outputs=())
    return stepped._replace(step=step, messages=())
