"""``raft-ref bench conform`` and ``bench bugs``: their options and output.

Both measure the checker of other people's Rafts: the first how fast it is, the second how many of
the libraries' historical bugs it finds. The arguments of ``bench conform`` select one of several
benchmarks. An *installation* is a copy of raft-ref: this one, or the one of ``--against``.
"""

from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

import click

from model_check.bench.findings import findings_table, measure_findings
from model_check.bench.libraries import checks_table, is_project, measure_checks, measure_program
from model_check.bench.real_bugs.corpus import select_bugs
from model_check.bench.real_bugs.measure import BugResult, measure_bugs, measured_by
from model_check.bench.real_bugs.project import OwnAdapter, compare_speeds
from model_check.bench.real_bugs.text import (
    comparison_table,
    corpus_table,
    results_table,
    speeds_table,
    totals_table,
)
from model_check.bench.report import BugsBenchReport, ConformBenchReport
from model_check.building.catalogue import choose
from model_check.building.errors import TargetError
from model_check.cli.bench_searches import bench_searches
from model_check.cli.exit_codes import EXIT_INCONCLUSIVE
from model_check.cli.options.bench import against_option, installations, measuring
from model_check.cli.options.common import json_option
from model_check.cli.options.usage import given, refuse
from model_check.cli.options.values import POSITIVE
from model_check.cli.output import show_table, write_json
from model_check.cli.output_files import usable
from model_check.plan.search import DEPTHS, Depth
from raft_ref.support.systems import require


@click.command("conform")
@click.argument("names", nargs=-1, required=True, metavar="LIBRARY[@VERSION]|COMMIT|DIR...")
@against_option
@click.option(
    "--seconds",
    type=POSITIVE,
    default=30.0,
    help="The processor time for the searches on one seed.",
)
@click.option(
    "--seed",
    "seeds",
    type=click.IntRange(0),
    multiple=True,
    default=(0, 1, 2, 3, 4),
    help="A seed to measure on; may be given several times.",
)
@click.option(
    "--finding",
    "times_finding",
    is_flag=True,
    help="Time only the shortening and locating of the first finding in each DIR.",
)
@json_option
def conform_command(
    *,
    names: tuple[str, ...],
    against: str | None,
    seconds: float,
    seeds: tuple[int, ...],
    times_finding: bool,
    json_path: Path | None,
) -> int:
    """Measure how soon conform finds a library's bugs, or what a whole check costs.

    It times the random searches, with and without simulation in the adapter. LIBRARY@VERSION names
    the known bugs of a release, COMMIT a bug of bench bugs --list, and LIBRARY both kinds. Each
    release or commit takes a build, and up to twice --seconds for each seed.

    With --against, both installations run conform --depth quick in turns instead, on libraries or
    on the projects in DIR. For goroutines and programs, it compares the runs in a processor second.
    A DIR alone is timed beside the example of adapter new --program.

    Exit codes: 0 measured; 2 usage, or it could not be measured; 4 interrupted, or an adapter
    failed during a search.
    """
    require("adapters")
    commands = installations(against)
    if times_finding:
        refuse(given("seconds"), "does not apply to --finding")
        return _bench_findings(commands, names, seeds, json_path)
    if len(commands) > 1:
        refuse(given("seconds"), "does not apply to the whole checks of --against")
        _require_libraries([name for name in names if not is_project(name)])
        with measuring() as on_progress:
            checks = [*measure_checks(commands, names, sorted({*seeds}), on_progress)]
    elif len(names) == 1 and is_project(names[0]):
        refuse(given("seconds"), f"does not apply to {names[0]}")
        with measuring() as on_progress:
            checks = [*measure_program(commands[0], names[0], seeds, on_progress)]
    else:
        return bench_searches(names, sorted({*seeds}), seconds, json_path)
    is_stdout_free = write_json(ConformBenchReport(budget=0, checks=checks), json_path)
    if is_stdout_free:
        show_table(checks_table(checks))
    return 0


