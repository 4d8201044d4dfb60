"""Saves the runs that have ended at a limit, such as that on their work.

Such a run of the *world*, the Go program that simulates a user's cluster, has no finding, but costs
the check its pass. So the user needs to see it again. It is not shortened, since each attempt would
take as long as the limit allows.
"""

from collections.abc import Sequence
from pathlib import Path

from model_check.output.files.failures import saving
from model_check.output.files.kinds import SAVED_RUN
from model_check.output.files.writer import is_stream, write, write_new
from model_check.world.examples.keeping import kept, names_file
from model_check.world.examples.saved import unfinished_text
from model_check.world.harness import Harness
from model_check.world.runs import HarnessRun

MOST_SAVED = 10
"""The number of the first such runs of a check that are saved."""


def saved_unfinished(
    runs: Sequence[HarnessRun], harness: Harness, keep: Path | None, *, has_findings: bool
) -> list[Path]:
    """Save the ``runs`` in ``keep``, and return their files. If that names a single file, it is for
    the first finding, or else for the first of these runs."""
    texts = [unfinished_text(run, harness) for run in runs[:MOST_SAVED]]

    def save(folder: Path) -> list[Path]:
        numbered = enumerate(texts, start=1)
        return [write_new(folder / f"limit-{number}.json", it.encode()) for number, it in numbered]

    if not texts:
        return []
    if keep is None or not names_file(keep):
        return kept(keep, save)
    files = kept(None, save)
    if not has_findings:
        with saving(keep):
            write(keep, SAVED_RUN, texts[0])
            files[0] = files[0] if is_stream(keep) else keep
    return files
