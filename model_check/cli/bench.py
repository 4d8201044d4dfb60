"""``raft-ref bench`` and its subcommands: their options and output. `model_check.bench`
measures."""

from contextlib import nullcontext
from pathlib import Path

import click

from model_check.bench.engines import SIZES, Size, compare_with_tlc, measure
from model_check.bench.explorations import measure_explorations
from model_check.bench.histories import measure_histories
from model_check.bench.on_ray import compare_with_threads
from model_check.bench.profile import profile_engine
from model_check.bench.proofs import measure_proofs
from model_check.bench.report import (
    BenchReport,
    HistoryBenchReport,
    ProofBenchReport,
    RayBenchReport,
    TraceBenchReport,
    WireBenchReport,
)
from model_check.bench.text import (
    engines_table,
    explorations_table,
    histories_table,
    profiles_table,
    proofs_table,
    ray_table,
    tlc_table,
    traces_table,
    wires_table,
)
from model_check.bench.tlc import TlcMissing, require_tlc
from model_check.bench.traces import measure_traces
from model_check.bench.wires import measure_wires
from model_check.cli.bench_conform import bugs_command, conform_command
from model_check.cli.cluster.errors import complaining
from model_check.cli.options.bench import against_option, installations, measuring
from model_check.cli.options.common import json_option
from model_check.cli.options.values import POSITIVE
from model_check.cli.output import show_table, write_json
from model_check.cli.status_line import STARTING, live_progress, prepare_explorer
from model_check.cli.subcommands import subcommand_follows
from raft_ref.support.systems import require


@click.group("bench", invoke_without_command=True, subcommand_metavar="[COMMAND]")
@click.option(
    "--size",
    type=click.Choice(SIZES),
    default="medium",
    help="small: a minute, 180,000 states. medium: some minutes, 5 million. large: half an hour, "
    "160 million states, 8 GiB.",
)
@json_option
@against_option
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
    against: str | None,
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

    With --against, both installations also run a large search with one worker and with two, and the
    README's counterexample before they have compiled anything. That takes ten minutes.

    Exit codes: 0 measured; 2 usage, or it could not be measured.
    """
    if subcommand_follows(context):
        return 0
    if against_tlc:
        _require_tlc()
    compared = installations(against) if against and against.strip() else []
    with measuring() as on_status:
        costs = [measure_explorations(each, size, on_status) for each in compared]
    prepare_explorer()
    with live_progress(STARTING) as on_progress:
        measurements = list(measure(size, on_progress))
        profiles = list(profile_engine(size, on_progress))
    with live_progress("TLC") if against_tlc else nullcontext():
        comparisons = list(compare_with_tlc(size)) if against_tlc else []
    report = BenchReport(
        size=size,
        measurements=measurements,
        profiles=profiles,
        against_tlc=comparisons,
        against=costs,
    )
    is_stdout_free = write_json(report, json_path)
    if is_stdout_free:
        show_table(engines_table(measurements))
        show_table(profiles_table(profiles))
        if comparisons:
            show_table(tlc_table(comparisons))
        if costs:
            show_table(explorations_table(*costs))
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
    with complaining():  # its dependencies are an extra
        from model_check.cli.bench_cluster import bench_cluster

        bench_cluster(clients, seconds, json_path, against_etcd=against_etcd)
    return 0


bench_command.add_command(conform_command)
bench_command.add_command(bugs_command)


@bench_command.command("prove")
@click.option(
    "--servers",
    "sizes",
    type=click.IntRange(2, 9),
    multiple=True,
    default=(3, 4, 5),
    help="A size of cluster; may be given several times.",
)
@json_option
def proofs_command(*, sizes: tuple[int, ...], json_path: Path | None) -> int:
    """Measure how long prove takes for a user's Raft (needs raft-ref[proof]).

    The Rafts are the tutorial's, which is mutable, and a pure one with its own types. The times are
    processor seconds of a whole command for each size, and the memory is that of its largest
    process.

    Exit codes: 0 measured; 2 usage, or it could not be measured.
    """
    with measuring() as on_progress:
        costs = list(measure_proofs(sizes, on_progress))
    is_stdout_free = write_json(ProofBenchReport(proofs=costs), json_path)
    if is_stdout_free:
        show_table(proofs_table(costs))
    return 0


@bench_command.command("trace")
@against_option
@click.option(
    "--lines", type=click.IntRange(1000), default=100_000, help="The length of each trace."
)
@json_option
def traces_command(*, against: str | None, lines: int, json_path: Path | None) -> int:
    """Measure how fast trace judges long traces that show everything.

    They are recorded from the core. The times are processor seconds of the whole command. The last
    column shows how the time grows with ten times the lines. The last row is for raft-ref schedule.

    Exit codes: 0 measured; 2 usage, or it could not be measured.
    """
    with measuring() as on_progress:
        speeds = list(measure_traces(installations(against), lines, on_progress))
    is_stdout_free = write_json(TraceBenchReport(traces=speeds), json_path)
    if is_stdout_free:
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
    with measuring() as on_progress:
        speeds = list(measure_wires(installations(against), lines, on_progress))
    is_stdout_free = write_json(WireBenchReport(wires=speeds), json_path)
    if is_stdout_free:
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
    commands = installations(against)
    with measuring() as on_progress:
        speeds = measure_histories(commands, operations, seconds, on_progress)
    is_stdout_free = write_json(
        HistoryBenchReport(installations=commands, histories=speeds), json_path
    )
    if is_stdout_free:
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
    prepare_explorer()
    with live_progress(STARTING) as on_progress:
        searches = list(compare_with_threads(size, on_progress))
    is_stdout_free = write_json(RayBenchReport(searches=searches), json_path)
    if is_stdout_free:
        show_table(ray_table(searches))
    return 0


def _require_tlc() -> None:
    try:
        require_tlc()
    except TlcMissing as missing:
        raise click.ClickException(f"--against-tlc: {missing}") from None
