"""The files that `record_files` wrote with each release, and what the release made of them."""

import json
import os
import shlex
import shutil
import sys
import tarfile
from pathlib import Path
from typing import NamedTuple

from model_check.cli.main import run
from tests.migrations.record_files import RELEASES, field_of, opened
from tests.support.untested import UNTESTED_HISTORY

_WITH_ONE_TERM = ("2b9d725", "d06e224")
"""The releases whose simulated run never changes its leader, and so passes only by an option."""


class Opening(NamedTuple):
    """A command line of a release that opens some of its files, and the result."""

    release: str
    command: str
    exit_code: int
    report: dict

    def __str__(self):
        return f"{self.release} {self.command}"

    @property
    def is_quick(self):
        """Whether it needs neither another process nor the compiled engine, nor a long trace."""
        return not any(
            word in self.command for word in ("./adapter", "vectors", "--resume", "server-1")
        )

    def repeat(self):
        """Run it in the current directory, assert the same result, and return the report."""
        words = shlex.split(self.command)
        if words[0] == "linearizable":  # some histories are too short to have tested anything
            words.append(UNTESTED_HISTORY)
        if self.release in _WITH_ONE_TERM and self.command.startswith("trace simulated/"):
            assert opened(run, words)[0] == 4
            words.append("--allow-untested=ElectionSafety,LeaderCompleteness")
        code, report = opened(run, words)
        found = {path: field_of(report, path) for path in self.report}
        assert (code, found) == (self.exit_code, self.report)
        return report


COMMITS = sorted(each.name for each in RELEASES.iterdir() if not each.name.startswith("_"))
OPENINGS = [
    Opening(commit, **each)
    for commit in COMMITS
    for each in json.loads((RELEASES / commit / "file_results.json").read_text())
]


def opening(release, word):
    """The one of a release whose command line has ``word``."""
    (found,) = (each for each in OPENINGS if each.release == release and word in each.command)
    return found


def enter_copy(release, directory, monkeypatch, command=None):
    """Make a copy of the files of a release the current directory. With a ``command``, only the
    archives that it names are unpacked."""
    shutil.copytree(RELEASES / release / "files", directory, dirs_exist_ok=True)
    for archive in directory.glob("*.tar.xz"):
        if command and archive.name.removesuffix(".tar.xz") not in command:
            continue
        with tarfile.open(archive) as members:
            members.extractall(directory, filter="data")
    (directory / "adapter").chmod(0o755)
    monkeypatch.chdir(directory)
    monkeypatch.setenv("PATH", str(Path(sys.executable).parent), prepend=os.pathsep)
