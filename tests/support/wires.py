"""Verdicts on the wires of random runs, and of the runs of known bugs."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from functools import cache
from random import Random

import msgspec

from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.most_general import MostGeneralNode
from model_check.raft.mutants import MUTANTS
from model_check.raft.runs.stored import kept_actions
from model_check.wiretap.format import WireRecord
from model_check.wiretap.judge import judge_wire
from spec.most_general.scope import Scope
from tests.support.wire_dialects import DIALECTS
from tests.support.wire_runs import GeneralRun, Run

CONTROLS = tuple(name for name, each in MUTANTS.items() if each.kind != "bug")
BUGS = tuple(name for name, each in MUTANTS.items() if each.kind == "bug")


def judged(records, corrections=None):
    return judge_wire(enumerate(msgspec.convert(records, list[WireRecord]), 1), corrections)


def widened(bounds):
    limits = ("election_timeouts", "heartbeats", "client_requests", "restarts", "compactions")
    free = {f"max_{name}": None for name in limits}
    return replace(
        bounds,
        max_term=30,
        max_log=40,
        values=2,
        heartbeats=True,
        only_timeout=(),
        script=(),
        **free,
    )


@cache
def node_of(bounds, mutant=None):
    return Setup(bounds=bounds, mutant=mutant).system().node


@cache
def general_node(snapshots):
    return MostGeneralNode(Scope(max_term=3, max_log=2, values=1, snapshots=snapshots))


def random_bounds(random):
    def coin():
        return random.random() < 0.4

    return Bounds(
        servers=random.choice([2, 3, 3, 3, 4, 5]),
        max_term=30,
        max_log=40,
        max_entries=random.choice([1, 3]),
        conflict_hints=coin(),
        window=3 if coin() else None,
        noop=coin(),
        pre_vote=coin(),
        transfer=coin(),
        snapshots=coin(),
        restarts=True,
        disk="async" if random.random() < 0.2 else "sync",
        max_writes=3,
    )


def correct_run(subject, random, steps):
    """A random run of ``core``, ``general``, or a control."""
    if subject == "general":
        return GeneralRun(general_node(random.random() < 0.3)).walk(steps, random)
    if subject == "core":
        bounds, mutant = random_bounds(random), None
    else:
        bounds, mutant = (
            replace(widened(MUTANTS[subject].bounds), restarts=True, voters=None),
            subject,
        )
    return Run(node_of(bounds, mutant), is_async=bounds.disk == "async").walk(steps, random)


def verdict_on(subject, seed, steps=150):
    """The verdict on a random run of a correct subject, in a random dialect, with threads."""
    random = Random(f"{subject} {seed}")  # noqa: S311 - no secret
    run = correct_run(subject, random, steps)
    return judged(run.wire(random.choice(DIALECTS), random, random.choice([0, 2, 10, 40])))


def accusations(subject, verdict):
    """The findings, but for the second vote of the one control that really casts it."""
    twice = (
        subject != "core"
        and subject != "general"
        and "VoteOncePerTerm" in MUTANTS[subject].expected
    )
    allowed = ("VOTE-ONCE", "RESTART-VOTE") if twice else ()
    return [each for each in verdict.findings if each.rule not in allowed]


def finding_of(bug, attempts=10, steps=60):
    """The first finding in the stored run of a bug, continued at random; None if there is none.

    Bugs that need changes of the members are not tried.
    """
    bounds = MUTANTS[bug].bounds
    if bounds.membership != "none":
        return None
    for seed in range(attempts):
        random = Random(seed)  # noqa: S311 - no secret
        run = Run(node_of(widened(bounds), bug), is_async=bounds.disk == "async")
        if findings := judged(
            run.follow(kept_actions(bug), random).walk(steps, random).wire()
        ).findings:
            return findings[0]
    return None


def subject_of(seed):
    """Half of the runs are the core's, one in fifty is of the most general server."""
    if seed % 50 == 1:
        return "general"
    return CONTROLS[seed // 2 % len(CONTROLS)] if seed % 2 else "core"


def accused_among(seeds):
    """The runs that are accused, each with its first finding; and all that the runs reached."""
    accused, reached = [], Counter()
    for seed in seeds:
        subject = subject_of(seed)
        verdict = verdict_on(subject, seed, steps=240 if seed % 7 == 0 else 50)
        accused += [(subject, seed, each.summary) for each in accusations(subject, verdict)[:1]]
        reached.update(verdict.reached)
    return accused, reached
