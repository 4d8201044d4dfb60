"""Runs the plain ``raft-ref conform`` on libraries with real bugs, and decides which it finds.

The unchanged releases have bugs, too, so a failed check proves nothing by itself. Each release is
checked first, to write its *baseline*: the file of known findings that later checks accept. A
baseline can lack a rare way to a known bug, so each remaining finding is also replayed on the
release. A library that runs its own threads cannot replay a run, and has only the baseline.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal, TypeAlias

from model_check.bench.installations import THIS, BenchFailed, timed
from model_check.bench.real_bugs.corpus import RealBug, files_with_bug
from model_check.libraries.build import built
from model_check.libraries.catalogue import LibraryChoice, LibraryError, choose
from model_check.libraries.checkout import Files, mirror
from model_check.libraries.release import release_files
from model_check.present.json.report import ReportPart

BugOutcome: TypeAlias = Literal["found", "missed", "inconclusive", "not built"]
_Json: TypeAlias = dict[str, Any]


class BugResult(ReportPart, frozen=True, kw_only=True):
    """The result of checking a library with one real bug."""

    library: str
    bug: RealBug
    outcome: BugOutcome
    """`found`: the check has a finding that the unchanged release does not show. `missed`: it was
    completed without such a finding."""
    details: Sequence[str]
    """The findings if the bug was found; otherwise the reason, if there is one."""


@dataclass(frozen=True)
class _Release:
    """A copy of an unchanged release, and the options of a check that it passes."""

    choice: LibraryChoice
    options: Sequence[str]


def measure_bugs(
    bugs: Sequence[tuple[str, RealBug]],
    options: Sequence[str],
    work: Path,
    on_progress: Callable[[str], None],
) -> Iterator[BugResult]:
    """Check each bug with these ``options`` of ``conform``, and yield the results by release.

    Each release and each bug gets a folder in ``work``, for its sources and reports.
    """
    by_release: dict[tuple[str, str], list[RealBug]] = {}
    for library, bug in bugs:
        by_release.setdefault((library, bug.release), []).append(bug)
    for (library, version), its_bugs in by_release.items():
        on_progress(f"the baseline of {library} {version}")
        try:
            release = _check_release(library, version, options, work / f"{library}-{version}")
        except (LibraryError, BenchFailed) as error:
            yield from (_undecided(library, bug, error) for bug in its_bugs)
            continue
        for number, bug in enumerate(its_bugs, start=1):
            on_progress(f"{library} {version} with {bug.commit}, bug {number} of {len(its_bugs)}")
            try:
                yield _check_bug(release, bug, work / bug.commit)
            except (LibraryError, BenchFailed) as error:
                yield _undecided(library, bug, error)


def _undecided(library: str, bug: RealBug, error: Exception) -> BugResult:
    outcome: BugOutcome = "not built" if isinstance(error, LibraryError) else "inconclusive"
    return BugResult(library=library, bug=bug, outcome=outcome, details=[str(error)])


def _build_copy(library: str, files: Files, folder: Path) -> LibraryChoice:
    """Write the sources and build their adapter, so that a failed build is no failed check."""
    mirror(files, folder / "source")
    choice = choose(library, folder / "source")
    built(choice)
    return choice


def _conform(choice: LibraryChoice, arguments: Sequence[str], saved: Path) -> tuple[int, _Json]:
    """Run ``raft-ref conform``, and return its exit code and its report, which is also ``saved``.

    Raises:
        BenchFailed: if it gives no verdict on the library.
    """
    done = timed([*THIS, "conform", *arguments, *choice.arguments, "--json", "-"])
    try:
        report = json.loads(done.output)
    except ValueError:
        raise BenchFailed(f"conform ended with code {done.exit_code}: {done.complaint}") from None
    saved.write_bytes(done.output)
    if report["verdict"] == "adapter-failed":
        raise BenchFailed(f"the adapter failed: {report['reason']}")
    return done.exit_code, report


def _check_release(library: str, version: str, options: Sequence[str], folder: Path) -> _Release:
    """Write the baseline of an unchanged release.

    Raises:
        BenchFailed: if the release does not pass with that baseline.
    """
    choice = _build_copy(library, release_files(library, version), folder)
    options = [*options, "--baseline", str(folder / "baseline.toml")]
    exit_code, report = _conform(choice, [*options, "--update-baseline"], folder / "report.json")
    if exit_code:
        reason = report["reason"] or "there are still new findings"
        raise BenchFailed(f"the baseline of {version} is incomplete: {reason}")
    return _Release(choice, options)


def _check_bug(release: _Release, bug: RealBug, folder: Path) -> BugResult:
    """Check the library with ``bug``, and compare the findings with the unchanged ``release``."""
    library = release.choice.name
    choice = _build_copy(library, files_with_bug(library, bug), folder)
    _, report = _conform(choice, release.options, folder / "report.json")
    details: dict[BugOutcome, list[str]] = {"found": [], "inconclusive": [], "missed": []}
    if choice.library.has_threads:
        details["found"] = [f"{cause['name']}: {cause['summary']}" for cause in report["causes"]]
    else:
        for number, finding in enumerate(report["findings"], start=1):
            outcome, detail = _replay(release, finding, folder / f"finding-{number}.json")
            details[outcome].append(detail)
        if left := report["plan"]["left"]:
            details["inconclusive"].append(f"not completed: {', '.join(left)}")
    if report["verdict"] == "inconclusive":
        details["inconclusive"].append(report["reason"])
    # One new finding suffices, but a miss needs a check without any doubt.
    outcome = next((outcome for outcome in details if details[outcome]), "missed")
    return BugResult(library=library, bug=bug, outcome=outcome, details=details[outcome])


def _replay(release: _Release, finding: _Json, schedule: Path) -> tuple[BugOutcome, str]:
    """Replay a finding on the unchanged release, and return what that says about the bug.

    The finding is new if the release takes the run without a violation, or cannot take it, for
    example because it never sends a message that the run delivers.
    """
    name = finding["property"]
    schedule.write_text(json.dumps(finding["schedule"]), "utf-8")
    saved = schedule.with_suffix(".replay.json")
    _, report = _conform(release.choice, ["replay", str(schedule)], saved)
    if report["finding"] is None:
        return "found", f"{name}: {finding['explanation']}"
    if (violated := report["finding"]["property"]) == name:
        return "missed", f"the release violates {name}, too"
    return "inconclusive", f"the release violates {violated} in the run to {name}"
