"""Cores with a change, and the runs in which they differ from their base."""

from dataclasses import replace
from types import SimpleNamespace as Fake

from model_check.simulator.against.comparison import BaseComparison
from model_check.simulator.against.replay import Occurrence, listing_run, violations_by
from model_check.simulator.run import delivery_of
from raft_ref import ClientRequest, Send
from tests.support.observed_steps import append
from tests.support.run_scripts import Delivery
from tests.support.simulated_servers import core


def build(*edits, features=(), **setup):
    """Return servers of the core. Each edit gets the result of a step, and may return another."""
    servers = core(features, required=True, **setup)
    step = servers._step

    def edited(*arguments):
        stepped = step(*arguments)
        for edit in edits:
            stepped = edit(stepped, stepped.step) or stepped
        return stepped

    servers._step = edited
    return servers


def sending(stepped, *messages):
    others = (output for output in stepped.step.outputs if not isinstance(output, Send))
    step = replace(stepped.step, outputs=(*others, *map(Send, messages)))
    return stepped._replace(step=step, messages=messages)


def lazy(stepped, step):
    """Entries wait for the next heartbeat."""
    return isinstance(step.event, ClientRequest) and sending(stepped)


def failing(when, words="panic"):
    return lambda stepped, step: when(step) and stepped._replace(failure=f"Totality: {words}")


def lying(when, to=2):
    lie = replace(append(commit=9, source=1), destination=to)
    return lambda stepped, step: when(step) and sending(stepped, lie)


def commits(step):
    return step.after.commit_index > step.before.commit_index


def gets(kind):
    return lambda step: isinstance(getattr(step.event, "message", step.event), kind)


def taken(servers, script, only=None):
    """Return the run of a script, and its violations."""
    run, last_sent, found = listing_run(servers, only), {}, []
    for step in script:
        move = delivery_of(last_sent[step]) if isinstance(step, Delivery) else step
        found += violations_by(run, [move])
        last_sent |= {Delivery(*message.link): message for message in run.sent}
    return run, found


def occurrence_in(servers, script, only=None):
    run, found = taken(servers, script, only)
    return Occurrence(servers, run.moves, found[-1])


def compared(base, changed, known=()):
    def build_of(servers):
        return Fake(like=lambda _: servers, is_open=lambda _: True)

    comparison = BaseComparison(build_of(base), build_of(changed), known)
    changed.checks = replace(changed.checks, base=comparison.of_new_run)
    return comparison


def evidence_between(script, base, changed):
    run, found = taken(changed, script)
    comparison = compared(base, changed)
    judge = comparison.of_new_run()
    judge.is_thorough = True
    judge.follow(run)
    judge.shows(found[-1])
    return [evidence for _, evidence in comparison.old]
