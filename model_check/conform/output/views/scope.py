"""The rows that say how much a check of a user's own Raft has covered, and what would add more."""

from __future__ import annotations

from collections.abc import Iterator

from model_check.conform.threads import ThreadedOutcome
from model_check.explain.allowed import ALLOWED
from model_check.findings.advice import Advice
from model_check.findings.conditions import BARE_POSIX
from model_check.findings.controls import describe_noticed
from model_check.output.rows import count
from model_check.present.text.answer import Caveat
from model_check.present.text.left_out import disk_phrases
from model_check.raft.disk_faults import DISK_FAULTS
from model_check.recorded.threaded.world.notes import LeftOut
from model_check.recorded.threaded.world.scope import FIGURE_3, CheckScope
from model_check.recorded.threaded.world.story import time_text

_SOURCES_OF_DIFFERENCE = (
    "Look for the use of a pointer's address, a process id, a path, or a file that outlasts a run"
)
_REORDERED = "reordered_writes", "reordered_completions"
"""The disk faults that need no moment of their own. The kit always has the second."""


def judges_of(scope: CheckScope) -> dict[str, list[str]]:
    """Return the judges that have applied to any run, each with its checks."""
    checks = {
        "clients": ["reads", "acknowledged writes"],
        "states": [*sorted(FIGURE_3), "applied entries", "state machines"],
        "messages": ["messages"],
    }
    applied = {judge: [it for it in own if scope.checks[it]] for judge, own in checks.items()}
    return {judge: own for judge, own in applied.items() if own}


def checks_left_out(outcome: ThreadedOutcome) -> Iterator[LeftOut]:
    """Yield the checks that have not applied, or only in part."""
    harness = outcome.result.search.harness
    if scope := outcome.result.scope:
        yield from scope.checks_left_out
    is_full = _is_full(outcome)
    if is_full and harness.may_snapshot and not outcome.result.reached.get("runs with snapshots"):
        how = harness.worded(Advice("report-restores"))
        yield LeftOut(what="snapshots", why="no run shows one", how=how)
    if harness.doubted:
        why = "they seem to be broken even without faults"
        yield LeftOut(what=f"{count(len(harness.doubted), 'rule')} on messages", why=why)
    if harness.weakened:
        why = "messages do not show the conditions of the profile's deviations"
        yield LeftOut(what=", ".join(sorted(harness.weakened)), why=why)


def faults_left_out(outcome: ThreadedOutcome) -> Iterator[LeftOut]:
    """Yield the faults, commands and situations that no run has reached. Without a whole search,
    those are only the ones that have a reason."""
    if (scope := outcome.result.scope) is None:
        return
    worded = outcome.result.search.harness.worded
    yield from (it for it in scope.unreached if _is_full(outcome) or it.why)
    if missing := [it for it in DISK_FAULTS if it not in {*scope.disk_faults, _REORDERED[1]}]:
        phrases = disk_phrases(missing if scope.disk_faults else DISK_FAULTS)
        yield LeftOut(what=", ".join(phrases), how=worded(Advice("see-disk-faults")))
    unseen = [
        name
        for name in DISK_FAULTS
        if name in scope.disk_faults.difference(_REORDERED)
        and not outcome.result.reached.get(f"runs with {name[:-1].replace('_', ' ')}")
    ]
    if unseen and _is_full(outcome):
        how = worded(Advice("store-in-files"))
        yield LeftOut(what=", ".join(disk_phrases(unseen)), why="no run shows one", how=how)


def _is_full(outcome: ThreadedOutcome) -> bool:
    """Return whether a whole search has run with faults, and the cluster has worked."""
    result = outcome.result
    has_worked = result.scope and result.reached.get("committed entries")
    return bool(has_worked) and not (result.search.is_calm or outcome.is_one_seed)


def scope_caveats(outcome: ThreadedOutcome) -> Iterator[Caveat]:
    """Yield the judges that have applied, what was left out, and whether runs repeat."""
    if (scope := outcome.result.scope) is None:
        return
    if not outcome.causes or outcome.status == "passed":
        yield from _extent(outcome, scope)
    elif outcome.wire_doubt:
        yield "hint", f"the messages were not judged in full, since {outcome.wire_doubt}"
    yield from _assumptions(outcome)
    if scope.deviations:
        behaviours = "; ".join(sorted({ALLOWED[name] for name in scope.deviations}))
        yield "allowed", f"as harmless, but not by --profile strict: {behaviours}", behaviours
    if scope.repeated and not (scope.differences or outcome.causes):
        yield "repeats", f"{count(scope.repeated, 'run')} made twice, with the same result"
    if scope.differences:
        first = scope.differences[0]
        brief = f"{len(scope.differences)} of {scope.repeated} runs that were made twice differ"
        effect = "Each run was still judged as it happened, but a replay may show another run"
        yield (
            "warning",
            f"{brief}: seed {first.seed} at {time_text(first.time)}, in {first.first} against "
            f"{first.second}. {_SOURCES_OF_DIFFERENCE}. {effect}",
            f"{brief}, from {time_text(first.time)} on. {effect}",
            f"{brief}, so a replay may show another run",
        )


def _extent(outcome: ThreadedOutcome, scope: CheckScope) -> Iterator[Caveat]:
    """Yield the rows that say how much a check without a failing cause has shown."""
    for judge, checks in judges_of(scope).items():
        own = checks
        if FIGURE_3.issubset(checks):
            own = ["Figure 3", *(check for check in checks if check not in FIGURE_3)]
        yield "judges", judge if own == [judge] else f"{judge} ({', '.join(own)})", judge
    if noticed := [it.control.damage for it in outcome.result.controls if it.noticed]:
        yield "controls", describe_noticed(outcome.result.controls), ", ".join(noticed)
    if not outcome.replay:
        yield from (("not judged", *_wordings(it)) for it in checks_left_out(outcome))
        yield from (("left out", *_wordings(it), it.what) for it in faults_left_out(outcome))
    warnings = scope.warnings.values()
    yield from (("warning", f"in {count(runs, 'run')}, {text}") for text, runs in warnings)


def _assumptions(outcome: ThreadedOutcome) -> Iterator[Caveat]:
    """Yield a row if the run of a cause has a loss that common file systems do not have."""
    if any(BARE_POSIX in cause.worst.finding.signature.needs for cause in outcome.causes):
        lost = "bare POSIX: a synced file has lost its name"
        advice = outcome.result.search.harness.worded(Advice("see-bare-posix"))
        yield "assumes", f"{lost}, which ext4 and XFS keep; {advice}", lost


def _wordings(left_out: LeftOut) -> tuple[str, ...]:
    """Return ``left_out`` with its reason and its remedy, and then with one of them."""
    what, why, how = left_out.what, left_out.why, left_out.how
    whole = "; ".join(filter(None, (why, how)))
    return tuple(f"{what} ({it})" if it else what for it in (whole, how or why))


def replay_caveats(outcome: ThreadedOutcome) -> Iterator[Caveat]:
    """Yield how a replay compares with its saved run."""
    if (replay := outcome.replay) is None:
        return
    saved = replay.saved.finding
    if not replay.is_shown:
        yield "saved for", f"{saved.violates}: {saved.summary}"
    if outcome.causes and replay.same_until is not None:
        timing = "; this run has its faults, with another timing" * (outcome.result.runs > 1)
        yield "note", f"the Raft acts differently after {time_text(replay.same_until)}{timing}"
    yield "output", f"{replay.output} (--verbose prints it)"
