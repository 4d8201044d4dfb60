"""The rows that say how much a check of a user's own Raft has covered, and what would add more.

That Raft runs unchanged in a simulated cluster. Three *judges* check each run: by the clients'
answers, by the servers' states, and by the messages. Each applies only if the user's *adapter*, the
glue code, shows what it needs. So a pass must say which have applied, and which faults no run had.
`model_check.world.judges.scope.CheckScope` has the counts.
"""

from collections.abc import Iterator, Mapping

from model_check.conform.answer.left_out import disk_phrases
from model_check.conform.threads import ThreadedOutcome, ThreadedWork
from model_check.explain.allowed import ALLOWED
from model_check.findings.conditions import BARE_POSIX
from model_check.findings.controls import describe_noticed
from model_check.output.answer import Row
from model_check.output.rows import count
from model_check.raft.disk_faults import DISK_FAULTS
from model_check.support.advice import Advice
from model_check.world.judges.notes import LeftOut
from model_check.world.judges.scope import FIGURE_3, CheckScope
from model_check.world.judges.story import time_text
from model_check.world.search import ThreadedResult

_SOURCES_OF_DIFFERENCE = (
    "Look for the use of a pointer's address, a process id, a path, or a file that outlasts a run"
)
_SYNC_SQLITE = (
    "a power loss can undo a commit of SQLite, even with its default settings: set PRAGMA "
    "synchronous = EXTRA, or journal_mode = WAL with synchronous = FULL"
)
_REORDERED = "reordered_writes", "reordered_completions"
"""The disk faults that need no moment of their own. The kit always has the second."""


def judges_of(scope: CheckScope) -> dict[str, list[str]]:
    """Return the judges that have applied to any run, each with its checks."""
    checks = {
        "clients": ["reads", "acknowledged writes"],
        "states": [*sorted(FIGURE_3), "applied entries", "applied index", "state machines"],
        "messages": ["messages"],
    }
    applied = {judge: [it for it in own if scope.checks[it]] for judge, own in checks.items()}
    return {judge: own for judge, own in applied.items() if own}


def checks_left_out(work: ThreadedWork) -> Iterator[LeftOut]:
    """Yield the checks that have not applied, or only in part."""
    result = work.result
    harness = result.search.harness
    if result.scope:
        yield from result.scope.checks_left_out
    if _is_full(work) and harness.may_snapshot and not result.reached.get("runs with snapshots"):
        how = harness.worded(Advice("report-restores"))
        yield LeftOut(what="snapshots", why="no run shows one", how=how)
    if harness.doubted:
        why = "they seem to be broken even without faults"
        yield LeftOut(what=f"{count(len(harness.doubted), 'rule')} on messages", why=why)
    if harness.weakened:
        why = "messages do not show the conditions of the profile's deviations"
        yield LeftOut(what=", ".join(sorted(harness.weakened)), why=why)


def faults_left_out(work: ThreadedWork) -> Iterator[LeftOut]:
    """Yield the faults, commands and situations that no run has reached. Without a whole search,
    those are only the ones that have a reason."""
    result = work.result
    scope = result.scope
    if scope is None:
        return
    worded = result.search.harness.worded
    yield from (it for it in scope.unreached if _is_full(work) or it.why)
    missing = [it for it in DISK_FAULTS if it not in {*scope.disk_faults, _REORDERED[1]}]
    if missing:
        phrases = disk_phrases(missing if scope.disk_faults else DISK_FAULTS)
        yield LeftOut(what=", ".join(phrases), how=worded(Advice("see-disk-faults")))
    unseen = [
        name
        for name in DISK_FAULTS
        if name in scope.disk_faults.difference(_REORDERED)
        and not result.reached.get(f"runs with {name[:-1].replace('_', ' ')}")
    ]
    if unseen and _is_full(work):
        how = worded(Advice("store-in-files"))
        yield LeftOut(what=", ".join(disk_phrases(unseen)), why="no run shows one", how=how)


def _is_full(work: ThreadedWork) -> bool:
    """Return whether a whole search has run with faults, and the cluster has worked."""
    result = work.result
    has_worked = result.scope and result.reached.get("committed entries")
    return bool(has_worked) and not (result.search.is_calm or work.is_one_seed)


