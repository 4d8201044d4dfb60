"""Runs ``raft-ref conform`` on libraries with real bugs, and reports which it finds.

The unchanged releases have bugs, too, so a failed check proves nothing by itself. So each check is
made ``--against`` the release, and stops at its first new finding.
"""

import json
from collections.abc import Callable, Iterator, Sequence
from contextlib import chdir
from functools import partial
from pathlib import Path
from typing import Any, Literal

import msgspec

from model_check.bench.installations import THIS, BenchFailed, timed
from model_check.bench.real_bugs.corpus import RealBug, files_with_bug
from model_check.bench.real_bugs.project import OwnAdapter
from model_check.building.build import built
from model_check.building.catalogue import choose
from model_check.building.checkout import mirror
from model_check.building.errors import TargetError
from model_check.building.release import release_files
from model_check.building.source_code import function_at
from model_check.output.report import Duration, ReportPart

BugOutcome = Literal["found", "missed", "inconclusive", "not built"]
type _Json = dict[str, Any]
FIRST_FUNCTIONS = 5
"""The number of functions in an answer among which the edited function should be."""


class BugResult(ReportPart, frozen=True, kw_only=True):
    """The result of checking a library with one real bug."""

    library: str
    bug: RealBug
    outcome: BugOutcome
    """`found`: the check has a finding that the unchanged release does not show. `missed`: it was
    completed without such a finding."""
    details: Sequence[str]
    """The findings if the bug was found; otherwise the reason, if there is one."""
    processor_seconds: Duration = 0
    """The time of the check, without builds. For a project, it includes the builds of its base and
    of its probes."""
    is_located: bool | None = None
    """Whether an edited function is among the first five that the answer names. Null unless a bug
    with edits was found in a stepped library."""


def measure_bugs(
    bugs: Sequence[tuple[str, RealBug]],
    options: Sequence[str],
    work: Path,
    on_progress: Callable[[str], None],
    own: OwnAdapter | None = None,
) -> Iterator[BugResult]:
    """Check each bug with these ``options`` of ``conform``, and yield the results.

    Each bug gets a folder in ``work``, for its sources, its report and the runs of its findings.
    ``own`` replaces the shipped adapter; the bugs then take turns in one copy of the sources.
    """
    for number, (library, bug) in enumerate(bugs, start=1):
        on_progress(f"{library} {bug.release} with {bug.commit}, bug {number} of {len(bugs)}")
        try:
            yield _check_bug(library, bug, options, work.resolve() / bug.commit, own)
        except (TargetError, BenchFailed) as error:
            outcome: BugOutcome = "not built" if isinstance(error, TargetError) else "inconclusive"
            yield BugResult(library=library, bug=bug, outcome=outcome, details=[str(error)])


def measured_by(command: Sequence[str], bug: RealBug, options: Sequence[str]) -> BugResult:
    """Return the result of ``bug`` in the ``bench bugs`` of another installation.

    Raises:
        BenchFailed: if it gives no such result.
    """
    done = timed([*command, "bench", "bugs", bug.commit, *options, "--json=-"])
    try:
        return msgspec.convert(json.loads(done.output)["results"][0], BugResult)
    except ValueError, LookupError, TypeError, msgspec.ValidationError:
        raise BenchFailed(
            f"{' '.join(command)} gave no result for {bug.commit} (exit code {done.exit_code}: "
            f"{done.complaint}); give the raft-ref program of release 0.5.0 or later"
        ) from None


def _check_bug(
    library: str, bug: RealBug, options: Sequence[str], folder: Path, own: OwnAdapter | None
) -> BugResult:
    """Check the library with ``bug`` against its unchanged release.

    Raises:
        TargetError: if either cannot be built.
        BenchFailed: if the check writes no report.
    """
    folder.mkdir(parents=True, exist_ok=True)
    files = files_with_bug(library, bug)
    saved = folder / "report.json"
    choice = choose(library, folder / "source")
    outputs = "--json", str(saved), "--save-schedule", f"{folder / 'runs'}/"
    command = *THIS, "conform", "--stop-at-first", *options, *outputs
    if own is None:
        mirror(files, folder / "source")
        for build in (choose(f"{library}@{bug.release}"), choice):  # builds are not timed
            built(build)
        done = timed([*command, *choice.arguments, "--against", bug.release])
    else:
        base = own.checkout(release_files(library, bug.release), folder.with_name("release"))
        with chdir(own.built(files, folder.with_name(library)).directory):
            done = timed([*command, "--against", str(base.directory)])
    (folder / "answer.txt").write_bytes(done.output)
    try:
        report = json.loads(saved.read_bytes())
    except ValueError, FileNotFoundError:
        raise BenchFailed(f"conform ended with code {done.exit_code}: {done.complaint}") from None
    seconds = round(done.processor_seconds, 1)
    result = partial(BugResult, library=library, bug=bug, processor_seconds=seconds)
    # Exit code 0 is a pass, and 1 a finding.
    if done.exit_code == 0:
        return result(outcome="missed", details=[])
    if done.exit_code != 1:
        return result(outcome="inconclusive", details=[f"{report['verdict']}: {report['reason']}"])
    if own is None and choice.library.has_threads:
        causes = [f"{cause['name']}: {cause['summary']}" for cause in report["causes"]]
        return result(outcome="found", details=causes)
    findings = [f"{found['property']}: {found['explanation']}" for found in report["findings"]]
    return result(outcome="found", details=findings, is_located=_is_located(library, bug, report))


def _is_located(library: str, bug: RealBug, report: _Json) -> bool | None:
    """Return whether the answer names an edited function early for its first cause."""
    if not bug.edits:
        return None
    files = release_files(library, bug.release)
    edited = {
        (function.file, function.name)
        for edit in bug.edits
        for line in range(edit.lines[0], edit.lines[1] + 1)
        if (function := function_at(edit.file, files[edit.file].decode(), line))
    }
    return any(
        (named["file"], named["name"]) in edited
        for location in report.get("locations", ())
        if location["cause"] == 1
        for named in location["functions"][:FIRST_FUNCTIONS]
    )
