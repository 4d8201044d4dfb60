"""``raft-ref bench`` and its subcommands: their options and output. `model_check.bench`
measures."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, nullcontext
from pathlib import Path
from tempfile import TemporaryDirectory

import click

from model_check.bench.conform import SLIPS, measure_oracles
from model_check.bench.engines import SIZES, Size, compare_with_tlc, measure
from model_check.bench.histories import measure_histories
from model_check.bench.installations import THIS, BenchFailed
from model_check.bench.on_ray import compare_with_threads
from model_check.bench.profile import profile_engine
from model_check.bench.real_bugs.corpus import select_bugs
from model_check.bench.real_bugs.measure import measure_bugs
from model_check.bench.real_bugs.project import OwnAdapter, compare_speeds
from model_check.bench.real_bugs.text import corpus_table, results_table, speeds_table, totals_table
from model_check.bench.report import (
    BenchReport,
    BugsBenchReport,
    ConformBenchReport,
    HistoryBenchReport,
    RayBenchReport,
    TraceBenchReport,
    WireBenchReport,
)
from model_check.bench.text import (
    conform_table,
    engines_table,
    histories_table,
    profiles_table,
    ray_table,
    tlc_table,
    traces_table,
    wires_table,
)
from model_check.bench.tlc import TlcMissing, require_tlc
from model_check.bench.traces import measure_traces
from model_check.bench.wires import measure_wires
from model_check.cli.bench_searches import bench_searches
from model_check.cli.cluster.errors import complaining
from model_check.cli.exit_codes import EXIT_INCONCLUSIVE
from model_check.cli.options.common import json_option
from model_check.cli.options.usage import given, refuse
from model_check.cli.options.values import POSITIVE
from model_check.cli.output import (
    STARTING,
    live_progress,
    live_status,
    prepare_explorer,
    require_writable,
    usable,
    write_json,
)
from model_check.cli.subcommands import subcommand_follows
from model_check.ladder.rungs import DEPTHS, Depth
from model_check.libraries.catalogue import LibraryError
from model_check.present.text.tables import show_table
from raft_ref.entry.systems import require

against_option = click.option(
    "--against",
    metavar="COMMAND",
    help="Also measure another installation, such as old-venv/bin/raft-ref.",
)


@click.group("bench", invoke_without_command=True, subcommand_metavar="[COMMAND]")
@click.option(
    "--size",
    type=click.Choice(SIZES),
    default="medium",
    help="small: a minute, 180,000 states. medium: some minutes, 5 million. large: half an hour, "
    "160 million states, 8 GiB.",
)
@json_option
@click.option(
    "--against-tlc",
    is_flag=True,
    help="Also let TLC explore spec/tla/raft.tla, the same system (needs raft-ref[tla] and Java).",
)
@click.pass_context
def bench_command(
    context: click.Context,
    *,
    size: Size,
    json_path: Path | None,
    against_tlc: bool,
) -> int:
    """Measure the engines on this machine, in one run.

    The reference engine and the compiled one, the latter with and without symmetry, with one worker
    and with two, explore the same configurations of three servers one after the other; their
    results must be equal. "faster" compares transitions a second with the reference engine on the
    same configuration. Then the reductions: they must keep the verdict, and "fewer" is how many
    times fewer states they have than the full space. On FIFO links, that is the symbolic engine,
    and "fewer" compares what it stores.

    Last, one search is profiled: undisturbed, resumed from a checkpoint, and with --spill.

    Exit codes: 0 measured; 2 usage, or it could not be measured.
    """
    if subcommand_follows(context):
        return 0
    require_writable(json_path)
    if against_tlc:
        _require_tlc()
    prepare_explorer()
    with live_progress(STARTING) as on_progress:
        measurements = list(measure(size, on_progress))
        profiles = list(profile_engine(size, on_progress))
    with live_progress("TLC") if against_tlc else nullcontext():
        comparisons = list(compare_with_tlc(size)) if against_tlc else []
    report = BenchReport(
        size=size, measurements=measurements, profiles=profiles, against_tlc=comparisons
    )
    if write_json(report, json_path):
        show_table(engines_table(measurements))
        show_table(profiles_table(profiles))
        if comparisons:
            show_table(tlc_table(comparisons))
    return 0


@bench_command.command("cluster")
@click.option(
    "--clients",
    type=click.IntRange(1, 10_000),
    multiple=True,
    default=(1, 20, 100),
    help="Concurrent clients; may be given several times.",
)
@click.option(
    "--seconds",
    type=POSITIVE,
    default=5.0,
    help="The duration of each measurement.",
)
@click.option(
    "--against-etcd",
    is_flag=True,
    help="Also measure writes and linearizable reads beside three servers of the etcd on the path, "
    "and etcd's writes through raft-ref record etcd.",
)
@json_option
def cluster_command(
    *, clients: tuple[int, ...], seconds: float, against_etcd: bool, json_path: Path | None
) -> int:
    """Measure a live cluster (needs raft-ref[cluster]).

    Three servers on loopback make every write durable, and each client writes one thing after the
    other. Also measured: the share of each activity in the leader's time, and how long a server
    that was down takes to catch up.

    Exit codes: 0 measured; 2 usage, or it could not be measured.
    """
    require_writable(json_path)
    with complaining():  # its dependencies are an extra
        from model_check.cli.bench_cluster import bench_cluster

        bench_cluster(clients, seconds, json_path, against_etcd=against_etcd)
    return 0


@bench_command.command("conform")
@click.argument("names", nargs=-1, metavar="[LIBRARY[@VERSION]|COMMIT]...")
@against_option
@click.option(
    "--bugs",
    type=click.IntRange(1, len(SLIPS)),
    default=len(SLIPS),
    help="Without names: the number of one-line bugs to try.",
)
@click.option(
    "--seconds",
    type=POSITIVE,
    default=30.0,
    help="The budget of each run of conform. With names, it is in processor time.",
)
@click.option(
    "--seed",
    "seeds",
    type=click.IntRange(0),
    multiple=True,
    default=(0, 1, 2, 3, 4),
    help="With names: a seed to measure on; may be given several times.",
)
@click.option(
    "--subject",
    metavar="ARGUMENTS",
    multiple=True,
    help="Also measure conform with these arguments, such as '--library raft-rs'. Give it a second "
    "time if the other installation needs other ones.",
)
@json_option
def conform_command(
    *,
    names: tuple[str, ...],
    against: str | None,
    bugs: int,
    seconds: float,
    seeds: tuple[int, ...],
    subject: tuple[str, ...],
    json_path: Path | None,
) -> int:
    """Measure how fast conform judges steps, and how soon it finds a bug.

    It runs on the core behind its adapter, with the features of a library in production:
    unchanged, and then with each of a few bugs of one line. Then check runs on the core in process.

    With names as arguments, it times the random searches on a library's bugs instead, with and
    without simulation in the adapter. LIBRARY@VERSION names the known findings of a release, COMMIT
    a bug of bench bugs --list, and LIBRARY both kinds. Each release or commit takes a build, and up
    to twice --seconds for each seed.

    Exit codes: 0 measured; 2 usage, or it could not be measured; 4 interrupted, or an adapter
    failed during a search.
    """
    require("adapters")
    require_writable(json_path)
    if names:
        refuse(given("against", "bugs", "subject"), "does not apply to a library or a commit")
        return bench_searches(names, sorted({*seeds}), seconds, json_path)
    refuse(given("seeds"), "needs a library or a commit")
    with _measuring() as on_progress:
        commands = _installations(against)
        subjects = _subjects(subject, len(commands))
        speeds = measure_oracles(commands, SLIPS[:bugs], seconds, on_progress, subjects)
    functions = [slip.function for slip in SLIPS[:bugs]]
    report = ConformBenchReport(budget=seconds, bugs=functions, installations=speeds)
    if write_json(report, json_path):
        show_table(conform_table(speeds))
    return 0


def _subjects(texts: Sequence[str], count: int) -> list[list[str]]:
    """The arguments for each of ``count`` installations."""
    try:
        subjects = [*map(shlex.split, texts)]
    except ValueError as error:
        raise click.BadParameter(str(error), param_hint="--subject") from None
    if len(subjects) > count or not all(subjects):
        raise click.BadParameter(
            "give arguments of conform, at most once for each installation", param_hint="--subject"
        )
    return (subjects * count)[:count]


@bench_command.command("bugs")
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
    json_path: Path | None,
) -> int:
    """Measure how many of the libraries' real bugs conform finds.

    Each bug is an upstream fix that is undone in a copy of a release. It is found if conform fails
    --against that release. Each bug takes a build, and a check up to its first new finding; name
    libraries or commits to try only some.

    Exit codes: 0 measured; 2 usage; 4 a check was inconclusive, or a build failed.
    """
    try:
        bugs, own = select_bugs(names), OwnAdapter(project) if project else None
    except LibraryError as error:
        raise click.ClickException(str(error)) from None
    if only_lists:
        refuse(
            given("depth", "seed", "keep", "workers", "project", "json_path"),
            "does not apply to --list",
        )
        show_table(corpus_table(bugs))
        return 0
    require("adapters")
    require_writable(json_path)
    if own and len({library for library, _ in bugs}) > 1:
        raise click.UsageError("an adapter fits one library: with --project, name that library")
    if keep is not None and keep.exists():  # its old reports would count
        raise click.BadParameter(f"{keep} exists: name a new directory", param_hint="--keep")
    with TemporaryDirectory() as temporary, _measuring() as on_progress:
        work, options = keep or Path(temporary), [f"--depth={depth}", f"--seed={seed}"]
        options += [f"--workers={workers}"] if workers else []
        with usable(work):
            speeds = compare_speeds(own, bugs, work) if own else []
            results = list(measure_bugs(bugs, options, work, on_progress, own))
    report = BugsBenchReport(depth=depth, seed=seed, results=results, simulation=speeds)
    if write_json(report, json_path):
        show_table(results_table(results))
        show_table(totals_table(results))
        if speeds:
            show_table(speeds_table(speeds))
    is_decided = all(result.outcome in ("found", "missed") for result in results)
    return 0 if is_decided else EXIT_INCONCLUSIVE


@bench_command.command("trace")
@against_option
@click.option(
    "--lines", type=click.IntRange(1000), default=100_000, help="The length of each trace."
)
@json_option
def traces_command(*, against: str | None, lines: int, json_path: Path | None) -> int:
    """Measure how fast trace judges long traces that show everything.

    They are recorded from the core. The times are processor seconds of the whole command. The last
    column shows how the time grows with ten times the lines.

    Exit codes: 0 measured; 2 usage, or it could not be measured.
    """
    require_writable(json_path)
    with _measuring() as on_progress:
        speeds = list(measure_traces(_installations(against), lines, on_progress))
    if write_json(TraceBenchReport(traces=speeds), json_path):
        show_table(traces_table(speeds))
    return 0


@bench_command.command("wire")
@against_option
@click.option(
    "--lines", type=click.IntRange(1000), default=1_000_000, help="The length of the longer wire."
)
@json_option
def wires_command(*, against: str | None, lines: int, json_path: Path | None) -> int:
    """Measure how fast wire judges recorded messages, and in how much memory.

    Every AppendEntries has a new entry, which all three servers apply. The times are processor
    seconds of the whole command, in the fastest of three turns. A wire of a tenth of the lines
    shows how the memory grows.

    Exit codes: 0 measured; 2 usage, or it could not be measured.
    """
    require_writable(json_path)
    with _measuring() as on_progress:
        speeds = list(measure_wires(_installations(against), lines, on_progress))
    if write_json(WireBenchReport(wires=speeds), json_path):
        show_table(wires_table(speeds))
    return 0


@bench_command.command("linearizable")
@against_option
@click.option(
    "--operations",
    type=click.IntRange(1, 10_000_000),
    default=1_000_000,
    help="The size of the largest history.",
)
@click.option("--seconds", type=POSITIVE, default=120.0, help="The budget of each check.")
@json_option
def linearizable_command(
    *, against: str | None, operations: int, seconds: float, json_path: Path | None
) -> int:
    """Measure how long linearizable takes, with its start and the reading of the file.

    The histories are a small one, a large one, one like Jepsen's, and one that is not
    linearizable. ">" marks a time after which the check gave up.

    Exit codes: 0 measured; 2 usage, or it could not be measured.
    """
    require_writable(json_path)
    commands = _installations(against)
    with _measuring() as on_progress:
        speeds = measure_histories(commands, operations, seconds, on_progress)
    if write_json(HistoryBenchReport(installations=commands, histories=speeds), json_path):
        show_table(histories_table(speeds))
    return 0


@bench_command.command("ray")
@click.option(
    "--size",
    type=click.Choice(SIZES),
    default="medium",
    help="small: 100,000 states. medium: 10 million. large: 100 million.",
)
@json_option
def ray_command(*, size: Size, json_path: Path | None) -> int:
    """Compare Ray's actors with threads on this machine (needs raft-ref[ray]).

    Two threads, two actors, one actor, and actors on two and three simulated nodes do the same
    search. A speed is states a second, as a share of those of the threads.

    Exit codes: 0 measured; 2 usage, or it could not be measured.
    """
    require("ray")
    require_writable(json_path)
    prepare_explorer()
    with live_progress(STARTING) as on_progress:
        searches = list(compare_with_threads(size, on_progress))
    if write_json(RayBenchReport(searches=searches), json_path):
        show_table(ray_table(searches))
    return 0


def _installations(against: str | None) -> list[Sequence[str]]:
    """The command of this installation, and that of ``--against`` if it was given."""
    try:
        return [THIS, *filter(None, [shlex.split(against or "")])]
    except ValueError as error:
        raise click.BadParameter(str(error), param_hint="--against") from None


@contextmanager
def _measuring() -> Iterator[Callable[[str], None]]:
    """Show what is being measured, and report an installation that fails."""
    try:
        with live_status(STARTING) as on_progress:
            yield on_progress
    except BenchFailed as failed:
        raise click.ClickException(str(failed)) from None


def _require_tlc() -> None:
    try:
        require_tlc()
    except TlcMissing as missing:
        raise click.ClickException(f"--against-tlc: {missing}") from None
