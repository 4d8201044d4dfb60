"""Records which code of the Raft under test, the *target*, runs during ``raft-ref conform``.

A pass says nothing about code that never ran. For ``--coverage``, `CoverageRecorder` measures all
*protocol code*: the Raft itself, without test helpers and transports. For ``--against``,
`ChangeRecorder` finds the changed lines that no run has reached. Create each before the check, and
read it afterwards.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from model_check.building.base import BuiltBase
from model_check.building.coverage.changes import SourceLines, unreached_lines
from model_check.building.coverage.meter import CodeCoverage, recording_hits
from model_check.building.errors import TargetError
from model_check.building.session import BuildSession
from model_check.building.target import Target
from model_check.output.files.failures import saving
from model_check.output.files.kinds import COVERAGE
from model_check.output.files.writer import write
from model_check.stepped.protocol.cluster import Adapter


class CoverageRecorder:
    """A measurement that lasts until the ``session`` ends, and the file for its result.

    Raises:
        TargetError: if the target cannot be measured, or a tool is missing.
    """

    def __init__(
        self, target: Target, settings: Adapter, path: Path, session: BuildSession
    ) -> None:
        self._path = path
        self._session = session
        self.meter = target.meter(settings, session)
        self.command = tuple(self.meter.start())
        """The command of the adapter or harness whose processes count."""

    def write(self) -> CodeCoverage | None:
        """Write the file, and return its totals. If a tool fails, only warn: the verdict stands."""
        try:
            text, covered, total = self.meter.read()
        except (TargetError, OSError) as error:
            self._session.say(f"warning: {self._path} was not written: {error}")
            return None
        with saving(self._path):
            write(self._path, COVERAGE, text)
            return CodeCoverage(
                file=str(self._path), unit=self.meter.unit, covered=covered, total=total
            )
        return None


class ChangeRecorder:
    """A measurement of the lines that differ from ``base``, which lasts until the ``session`` ends.
    It shares the counts of ``coverage``. A failure to measure never fails the check.

    ``is_remote`` says that Ray runs the check, and ``stops_at_first`` that it should be fast.
    """

    def __init__(
        self,
        target: Target,
        settings: Adapter,
        base: BuiltBase,
        coverage: CoverageRecorder | None,
        session: BuildSession,
        *,
        is_remote: bool = False,
        stops_at_first: bool = False,
    ) -> None:
        self.command = coverage.command if coverage else target.command(session)
        """The command of the adapter or harness that the check must use."""
        self._has_coverage = coverage is not None
        self._read: Callable[[], SourceLines] = list
        self._obstacle = ""
        if base.is_unchanged:
            return
        with self._noting_obstacles():
            if is_remote:
                raise TargetError("Ray's workers do not report them")
            may_build = self._has_coverage or not stops_at_first
            build = target.probed_if_changed(base, settings, session, may_build=may_build)
            if not build:
                return
            if (old := build.sources_of(base)) is None or not build.table.sources:
                raise TargetError("a build has no sources, or compiles only without probes")
            if coverage is None:
                hits = session.scratch() / "hits"
                command = build.watching_changes(old, session.scratch())
                self.command = recording_hits(command, build.table, hits)
            elif coverage.meter.hits is None:
                raise TargetError("see the file of --coverage, whose build has no probes")
            else:
                hits = coverage.meter.hits
            self._read = lambda: unreached_lines(build, old, hits.read_bytes())

    def unreached(self, *, fails: bool) -> tuple[SourceLines, str]:
        """Return the changed lines that no run has reached, and why they are unknown, if they are.

        A check that ``fails`` may have ended early, so both are empty for it without
        ``--coverage``.
        """
        if fails and not self._has_coverage:
            return [], ""
        lines: SourceLines = []
        with self._noting_obstacles():
            lines = self._read()
        return lines, self._obstacle

    @contextmanager
    def _noting_obstacles(self) -> Iterator[None]:
        try:
            yield
        except (TargetError, OSError) as error:
            self._obstacle = str(error)
