"""Verdicts on the wires of random runs, and of the runs of known bugs."""

import re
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
from model_check.support.garbage import without_garbage_collection
from model_check.wire.format import WireRecord
from model_check.wire.verdict import check_wire
from spec.most_general.scope import Scope
from tests.support.wire_dialects import DIALECTS, PAPER
from tests.support.wire_edits import begun_at, with_noise
from tests.support.wire_one_way import ETCD, ONE_WAY_DIALECTS, OneWayRun
from tests.support.wire_runs import GeneralRun, Run
from tests.support.wire_steps import QuickChangesNode, RememberedNode

BATCH = 1000
CONTROLS = tuple(name for name, each in MUTANTS.items() if each.kind != "bug")
BUGS = tuple(name for name, each in MUTANTS.items() if each.kind == "bug")
CHANGE_THEIR_VOTE = "candidate-clears-its-vote", "leader-recorded-as-vote"


def judged(records, corrections=None):
    return check_wire(enumerate(msgspec.convert(records, list[WireRecord]), 1), corrections)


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
    scope = Scope(max_term=3, max_log=2, values=1, snapshots=snapshots)
    return RememberedNode(MostGeneralNode(scope))


def random_bounds(random):
    def coin():
        return random.random() < 0.4

    servers, members = random.choice([2, 3, 3, 3, 4, 5]), {}
    if coin():
        members = {
            "membership": random.choice(["single", "joint", "both"]),
            "effective": random.choice(["append", "apply"]),
            "voters": random.randint(1, servers),
            "learners": coin(),
        }
    return Bounds(
        servers=servers,
        max_term=30,
        max_log=40,
        max_entries=random.choice([1, 3]),
        conflict_hints=coin(),
        window=3 if coin() else None,
        noop=coin() or bool(members),
        pre_vote=coin(),
        transfer=coin(),
        snapshots=coin(),
        restarts=True,
        disk="async" if random.random() < 0.3 and not members else "sync",
        max_writes=3,
        **members,
    )


def runs_of(subject, seed):
    """A function that starts a kind of run of ``core``, ``general``, ``general-free`` or a control.
    The seed chooses the features. Its runs share the steps that have been computed."""
    random = Random(f"{subject} {seed}")  # noqa: S311 - no secret
    if subject.startswith("general"):
        node = general_node(random.random() < 0.3)
        return lambda _: GeneralRun(node, asks_freely=subject == "general-free")
    if subject == "core":
        bounds, mutant = random_bounds(random), None
    else:
        bounds = replace(widened(MUTANTS[subject].bounds), restarts=True)
        mutant = subject
    is_changing_core = mutant is None and bounds.membership != "none"
    node = RememberedNode(QuickChangesNode(bounds) if is_changing_core else node_of(bounds, mutant))
    return lambda kind: kind(node, bounds)


def records_of(subject, seed, steps=150, start=None):
    """A random run of a correct subject, in a random dialect, with threads. Some wires have noise,
    begin late, or end early."""
    random = Random(f"run of {subject} {seed}")  # noqa: S311 - no secret
    is_one_way = random.random() < 0.3 and subject == "core"
    dialect = random.choice(ONE_WAY_DIALECTS if is_one_way else DIALECTS)
    run = (start or runs_of(subject, seed))(OneWayRun if is_one_way else Run).walk(steps, random)
    if run.bounds and run.bounds.voters == 1 and not is_one_way:
        dialect = PAPER  # no RequestVote shows where its indexes begin
    records = run.wire(dialect, random, random.choice([0, 2, 10, 40]))
    if random.random() < 0.2:
        records = with_noise(records, random)
    if random.random() < 0.2:
        records = records[: random.randint(len(records) // 2, len(records))]
    if random.random() < 0.3 and (is_one_way or dialect is PAPER) and "bootstrap" not in records[0]:
        records = late_wire(run, records, random)
    return records


def late_wire(run, records, random):
    """From any line on, but before the members change: its recorder would have to know them."""
    changes = [n for n, each in enumerate(records) if run.bounds and "embers" in str(each)]
    start = random.randrange(min(changes, default=len(records)) + 1)
    sends_late = random.random() < 0.5
    # A wire that begins with a young candidate looks new, unless it says otherwise.
    first = next(
        (it for it in begun_at(records, start, sends_late=sends_late) if _is_request(it)), None
    )
    says_running = first is None or "Vote" in first["method"] or random.random() < 0.5
    return begun_at(records, start, says_running=says_running, sends_late=sends_late)


def _is_request(record):
    return re.search("(?<!Pre)Vote$|App(end(Entries)?)?$|Snap", record.get("method", ""))


def verdict_on(subject, seed, steps=150, start=None):
    return judged(records_of(subject, seed, steps, start))


def false_positives(subject, verdict):
    """The findings, but for those that rest on a RequestVote which breaks an assumption of the
    format. Only three subjects send such a one."""

    def is_assumed(finding):
        remarks = " ".join(each.remark for each in finding.messages)
        if subject == "general-free":
            return re.search(r"votes for itself|begins term \d+ again|for votes with", remarks)
        return subject in CHANGE_THEIR_VOTE and "votes for itself" in remarks

    return [each for each in verdict.findings if not is_assumed(each)]


def wire_of(bug, *, is_one_way=False, attempts=10, steps=60):
    """The first wire with a finding, of the stored run of a bug continued at random; None if there
    is none."""
    bounds = widened(MUTANTS[bug].bounds)
    kind, dialect = (OneWayRun, ETCD) if is_one_way else (Run, PAPER)
    for seed in range(attempts):
        random = Random(seed)  # noqa: S311 - no secret
        run = kind(node_of(bounds, bug), bounds).follow(kept_actions(bug), random)
        if judged(records := run.walk(steps, random).wire(dialect)).findings:
            return records
    return None


def verdicts_with_noise(records, seeds):
    noisy = (with_noise(records, Random(seed)) for seed in range(seeds))  # noqa: S311 - no secret
    return {judged(each).verdict for each in noisy}


def subject_of(batch):
    """Half of the batches are the core's, and one in 25 is of the most general server."""
    if batch % 50 in (1, 27):
        return "general" if batch % 50 == 1 else "general-free"
    return CONTROLS[batch // 2 % len(CONTROLS)] if batch % 2 else "core"


def accused_in(batch, runs=BATCH):
    """The runs of one subject with one set of features that are accused, each with its first
    finding; and all that the runs reached. Each run begins with a new cluster, has its own seed,
    and is projected once."""
    subject, accused, reached = subject_of(batch), [], Counter()
    start = runs_of(subject, batch)
    with without_garbage_collection():
        for seed in range(batch * BATCH, batch * BATCH + runs):
            is_long = seed % 5 == 0 or subject.startswith("general")
            verdict = verdict_on(subject, seed, 200 if is_long else 50, start)
            found = false_positives(subject, verdict)[:1]
            accused += [(subject, seed, each.summary) for each in found]
            reached.update(verdict.reached)
            reached[verdict.verdict] += bool(verdict.reached["leaders"])
            reached["runs that commit"] += bool(verdict.reached["committed entries"])
    return accused, reached
