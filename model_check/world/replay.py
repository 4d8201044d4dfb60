"""Repeats a saved run, and tells whether it is still the same run.

This is ``raft-ref conform replay`` for a Raft in the *world*, the Go program that simulates its
cluster. An edit of the Raft may change all that follows its first effect. That the finding is gone
then proves nothing. So such a replay goes on with the same faults and other timings, and is
inconclusive if none shows the finding.
"""

from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory

from model_check.findings.grouping import numbered
from model_check.output.files.writer import write_new
from model_check.support.deadline import Deadline
from model_check.world.examples.keeping import kept, with_saved_runs
from model_check.world.examples.saved import Replay, SavedRun
from model_check.world.judges.scope import CheckScope
from model_check.world.judges.story import time_text
from model_check.world.runs import HarnessRun, RunManner, run_and_check, varied
from model_check.world.search import ThreadedResult, ThreadedSearch, causes_of
from model_check.world.tally import FindingTally

VARIATIONS = 30
"""The number of runs with other timings, after a replay that no longer fits."""


def replay_saved(saved: SavedRun, search: ThreadedSearch) -> tuple[ThreadedResult, Replay]:
    """Repeat ``saved`` with the harness and the options of ``search``.

    Raises:
        TargetError: if the world cannot run the adapter.
    """
    manner = RunManner(saved.schedule, is_detailed=True)
    scope = CheckScope(kit=search.harness.kit)
    with TemporaryDirectory(prefix="raft-ref-runs-", ignore_cleanup_errors=True) as name:

        def play(variation: int) -> HarnessRun:
            seed = varied(saved.seed, variation)
            return run_and_check(
                search.harness, seed, Path(name), search.unusual, search.options, manner
            )

        shown = first = play(0)
        # None if the replay is the saved run; otherwise the time after which the two differ.
        same_until = saved.same_until(first) if saved.has_finding else None
        variations = 0
        with suppress(KeyboardInterrupt):
            while same_until is not None and not shown.findings and variations < VARIATIONS:
                other = play(variations + 1)
                if saved.is_shown_by(other):
                    shown = other
                variations += 1
        printed = shown.files["harness"].read_bytes()
        output = kept(search.keep, lambda folder: write_new(folder / "output.txt", printed))
        tally = FindingTally((), search.unusual)
        tally.add(shown)
        groups, unrepeated = with_saved_runs(
            tally.groups(), search.harness, Path(name), search.keep, Deadline()
        )
    scope.add(shown.world)
    reasons = [*filter(None, [shown.inconclusive_reason])]
    if same_until is not None and not groups:
        reasons.append(
            f"the saved run no longer fits: the Raft acts differently after {time_text(same_until)}"
            f", before the saved violation; {variations} runs with its faults do not show that"
        )
    elif not groups and saved.finding.check not in {"", *scope.checks}:
        reasons.append(f"the check of {saved.finding.check}, which found it, no longer applies")
    result = ThreadedResult(
        search=replace(search, seed=saved.seed, runs=1 + variations),
        runs=1 + variations,
        planned=1 + variations,
        causes=numbered(causes_of(groups, search)),
        seen=frozenset(),
        reached=shown.reached,
        inconclusive_reasons=reasons,
        unrepeated=frozenset(unrepeated),
        scope=scope,
    )
    return result, Replay(saved, same_until, saved.is_shown_by(shown), output)
