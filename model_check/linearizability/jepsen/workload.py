"""Finds out which workload of Maelstrom a history comes from.

The history itself says neither how the service began, nor whether its values have keys. The
workload settles both, and the run's directory in Maelstrom's store names it.
"""

import re
from contextlib import suppress
from itertools import islice
from pathlib import Path
from typing import NamedTuple

from model_check.inputs.sources import COMPRESSED_SUFFIXES, InputFile
from raft_ref.support.errors import InputError


class Workload(NamedTuple):
    """A workload whose service begins empty."""

    name: str
    is_independent: bool | None
    """Whether values are pairs of a key and a value; None if the operations show it."""


_WORKLOADS = {it.name: it for it in (Workload("lin-kv", True), Workload("txn-rw-register", None))}
_NAMED = re.compile(rb'(?:^lein run test\b.*? (?:-w|--workload)[ =]|:workload :|^ :name ")([\w-]+)')
"""The command line at the top of ``jepsen.log``, or a field of the test that follows it."""
_MOST_LINES = 2000
_START_TIME = re.compile(r"\d{8}T\d{6}\.\d{3}.*")
_OF_A_RUN = re.compile(r"history\.(?:edn|txt).*|jepsen\.log.*")


def workload_of(history: Path) -> Workload | None:
    """The workload of the run that has this file; None if it is not known to begin empty.

    Raises:
        OSError: if a log cannot be read.
    """
    if not history.is_file():  # a pipe can be read only once
        return None
    run = history.resolve().parent
    is_of_run = _OF_A_RUN.fullmatch(history.name)
    beside = [run / f"jepsen.log{suffix}" for suffix in ("", *COMPRESSED_SUFFIXES)]
    for log in filter(Path.is_file, [*beside, history] if is_of_run else [history]):
        if name := _named_in(log):
            return _WORKLOADS.get(name)
    # The store has a directory for each workload, with one for each run.
    return _WORKLOADS.get(run.parent.name) if is_of_run and _START_TIME.match(run.name) else None


def _named_in(log: Path) -> str | None:
    with suppress(InputError):  # the history may be whole, although its log is not
        for _, line in islice(InputFile(log).lines(), _MOST_LINES):
            if b":invoke" in line:
                break
            if found := _NAMED.search(line):
                return found[1].decode()
    return None
