"""Shortens the example of each group of findings, repeats it once more, and saves its files.

Many runs of the *world*, the Go program that simulates a user's cluster, may show similar
violations. They form a *group*, whose *example* is the one run that the user sees. After the runs,
`model_check.world.search` calls `shorten_examples` and then `with_saved_runs`. The last repetition
adds the servers' output, and shows whether the saved file reproduces the finding.
"""

import re
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import chain, count, repeat
from pathlib import Path
from tempfile import mkdtemp

from model_check.output.files.failures import kept_in, saving
from model_check.output.files.kinds import SAVED_RUN
from model_check.output.files.writer import is_stream, write, write_new
from model_check.support.deadline import Deadline, enforced
from model_check.support.user_cache import new_result_directory
from model_check.world.examples.attempts import repetition_of, shown_by
from model_check.world.examples.merging import split_by_losses
from model_check.world.examples.saved import saved_text
from model_check.world.examples.shorten import with_needed_losses, with_shorter_example
from model_check.world.harness import Harness
from model_check.world.judges.notes import RunSchedule
from model_check.world.runs import HarnessRun, RunManner, run_and_check
from model_check.world.sources import FindingSource
from model_check.world.tally import SimilarViolations

SHORTENING_RUNS = 90, 35, 20, 10
"""The most runs for shortening the example of the first group, the second, and so on."""
_SUFFIXES: dict[FindingSource, str] = {
    "wire": "wire.ndjson",
    "history": "history.ndjson",
    "harness": "output.txt",
}


def played(run: HarnessRun, harness: Harness, directory: Path, manner: RunManner) -> HarnessRun:
    """Return the run with the seed and options of ``run``, in a new folder of ``directory``."""
    own = Path(mkdtemp(dir=directory))
    return run_and_check(harness, run.seed, own, run.unusual, run.options, manner)


def shorten_examples(
    groups: list[SimilarViolations],
    harness: Harness,
    directory: Path,
    deadline: Deadline,
    on_progress: Callable[[str], None],
) -> None:
    """Give the ``groups`` shorter examples, and then split those that hide a second bug."""
    limits = chain(SHORTENING_RUNS, repeat(SHORTENING_RUNS[-1]))
    attempts = count(1)

    def play(run: HarnessRun, schedule: RunSchedule, *, is_detailed: bool = False) -> HarnessRun:
        deadline.check()
        on_progress(f"shortening finding {place + 1} of {len(groups)}: run {next(attempts)}")
        return played(run, harness, directory, RunManner(schedule, is_detailed=is_detailed))

    def shorter(
        group: SimilarViolations, keep: Callable[[SimilarViolations], None] = lambda _: None
    ) -> SimilarViolations:
        attempt = partial(play, group.run)
        detailed = partial(attempt, is_detailed=True)  # so that saving needs no further run
        return with_shorter_example(group, attempt, next(limits), keep, repeat=detailed)

    for place, group in enumerate([*groups]):
        shorter(group, partial(groups.__setitem__, place))
    for place, group in enumerate([*groups]):
        groups[place], *others = split_by_losses(group, play, shorter)
        groups += others


def names_file(keep: Path) -> bool:
    """Return whether the user wants only the first saved run, in the file ``keep``."""
    return keep.suffix == ".json" and not keep.is_dir()


def kept[T](chosen: Path | None, keep: Callable[[Path], T]) -> T:
    """Return the result of ``keep`` for the directory of reported runs: the ``chosen`` one, or a
    new one in the cache, from which the oldest are removed. See `kept_in` for a full disk."""
    if chosen is None:
        with suppress(OSError):
            return keep(new_result_directory("findings"))
    return kept_in(chosen, keep)


def with_copied_files(
    group: SimilarViolations, target: Callable[[FindingSource, Path], Path]
) -> SimilarViolations:
    """Copy each file of the example to its ``target``, and return a group that names the copies."""
    # Every group has a recording, though that of a store or transport alone is empty.
    files = {
        source: write_new(target(source, path), path.read_bytes())
        for source, path in group.run.files.items()
        if source == "wire" or path.stat().st_size
    }
    return replace(group, run=replace(group.run, files=files))


def _saved(
    example: SimilarViolations, number: int, harness: Harness, folder: Path
) -> SimilarViolations:
    """Return the ``example`` with its saved run and its files in ``folder``."""
    name = f"{number:02}-{re.sub(r'[^A-Za-z-]', '', example.finding.rule)}.json"
    saved = write_new(folder / name, saved_text(example, harness).encode())
    copy = with_copied_files(example, lambda source, _: saved.with_suffix(f".{_SUFFIXES[source]}"))
    return replace(copy, saved=saved)


def with_saved_runs(
    groups: Sequence[SimilarViolations],
    harness: Harness,
    directory: Path,
    keep: Path | None,
    deadline: Deadline,
    passed: HarnessRun | None = None,
) -> tuple[list[SimilarViolations], set[int]]:
    """Return the groups with their files in ``keep``, and the seeds of the examples that a replay
    has not shown again. That replay adds the servers' output, if the ``deadline`` allows, and
    so does that of a run which has ``passed``."""
    examples = list[SimilarViolations]()
    unrepeated = set[int]()
    usual = ""

    def play(run: HarnessRun, schedule: RunSchedule) -> HarnessRun:
        return played(run, harness, directory, RunManner(schedule))

    for group in groups:
        manner = RunManner(repetition_of(group), is_detailed=True)
        again = None
        try:
            with enforced(deadline), deadline.phase("repeating a run"):
                is_repeated = group.run.manner == manner
                run = group.run if is_repeated else played(group.run, harness, directory, manner)
                again = shown_by(run, group)
                if again and passed and again.run.files["harness"].stat().st_size:
                    made = played(passed, harness, directory, RunManner(is_detailed=True))
                    passed = None
                    usual = made.files["harness"].read_text("utf-8", "replace")
                again = again and with_needed_losses(again, partial(play, group.run))
            if again is None:
                unrepeated.add(group.run.seed)
        except KeyboardInterrupt as interrupt:  # the finding must not be lost
            deadline.interrupted(interrupt)
        examples.append(replace(again or group, usual_output=usual))
    return _with_saved_files(examples, harness, keep) if examples else [], unrepeated


def _with_saved_files(
    examples: Sequence[SimilarViolations], harness: Harness, keep: Path | None
) -> list[SimilarViolations]:
    def save(folder: Path) -> list[SimilarViolations]:
        return [_saved(it, number, harness, folder) for number, it in enumerate(examples, start=1)]

    if keep is None or not names_file(keep):
        return kept(keep, save)
    first, *others = kept(None, save)
    with saving(keep):
        write(keep, SAVED_RUN, saved_text(first, harness))
        first = first if is_stream(keep) else replace(first, saved=keep)
    return [first, *others]