def _bench_findings(
    commands: Sequence[Sequence[str]],
    projects: Sequence[str],
    seeds: Sequence[int],
    json_path: Path | None,
) -> int:
    for project in projects:
        if not is_project(project):
            raise click.UsageError(f"--finding needs projects, but {project} has no raft-ref.toml")
    with measuring() as on_progress:
        costs = [*measure_findings(commands, projects, sorted({*seeds}), on_progress)]
    is_stdout_free = write_json(ConformBenchReport(budget=0, findings=costs), json_path)
    if is_stdout_free:
        show_table(findings_table(costs))
    return 0


def _require_libraries(names: Sequence[str]) -> None:
    try:
        for name in names:
            choose(name)
    except TargetError as error:
        raise click.UsageError(f"{error}; for a commit, use bench bugs --against") from None


@click.command("bugs")
@click.argument("names", nargs=-1, metavar="[LIBRARY|COMMIT]...")
@click.option("--list", "only_lists", is_flag=True, help="List the bugs, and check nothing.")
@click.option(
    "--depth", type=click.Choice(DEPTHS), default="quick", help="The depth of each check."
)
@click.option("--seed", type=click.IntRange(0), default=0, help="The seed of each check.")
@click.option(
    "--keep",
    type=click.Path(file_okay=False, path_type=Path),
    help="Keep the edited sources, the reports and the runs in this new directory.",
)
@click.option("--workers", type=click.IntRange(1), help="The processes of each check.")
@click.option(
    "--project",
    type=click.Path(exists=True, file_okay=False, path_type=Path),
    help="Use the raft-ref.toml and the adapter in this directory, and compare the adapter's speed "
    "with the shipped adapter's.",
)
@against_option
@json_option
def bugs_command(
    *,
    names: tuple[str, ...],
    only_lists: bool,
    depth: Depth,
    seed: int,
    keep: Path | None,
    workers: int | None,
    project: Path | None = None,
    against: str | None = None,
    json_path: Path | None,
) -> int:
    """Measure how many of the libraries' real bugs conform finds.

    Each bug is an upstream fix that is undone in a copy of a release. It is found if conform fails
    --against that release. Each bug takes a build, and a check up to its first new finding; name
    libraries or commits to try only some.

    Exit codes: 0 measured; 2 usage; 4 a check was inconclusive, or a build failed.
    """
    try:
        bugs = select_bugs(names)
        own = OwnAdapter(project) if project else None
    except TargetError as error:
        raise click.ClickException(str(error)) from None
    if only_lists:
        refuse(
            given("depth", "seed", "keep", "workers", "project", "against", "json_path"),
            "does not apply to --list",
        )
        show_table(corpus_table(bugs))
        return 0
    require("adapters")
    if own:
        refuse(given("against"), "compares shipped adapters, so it does not apply to --project")
    if own and len({library for library, _ in bugs}) > 1:
        raise click.UsageError("an adapter fits one library: with --project, name that library")
    if keep is not None and keep.exists():  # its old reports would count
        raise click.BadParameter(f"{keep} exists: name a new directory", param_hint="--keep")
    results = list[BugResult]()
    others = list[BugResult]()
    commands = installations(against)[1:]
    with TemporaryDirectory() as temporary, measuring() as on_progress:
        work = keep or Path(temporary)
        options = [f"--depth={depth}", f"--seed={seed}"]
        options += [f"--workers={workers}"] if workers else []
        with usable(work):
            speeds = compare_speeds(own, bugs, work) if own else []
            for result in measure_bugs(bugs, options, work, on_progress, own):
                results.append(result)
                others += (measured_by(command, result.bug, options) for command in commands)
    report = BugsBenchReport(
        depth=depth, seed=seed, results=results, simulation=speeds, against=others
    )
    is_stdout_free = write_json(report, json_path)
    if is_stdout_free:
        show_table(results_table(results))
        show_table(totals_table(results))
        if others:
            show_table(comparison_table(results, others))
        if speeds:
            show_table(speeds_table(speeds))
    is_decided = all(result.outcome in ("found", "missed") for result in (*results, *others))
    return 0 if is_decided else EXIT_INCONCLUSIVE
