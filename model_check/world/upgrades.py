"""Plans the runs with a rolling upgrade, and decides whether a finding needs both versions.

With ``--against``, the *base* is the build before the user's change. In such a run, all servers
start on the base, and the *world*, the Go program that simulates the cluster, restarts them one by
one on the new code. The same run without the base's adapter, or by the base's harness, has the same
restarts, but only one version.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from pathlib import Path

from model_check.findings.base import kind_of
from model_check.support.deadline import Deadline, enforced
from model_check.world.against import ThreadedBase
from model_check.world.examples.keeping import played
from model_check.world.harness import UPGRADE, UPGRADE_SEED, Harness
from model_check.world.runs import RunManner, varied
from model_check.world.tally import SimilarViolations

_ONE_IN = 4
"""One in this many runs of a check is an upgrade."""

ENOUGH_RUNS = 4
MOST_TIMINGS = 40
"""The upgrades that must show a finding while neither version does alone, and the timings that are
tried for that. One run could be the chance of a race."""


def with_upgrades(seeds: Iterable[int], others: Iterator[int]) -> Iterator[int]:
    """Yield ``seeds``, with an upgrade added as the second and then as every fourth. In turn, it
    has one of the ``others``, or the previous seed, which may be that of a scene.

    >>> [it - UPGRADE_SEED for it in with_upgrades(range(8), iter([50, 51])) if it > 8]
    [50, 3, 51]
    """
    for number, seed in enumerate(seeds):
        yield seed
        upgrades, rest = divmod(number, _ONE_IN - 1)
        if not rest:
            yield UPGRADE_SEED | (seed if upgrades % 2 else next(others))


def with_versions(
    group: SimilarViolations,
    harness: Harness,
    base: ThreadedBase,
    directory: Path,
    deadline: Deadline,
    on_progress: Callable[[str], None],
) -> SimilarViolations:
    """Return ``group`` with the versions that it needs, if only upgrades have shown it. Each
    version alone gets the schedule of its example, and then its seed with other timings."""
    if not (harness.upgrades(group.run.seed) and group.run.world and UPGRADE in group.needs):
        return group
    hits = group.runs
    schedule = group.run.world.schedule
    wanted = kind_of(group.finding.signature_without(base.unshared))
    words = "only upgrades have shown it, so it may need both versions"
    is_judged = True

    def shows(build: Harness, timing: int) -> bool:
        nonlocal is_judged
        with enforced(deadline), deadline.phase("trying each version alone"):
            varied_run = replace(group.run, seed=varied(group.run.seed, timing))
            # A short schedule seldom fits another timing, but the seed's faults adapt to that.
            run = played(varied_run, build, directory, RunManner(None if timing else schedule))
        run.discard()
        is_judged &= not run.inconclusive_reason
        return any(kind_of(it.signature_without(base.unshared)) == wanted for it in run.findings)

    try:
        for timing in range(MOST_TIMINGS):
            on_progress(f"trying each version alone: {timing} of at most {MOST_TIMINGS} timings")
            new_code_shows = shows(replace(harness, base_adapter=()), timing)
            if new_code_shows:
                return replace(group, versions="it needs no upgrade: the new code alone shows it")
            base_shows = shows(base.harness, timing)
            if base_shows:
                words = f"it may be old: {base.name} alone shows it in a similar run"
                return replace(group, versions=words, is_undecided=True)
            hits += bool(timing) and shows(harness, timing)
            if hits >= ENOUGH_RUNS and is_judged:
                alone = f"with {base.name} alone and with the new code alone"
                words = f"it needs both versions: the same runs do not show it {alone}"
                return replace(group, versions=words, needs_both_versions=True)
    except KeyboardInterrupt as interrupt:  # the finding must not be lost
        deadline.interrupted(interrupt)
    return replace(group, versions=words)
