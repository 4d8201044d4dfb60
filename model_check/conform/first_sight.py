"""Shows and saves each finding when a check first sees it, so that not even a kill loses it.

Comparing, shortening and locating a finding may take minutes. The answer then has a better run, so
the first runs are deleted once it is written, unless the user has edited them.
"""

import re
import shlex
import sys
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import NamedTuple

from model_check.stepped.setup import AdapterSetup
from raft_ref.support.checksums import record
from raft_ref.support.text import printable

_CLEAR_LINE = "\r\x1b[K"


class FirstSightings(NamedTuple):
    """The findings that a check has shown so far. Its workers share them through ``directory``."""

    directory: Path
    replay_command: Callable[[AdapterSetup, str], Iterable[str]]
    """Returns the command that replays the file of a stepped Raft."""
    is_quiet: bool = False

    def add(self, words: str, name: str, run: bytes, replay: Sequence[str]) -> None:
        """Save ``run`` in a file of this ``name``, and show it, unless that was done before. In the
        command ``replay``, the name stands for the file."""
        if (path := self.directory / re.sub(r"[^\w.-]", "_", name)).exists():
            return
        try:
            self.directory.mkdir(parents=True, exist_ok=True)
            path.write_bytes(run)
            record(path)
            command = shlex.join(str(path) if word == name else word for word in replay)
            saved = f"saved for now: {command}" + f" # recorded in {path}" * (name not in replay)
        except OSError as error:
            saved = f"not saved in {self.directory}: {error.strerror}"
        # A progress bar replaces `sys.stderr` to print above itself, but not in a worker.
        start = _CLEAR_LINE * (sys.stderr.isatty() and sys.stderr is sys.__stderr__)
        if not self.is_quiet:
            sys.stderr.write(f"{start}found {printable(words)}\n  {printable(saved)}\n")