def scope_caveats(outcome: ThreadedOutcome) -> Iterator[Row]:
    """Yield the judges that have applied, what was left out, and whether runs repeat."""
    work = outcome.work
    scope = work.result.scope
    if scope is None:
        return
    is_pass_like = _has_no_failing_cause(outcome)
    if is_pass_like:
        yield from (("checks", _describe_judge(*it)) for it in judges_of(scope).items())
        yield "controls", describe_noticed(work.result.controls)
        yield from _scene_rows(work.result)
        if scope.limits:
            yield "varied", _describe_limits(scope.limits)
    elif work.wire_doubt:
        yield "hint", f"the messages were not judged in full, since {work.wire_doubt}"
    yield from warning_rows(outcome)
    if is_pass_like and not (work.replay or work.result.search.is_calm):
        yield from (("left out", _describe_left_out(it)) for it in faults_left_out(work))
    if any(BARE_POSIX in cause.worst.finding.signature.needs for cause in outcome.causes):
        advice = work.result.search.harness.worded(Advice("see-bare-posix"))
        lost = "bare POSIX: a synced file has lost its name"
        yield "assumes", f"{lost}, which ext4 and XFS keep; {advice}"
    worlds = (cause.worst.run.world for cause in outcome.causes)
    if any(loss.sqlite for world in worlds if world for loss in world.losses):
        yield "hint", _SYNC_SQLITE
    if scope.deviations:
        behaviours = "; ".join(sorted({ALLOWED[name] for name in scope.deviations}))
        yield "allowed", f"as harmless, but not by --profile strict: {behaviours}"
    if scope.repeated and not (scope.differences or outcome.causes):
        yield "repeats", f"{count(scope.repeated, 'run')} made twice, with the same result"


def _scene_rows(result: ThreadedResult) -> Iterator[Row]:
    """Yield the goals that the runs have reached and missed, and how large they were."""
    scenes = result.scenes
    if not (scenes and result.scope):
        return
    missed = [f"{scene.goal} ({why})" for scene, why in result.missed_scenes.items()]
    yield "scenes", f"{len(scenes) - len(missed)} of {len(scenes)} have reached their goals"
    yield "not reached", "; ".join(missed)
    sizes = result.scope.sizes
    parts = [
        f"{count(sizes.writes, 'write')} in a run",
        f"{sizes.missed:,} during an outage",
        f"{sizes.backlog:,} waiting at once",
        f"a command of {count(sizes.command_bytes, 'byte')}",
    ]
    advice = "" if result.scope.limits else result.search.harness.worded(Advice("use-limit"))
    yield "largest", ", ".join(parts) + f" (for higher limits, {advice})" * bool(advice)


def warning_rows(outcome: ThreadedOutcome) -> Iterator[Row]:
    """Yield the rows that ask for a better adapter: checks that have not applied, warnings of the
    judges, and runs that do not repeat."""
    scope = outcome.work.result.scope
    if scope is None:
        return
    if _has_no_failing_cause(outcome):
        if not outcome.work.replay:
            unjudged = checks_left_out(outcome.work)
            yield from (("not judged", _describe_left_out(it)) for it in unjudged)
        for text, runs in scope.warnings.values():
            yield "warning", f"in {count(runs, 'run')}, {text}"
    if scope.differences:
        first = scope.differences[0]
        share = f"{len(scope.differences)} of {scope.repeated} runs that were made twice differ"
        where = f"seed {first.seed} at {time_text(first.time)}, in {first.first} against"
        effect = "Each run was still judged as it happened, but a replay may show another run"
        yield "warning", f"{share}: {where} {first.second}. {_SOURCES_OF_DIFFERENCE}. {effect}"


def _has_no_failing_cause(outcome: ThreadedOutcome) -> bool:
    """Return whether it matters how much the check has covered."""
    return not outcome.causes or outcome.status == "passed"


def _describe_judge(judge: str, checks: list[str]) -> str:
    if FIGURE_3.issubset(checks):
        checks = ["Figure 3", *(check for check in checks if check not in FIGURE_3)]
    return judge if checks == [judge] else f"{judge} ({', '.join(checks)})"


def _describe_limits(limits: Mapping[str, tuple[int, int]]) -> str:
    """Return the limits whose values differ between runs.

    >>> _describe_limits({"page bytes": (64, 16384), "batch": (1, 8)})
    'batch from 1 to 8; page bytes from 64 to 16,384'
    """
    ranges = sorted(limits.items())
    return "; ".join(f"{name} from {least:,} to {usual:,}" for name, (least, usual) in ranges)


def _describe_left_out(left_out: LeftOut) -> str:
    """Return ``left_out`` with its reason and its remedy."""
    remarks = "; ".join(filter(None, (left_out.why, left_out.how)))
    return f"{left_out.what} ({remarks})" if remarks else left_out.what


def replay_caveats(outcome: ThreadedOutcome) -> Iterator[Row]:
    """Yield how a replay compares with its saved run."""
    replay = outcome.work.replay
    if replay is None:
        return
    saved = replay.saved.finding
    if replay.saved.has_finding and not replay.is_shown:
        yield "saved for", f"{saved.violates}: {saved.summary}"
    if outcome.causes and replay.same_until is not None:
        text = f"the Raft acts differently after {time_text(replay.same_until)}"
        if outcome.work.result.runs > 1:
            text += "; this run has its faults, with another timing"
        yield "note", text
    yield "output", f"{replay.output} (--verbose prints it)"
