"""Measures which of a target's code the runs of a check reach.

The *target* is the Raft under test. ``--coverage`` asks for all reached lines, and ``--against``
for the changed lines that no run reaches. A `Measurement` is made before the search, which must
start the target by its ``command``; `Measurement.finish` reads the result afterwards.
"""

from model_check.building.base import BuiltBase
from model_check.building.measuring import ChangeRecorder, CoverageRecorder
from model_check.building.session import BuildSession
from model_check.building.target import Target
from model_check.conform.options import CheckOptions
from model_check.conform.outcome import ReachedCode


class Measurement:
    """The measurements that the ``options`` ask for: of all the code, and of the lines that differ
    from ``base``. There may be none.

    Raises:
        TargetError: if the coverage cannot be measured.
        AdapterFailed: if the adapter does not start.
    """

    def __init__(
        self, target: Target, options: CheckOptions, base: BuiltBase | None, session: BuildSession
    ) -> None:
        settings = options.settings
        path = options.coverage_path
        self._coverage = CoverageRecorder(target, settings, path, session) if path else None
        self._changes: ChangeRecorder | None = None
        if base is not None:
            self._changes = ChangeRecorder(
                target,
                settings,
                base,
                self._coverage,
                session,
                is_remote=options.plan.uses_ray,
                stops_at_first=options.plan.stop_at_first,
            )
        recorder = self._changes or self._coverage
        self.command = recorder.command if recorder else target.command(session)
        """The command of the adapter or harness that the runs must use."""

    def finish(self, *, fails: bool) -> ReachedCode:
        """Write the file of the coverage, and return what the runs have reached. A check that
        ``fails`` may have ended early, so its unreached lines say little."""
        lines, obstacle = self._changes.unreached(fails=fails) if self._changes else ([], "")
        return ReachedCode(
            unreached_lines=lines,
            obstacle=obstacle,
            adapter_files=self._coverage.meter.counted_adapter() if self._coverage else (),
            coverage=self._coverage.write() if self._coverage else None,
        )
