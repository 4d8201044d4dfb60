"""Chooses the library builds on which two search strategies are compared, and names the bug that a
search has found.

A build is a release of a Raft library, perhaps with a bug from its history put back. A release may
have several known bugs, so `credited_bug` decides to which one the time until a violation counts.
"""

from collections.abc import Sequence
from typing import NamedTuple

from model_check.bench.real_bugs.corpus import RealBug, select_bugs
from model_check.building.catalogue import LibraryChoice, choose, libraries
from model_check.building.errors import TargetError
from model_check.building.known_bugs import KnownBug
from model_check.building.loaders.library import load_library
from model_check.findings.conditions import AFTER
from model_check.findings.settings import SettingValue
from model_check.findings.signature import Signature, covering
from model_check.stepped.protocol.settings import SettingPart


class BenchTarget(NamedTuple):
    """A build to time: a library's release with its known bugs, or with one historical ``bug`` of
    the corpus put back."""

    release: LibraryChoice
    bug: RealBug | None = None

    def __str__(self) -> str:
        return f"{self.release} with {self.bug.commit}" if self.bug else str(self.release)

    @property
    def known(self) -> list[KnownBug]:
        """The known bugs that the release may have: all, if the release was not tested."""
        return load_library(self.release).possible_bugs


def select_targets(names: Sequence[str]) -> list[BenchTarget]:
    """Return the targets that libraries, releases and commits of the corpus stand for.

    Raises:
        TargetError: if a name stands for nothing that can be timed.
    """
    targets = dict.fromkeys(target for name in names for target in _targets_of(name))
    for release, bug in targets:
        if release.library.has_threads:
            raise TargetError(
                f"{release.name} owns its threads, and has no simulation: use raft-ref bench bugs"
            )
        if bug is None and release.version not in (tested := release.library.versions):
            raise TargetError(f"{release} has no known bugs: choose {' or '.join(tested)}")
    return [*targets]


def _targets_of(name: str) -> list[BenchTarget]:
    targets = [BenchTarget(choose(name))] if "@" in name or name in libraries() else []
    targets += (
        BenchTarget(choose(f"{library}@{bug.release}"), bug)
        for library, bug in select_bugs()
        if name in (library, bug.commit)
    )
    if not targets:
        raise TargetError(
            f"{name!r} names no bug: give a library or a commit from raft-ref bench bugs --list"
        )
    return targets


def is_drawn(bug: KnownBug, declared: Sequence[SettingPart]) -> bool:
    """Return whether a search can draw each of the settings that ``bug`` needs."""
    return {
        f"{setting.name or setting.option}={value}"
        for setting in declared
        for value in (setting.default, *setting.draw, *setting.presets.values(), *setting.values)
    }.issuperset(bug.settings)


def credited_bug(
    bugs: Sequence[KnownBug], found: Signature, settings: Sequence[SettingValue]
) -> str | None:
    """Return the name of the only bug that explains a violation in a run with these ``settings``.

    A run that is not shortened meets conditions by chance. So no bug is credited if two fit, or if
    another bug may have corrupted the state before.
    """
    possible = [bug for bug in bugs if bug.fits(settings)]
    fitting = {bug.name for bug in possible if covering(bug.signatures, found)}
    # The bugs that the run may have met earlier: it has their conditions, and broke their rule.
    earlier = {
        bug.name
        for bug in possible
        for entry in bug.signatures
        if bug.corrupts_state and entry.needs | {AFTER + entry.violates} <= found.needs
    }
    return fitting.pop() if len(fitting) == 1 and earlier <= fitting else None
