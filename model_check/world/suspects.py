"""Says which steps of a Raft with goroutines, and which effects in them, may have caused a finding.

To locate a bug, its run is repeated with probes, which record the blocks of code that each step
executes. `run_contrast` sets it against other runs, and `answering_blocks` finds the code of a
wrong answer. `weighted_run` gives the steps near the violation the most weight, which breaks ties
among the functions that have some evidence against them.

A *step* is a server's work until it is idle again. The violated rule and the run's story give the
*effects*, such as a sync, that the faulty code probably has, and *words* that its name may contain.
``needs`` are the conditions, such as a restart, that the finding seems to depend on.
"""

from collections import Counter
from collections.abc import Iterator, Sequence, Set
from math import inf, nextafter
from statistics import median

from msgspec import json

from model_check.findings.stall import PROGRESS
from model_check.locating.contrast import PassingRun, RunContrast, Silence
from model_check.locating.ranking import WeightedRun
from model_check.locating.slicing import ProbedStep, Slice, Span, windows
from model_check.locating.topics import Effect, topic_of
from model_check.world.explained_runs import ExplainedRun
from model_check.world.judges.story import StoryEvent
from model_check.world.sources import STALE_READ, RunFinding
from model_check.world.story_effects import Story

_WORDS_OF_CONDITION = {
    **dict.fromkeys(("clock jump", "clock drift"), "lease|clock|time"),
    "dead connection": "conn|dial|call|rpc",
    "large command": "batch|size|limit|chunk",
    "membership change": "member|conf|peer|voter",
    "bad record": "load|recover|replay|decode",
    "restart": "restor|resum|recover|replay",
}
"""The words in the names of the functions that deal with a fault which the finding needs."""
DECAY = 1.0, 0.4, 0.15, 0.05
"""The factors for a server's last steps before an event. A sync or a pause splits a handler."""
ANY_STEP = 0.002
"""The weight of all other steps before the violation."""
STARTING_STEPS = 2
"""The number of steps in which a server loads its state."""
_OF_ANSWERS = 0.9
"""The least share of an answering block's steps that are at the instant of a read's answer."""


def weighted_run(
    finding: RunFinding,
    needs: Set[str],
    steps: Sequence[ProbedStep],
    events: Sequence[StoryEvent],
    checks: Set[str] = frozenset(),
) -> WeightedRun:
    """Return the ``steps`` of a run with these ``events``, weighted for ``finding``. ``checks`` has
    the checks that have applied to the run."""
    topic = topic_of(finding.rule, finding.signature.key)
    words = [topic.words, *(it for need, it in _WORDS_OF_CONDITION.items() if need in needs)]
    # The finding's moments are the events that prove it; the last is the violation itself.
    *earlier, last = (Span(it.server or it.subject, it.time) for it in finding.moments)
    events = [it for it in events if it.time <= finding.time]
    previous = (earlier or [last])[-1]
    story = Story(
        finding=finding,
        server=last.server,
        earlier=previous.until,
        needs=needs,
        events=events,
        checks=checks,
    )
    effects: Sequence[Effect] = [*story.effects()]
    if changes := [it for it in finding.moments if it.what == "changed-log"]:
        effects = topic_of("RESTART-LOG").effects
        last = Span(changes[0].server, changes[0].time)
        events = [it for it in events if it.time <= last.until]
    restarts = (it.time for it in events if (it.what, it.server) == ("restart", last.server))
    restart = max(restarts, default=inf)
    since = min((it.until for it in earlier if it.server == last.server), default=inf)
    weights = [ANY_STEP * (step.t <= finding.time) for step in steps]
    heavy = [
        pair for it in (*earlier, last) for pair in zip(it.numbers_in(steps), DECAY, strict=False)
    ]
    if finding.rule == PROGRESS:
        heavy = []  # its last steps only show what the servers do instead of progress
        words += ["elect|campaign"] * any(it.what == "candidate" for it in finding.moments)
    elif changes or finding.rule.startswith(("RESTART-", "StateMachine")):
        life = Span(last.server, after=nextafter(restart, 0)).numbers_in(steps)
        heavy += ((number, 1) for number in life[-STARTING_STEPS:])
    for number, weight in heavy:
        weights[number] = max(weights[number], weight)
    spectra = [step.blocks for step in steps]
    description = f"{finding.rule} {finding.summary}"
    run = Slice(effects, steps, windows(last, previous, since, restart))
    is_of_step = finding.rule.isupper() or any(story.of_snapshots_and_members())
    return WeightedRun(spectra, weights, description, words, run, is_of_step)


def run_contrast(
    finding: RunFinding,
    own: ExplainedRun,
    neighbours: Sequence[ExplainedRun],
    random_runs: Sequence[ExplainedRun],
) -> RunContrast:
    """Return the contrast between a run with ``finding`` and the other runs. That is the finding's
    ``own`` run, or a neighbour if probes have made the finding disappear from that."""
    failing = [run for run in (own, *neighbours, *random_runs) if run.finding_like(finding)]
    if not failing:
        return RunContrast()
    shown = failing[0].finding_like(finding) or finding
    contrast = RunContrast(
        steps=[step for step in failing[0].steps if step.t <= shown.time],
        failing=[{step.blocks for step in run.steps} for run in failing[1:]],
        passing=[*_passing(neighbours, is_neighbour=True), *_passing(random_runs)],
        servers={it for moment in shown.moments for it in (moment.server, moment.subject) if it},
    )
    if finding.rule != PROGRESS:
        return contrast
    late = (failing[0].faults_end + shown.time) / 2
    ends = [run.steps[-1].t for run in neighbours if run.has_passed and run.steps]
    horizon = median(ends) if ends else late
    return contrast._replace(late=late, horizon=horizon, silences=[*_silences(failing[0])])


def _passing(runs: Sequence[ExplainedRun], *, is_neighbour: bool = False) -> Iterator[PassingRun]:
    for run in (it for it in runs if it.has_passed and it.steps):
        middle = (run.faults_end + run.steps[-1].t) / 2
        settled = {step.blocks for step in run.steps if step.t > middle}
        yield PassingRun({step.blocks for step in run.steps}, settled, is_neighbour)


def _silences(run: ExplainedRun) -> Iterator[Silence]:
    for note in (json.decode(text) for kind, text in run.noted if kind == "silence"):
        yield Silence(note["server"], note["peer"], note["since"])


def answering_blocks(
    finding: RunFinding, own: ExplainedRun, others: Sequence[ExplainedRun]
) -> frozenset[int]:
    """Return the blocks that have answered a wrong read: those that its server executes at that
    instant, and that in all runs seldom run without the answer to a read."""
    shown = own.finding_like(finding)
    if not (shown and shown.rule == STALE_READ):
        return frozenset()
    answering = Counter[int]()
    executed = Counter[int]()
    for run in own, *others:
        histories = (json.decode(text) for kind, text in run.noted if kind == "history")
        times = {it.get("t") for each in histories for it in each if it["operation"] == "get"}
        for step in run.steps:
            executed.update(step.blocks)
            answering.update(step.blocks if step.t in times else ())
    last = (it.blocks for it in own.steps if (it.t, it.server) == (shown.time, shown.server))
    blocks = frozenset[int]().union(*last)
    return frozenset(it for it in blocks if answering[it] >= _OF_ANSWERS * executed[it])
