"""Adds to a line of progress which run takes long, and what that run is doing.

A check makes many simulated runs of a cluster, and shows a line such as ``12 of 200 runs``. One
slow run would look like a hang. A run may be in another process, so it says what it is doing in a
file, which a thread here reads.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from threading import Event, Lock, Thread

from model_check.world.runner.process import ACTIVITY

POLL_SECONDS = 1.0
"""The time between two looks at the files. A run is long from the second look that finds it."""


@contextmanager
def naming_long_runs(
    directory: Path, on_progress: Callable[[str], None]
) -> Iterator[Callable[[str], None]]:
    """Provide a replacement for ``on_progress``, which adds the oldest long run below
    ``directory``."""
    ended = Event()
    lock = Lock()
    progress = "making runs"
    activity = ""

    def show(text: str | None = None) -> None:
        nonlocal progress
        with lock:
            progress = text or progress
            # The line has no room for the details of both.
            on_progress(f"{progress.partition(':')[0]}; {activity}" if activity else progress)

    def watch() -> None:
        nonlocal activity
        running: list[Path] = []  # the oldest first
        while not ended.wait(POLL_SECONDS):
            with suppress(OSError):  # a run has just ended
                found = {*directory.rglob(f"*.{ACTIVITY}")}
                long = [path for path in running if path in found]
                running = long + sorted(found.difference(long))
                before = activity
                activity = _described(long[0]) if long else ""
                if activity != before:
                    show()

    watcher = Thread(target=watch, daemon=True)
    watcher.start()
    try:
        yield show
    finally:
        ended.set()
        watcher.join()


def forget_runs(directory: Path) -> None:
    """Stop naming the runs below ``directory``. A killed worker cannot remove its run's file."""
    for file in [*directory.rglob(f"*.{ACTIVITY}")]:
        file.unlink(missing_ok=True)


def _described(file: Path) -> str:
    return f"{file.stem.replace('-', ' ')} {file.read_text().strip() or 'is running'}"
