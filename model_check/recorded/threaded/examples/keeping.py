"""Shortens the example of each group of findings, repeats it once more, and saves its files."""

from __future__ import annotations

import re
import shutil
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import chain, count, repeat
from pathlib import Path
from tempfile import mkdtemp

from model_check.kernel.deadline import Deadline, enforced
from model_check.kernel.user_cache import new_result_directory
from model_check.recorded.runner.series import keep_directory
from model_check.recorded.threaded.causes import FindingGroup
from model_check.recorded.threaded.examples.merging import split_by_losses
from model_check.recorded.threaded.examples.saved import saved_text
from model_check.recorded.threaded.examples.shorten import (
    shorter_examples,
    shown_by,
    with_needed_losses,
)
from model_check.recorded.threaded.harness import Harness
from model_check.recorded.threaded.runs import HarnessRun, RunManner, run_and_check
from model_check.recorded.threaded.sources import FindingSource
from model_check.recorded.threaded.world.notes import RunSchedule

SHORTENING_RUNS = 120, 50, 30, 15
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
    groups: list[FindingGroup],
    harness: Harness,
    directory: Path,
    deadline: Deadline,
    on_progress: Callable[[str], None],
) -> None:
    """Give the ``groups`` shorter examples, and then split those that hide a second bug."""
    limits, attempts = chain(SHORTENING_RUNS, repeat(SHORTENING_RUNS[-1])), count(1)

    def play(run: HarnessRun, schedule: RunSchedule) -> HarnessRun:
        deadline.check()
        on_progress(f"shortening finding {place + 1} of {len(groups)}: run {next(attempts)}")
        return played(run, harness, directory, RunManner(schedule))

    def shorter(group: FindingGroup) -> Iterator[FindingGroup]:
        return shorter_examples(group, partial(play, group.run), next(limits))

    for place, group in enumerate([*groups]):
        for example in shorter(group):
            groups[place] = example
    for place, group in enumerate([*groups]):
        groups[place], *others = split_by_losses(group, play, shorter)
        groups += others


def names_file(keep: Path) -> bool:
    """Return whether the user wants only the first saved run, in the file ``keep``."""
    return keep.suffix == ".json" and not keep.is_dir()


def findings_directory(chosen: Path | None) -> Path:
    """Return the directory for the files of reported runs: the user's, or a new one in the cache,
    from which the oldest are removed."""
    with suppress(OSError):
        chosen = chosen or new_result_directory("findings")
    return keep_directory(chosen, "raft-ref-findings-")


def _free_stem(folder: Path, number: int, rule: str, text: str) -> str:
    """Return a name for the files of the saved run ``text`` that replaces no other saved run."""
    first = f"{number:02}-{re.sub(r'[^A-Za-z-]', '', rule)}"
    stems = chain([first], (f"{first}-{copy}" for copy in count(2)))
    files = (folder / f"{stem}.json" for stem in stems)
    return next(it.stem for it in files if not it.exists() or it.read_bytes() == text.encode())


def with_saved_runs(
    groups: Sequence[FindingGroup],
    harness: Harness,
    directory: Path,
    keep: Path | None,
    deadline: Deadline,
    passed: HarnessRun | None = None,
) -> tuple[list[FindingGroup], set[int]]:
    """Return the groups with their files in ``keep``, and the seeds of the examples that a replay
    has not shown again. That replay adds the servers' output, if the ``deadline`` allows, and
    so does that of a run which has ``passed``."""
    kept, unrepeated, usual = list[FindingGroup](), set[int](), ""
    file = keep if keep and names_file(keep) else None
    folder = findings_directory(None if file else keep) if groups else directory

    def play(run: HarnessRun, schedule: RunSchedule) -> HarnessRun:
        return played(run, harness, directory, RunManner(schedule))

    for number, group in enumerate(groups, start=1):
        assert group.run.world is not None
        manner, again = RunManner(group.run.world.schedule, is_detailed=True), None
        try:
            with enforced(deadline), deadline.phase("repeating a run"):
                again = shown_by(played(group.run, harness, directory, manner), group)
                if again and passed and again.run.files["harness"].stat().st_size:
                    made, passed = (
                        played(passed, harness, directory, RunManner(is_detailed=True)),
                        None,
                    )
                    usual = made.files["harness"].read_text("utf-8", "replace")
                again = again and with_needed_losses(again, partial(play, group.run))
            if again is None:
                unrepeated.add(group.run.seed)
        except KeyboardInterrupt as interrupt:  # the finding must not be lost
            deadline.interrupted(interrupt)
        example = replace(again or group, usual_output=usual)
        text = saved_text(example, harness)
        stem = _free_stem(folder, number, example.finding.rule, text)
        files = {
            source: shutil.copyfile(path, folder / f"{stem}.{_SUFFIXES[source]}")
            for source, path in example.run.files.items()
            if source == "wire" or path.stat().st_size
        }
        saved = file if file and number == 1 else folder / f"{stem}.json"
        saved.write_text(text, "utf-8")
        kept.append(replace(example, run=replace(example.run, files=files), saved=saved))
    return kept, unrepeated
