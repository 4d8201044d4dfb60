"""Carries out ``raft-ref lab``: builds a student's Raft, chooses a clock, and has the runs checked.

Virtual time (`model_check.world.runner`) is tried first, since runs are then fast, and a seed
repeats its run. If that cannot work, if the clock gets stuck (a watchdog sees it stand still, as in
a busy loop), or if no leader is elected, the Raft is built and run in real time. `LabRuns` makes
the runs of each attempt.
"""

import tempfile
from collections.abc import Callable
from functools import partial
from pathlib import Path

from msgspec.structs import replace

from model_check.building.go import GoUnusable, find_go
from model_check.building.go_overlay import SUPPORTED, UnsupportedGo
from model_check.lab.checkout import LabCheckout, LabError
from model_check.lab.edits import BuildKind
from model_check.lab.program import build
from model_check.lab.reasons import NO_LEADER, typed_reason
from model_check.lab.report import LabReport
from model_check.lab.runs import ClockStuck, LabOptions, LabRuns
from model_check.support.deadline import Deadline

_REAL_TIME = "the runs are in real time, since {}"
"""The note that tells the user why virtual time was not used."""


def check_lab(
    directory: Path,
    options: LabOptions,
    deadline: Deadline,
    on_progress: Callable[[str], None] = lambda _: None,
) -> LabReport:
    """Build the solution in or below ``directory``, run it, and return the report on its runs.

    Raises:
        OSError: if a file cannot be read or written.
    """
    try:
        with tempfile.TemporaryDirectory(prefix="raft-ref-build-") as work_directory:
            checkout = LabCheckout(directory)
            tests = checkout.tests(options.test) if options.test is not None else []
            go = find_go(checkout.raft)

            def attempt(notes: list[str], *, is_virtual: bool) -> LabReport:
                on_progress("building (the first build also compiles Go's library)")
                kind = BuildKind(is_test=bool(tests), is_virtual=is_virtual)
                build_directory = Path(work_directory).resolve() / (
                    "virtual" if is_virtual else "real"
                )
                with deadline.phase("building"):
                    program = build(checkout, go, kind, build_directory)
                report = LabRuns(checkout, program, options, notes).make_all(deadline, on_progress)
                return replace(report, go=go.version)

            # Newer tests start each server as a process, and processes share no virtual clock.
            if tests and checkout.daemons():
                cause = "this harness gives each server a process"
            elif options.is_real_time:
                return attempt([], is_virtual=False)
            else:
                try:
                    virtual = attempt([], is_virtual=True)
                except UnsupportedGo:
                    cause = f"virtual time needs Go {SUPPORTED}, and does not fit {go.version}"
                except ClockStuck as problem:
                    cause = str(problem)
                else:
                    if _elects_nobody(virtual):
                        return _retry_in_real_time(virtual, partial(attempt, is_virtual=False))
                    return virtual
            return attempt([_REAL_TIME.format(cause)], is_virtual=False)
    except (LabError, GoUnusable) as error:
        return LabReport(verdict="malformed", reason=str(error), details=error.details)


def _elects_nobody(report: LabReport) -> bool:
    """Return whether the check ended because no leader was elected.

    After a failed test of the lab, the count of leaders is trusted only if all messages were
    understood.
    """
    if typed_reason(report.reason).kind in ("no requests", "no leader"):
        return True
    has_failed_test = bool(report.run and report.run.failure and report.run.failure.kind == "test")
    # `reading` lists the kinds of messages seen, and `reasons` why their check was inconclusive.
    is_understood = bool(report.wire and not (report.wire.reasons and report.wire.reading))
    return has_failed_test and is_understood and not report.reached["leaders"]


def _retry_in_real_time(
    virtual: LabReport, in_real_time: Callable[[list[str]], LabReport]
) -> LabReport:
    """Return the report of a real-time attempt, or ``virtual`` if that elects nobody either.

    In virtual time, code takes no time, so servers without random timeouts split every vote.
    """
    real = in_real_time([_REAL_TIME.format(f"{NO_LEADER} in virtual time")])
    if _elects_nobody(real):
        return replace(virtual, notes=[*virtual.notes, f"{NO_LEADER} in real time, either"])
    return real
