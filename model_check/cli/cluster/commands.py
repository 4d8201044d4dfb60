"""``raft-ref cluster``: run live servers, and test them.

Their dependencies are an extra of the package (``raft-ref[cluster]``), so they are imported only
when a command needs them.
"""

import sys
import tempfile
from collections.abc import Callable, Mapping
from contextlib import nullcontext
from dataclasses import dataclass
from pathlib import Path

import click

from model_check.adequacy import OF_SERVICE
from model_check.cli.cluster import admin
from model_check.cli.cluster.errors import complaining
from model_check.cli.exit_codes import EXIT_USAGE
from model_check.cli.options import usage
from model_check.cli.options.common import answer_html_option, jobs_option, json_option
from model_check.cli.options.groups import composite_field, pass_options
from model_check.cli.options.untested import untested_option
from model_check.cli.options.values import POSITIVE, CountOption, DurationOption
from raft_ref.cluster.io.limits import LIMIT_HELP

_nodes_option = click.option(
    "--nodes",
    "servers",
    type=CountOption(1, 9),
    default=3,
    help="Number of servers.",
)


_password_option = click.option(
    "--password",
    type=click.Path(dir_okay=False),
    help="A file with the password that clients must give (AUTH). Only its owner may have access "
    "to it.",
)


_trace_option = click.option(
    "--trace/--no-trace",
    "traces",
    default=True,
    help="Whether servers keep traces, which are checked. Without, a leader sends entries while it "
    "writes them, as it does by default in a live cluster.",
)


def _given(**options: str | None) -> dict[str, str]:
    return {name: value for name, value in options.items() if value is not None}


def _clients_option(default: int) -> Callable[[Callable[..., int]], Callable[..., int]]:
    return click.option(
        "--clients", type=CountOption(1, 100), default=default, help="Number of clients."
    )


def _require_empty(_context: object, _option: object, directory: Path | None) -> Path | None:
    if directory is not None and directory.exists() and any(directory.iterdir()):
        raise click.ClickException(f"{directory} is not empty; choose another directory")
    return directory


def _empty_dir_option(help_text: str) -> Callable[[Callable[..., int]], Callable[..., int]]:
    kind = click.Path(file_okay=False, path_type=Path)
    return click.option("--dir", "directory", type=kind, callback=_require_empty, help=help_text)


def _given_limits(context: click.Context) -> Mapping[str, str]:
    values = {name: context.params[name.replace("-", "_")] for name in LIMIT_HELP}
    return {name: value for name, value in values.items() if value is not None}


@dataclass(frozen=True, kw_only=True)
class _Limits:
    given: Mapping[str, str] = composite_field(
        [click.option(f"--{name}", help=text) for name, text in LIMIT_HELP.items()], _given_limits
    )
    """The limits for clients that the command line sets, by their names in a server's settings."""


@click.group("cluster", invoke_without_command=True)
@click.pass_context
def cluster_command(context: click.Context) -> None:
    """Run a live key-value store on the reference core, and test it.

    Clients use the Redis protocol, for example with redis-cli or redis-py, and connect to any
    server. The store has these commands of Redis, without their options: GET, SET, DEL, INCR,
    INCRBY, EXISTS, MGET, MSET; LPUSH, RPUSH, LPOP, RPOP, LRANGE, LLEN; SADD, SREM, SISMEMBER,
    SCARD, SPOP; HSET, HDEL, HGET, HLEN; ZADD, ZREM, ZPOPMIN, ZRANGE, ZCARD; and INFO. There are no
    transactions (with redis-py: pipeline(transaction=False)).

    CAS key old new is compare-and-set. RAFT.SESSION opens a session, and RAFT.CALL session sequence
    command is applied exactly once even if it is retried; the sequence numbers must ascend. A
    command has at most 1,000 words and 64 KiB, and a reply 1,000 items and 256 KiB.

    Exit codes: 0 success, 1 a test found a violation, 2 the cluster could not run, 4 inconclusive.
    """
    if context.invoked_subcommand is None:
        click.echo(context.get_help())


@cluster_command.command("node")
@click.option(
    "--config",
    "path",
    type=click.Path(dir_okay=False, path_type=Path),
    required=True,
    help="The settings, a TOML file; raft_ref/cluster/io/settings.py describes them.",
)
@_password_option
@pass_options(_Limits)
def node_command(limits: _Limits, /, *, path: Path, password: str | None) -> int:
    """Run one server, as a service, until SIGTERM or Ctrl-C. A leader first hands over.

    Writes its log to standard error, one JSON object per line. The limits for clients have the
    names and units of Redis: 64mb is 64 * 1024 * 1024 bytes, and 0 means no limit.

    Exit codes: 0 it was stopped or removed, 2 it could not start or continue, for example because
    its data is damaged or the disk is full.
    """
    with complaining():
        from raft_ref.cluster.io.logs import report_fatal_problem
        from raft_ref.cluster.io.server_process import ServiceError, serve
        from raft_ref.cluster.io.settings import read_settings

        settings = read_settings(path, {**_given(password=password), **limits.given})
        try:
            serve(settings)
        except ServiceError as error:
            report_fatal_problem(str(error), sys.stderr)
            return EXIT_USAGE
    return 0


@cluster_command.command("run")
@_nodes_option
@click.option(
    "--dir",
    "directory",
    type=click.Path(file_okay=False, path_type=Path),
    required=True,
    help="Directory for the state, logs and traces of the servers. A cluster that it already holds "
    "continues.",
)
@click.option("--budget", "max_seconds", type=DurationOption(), help="Stop after this time.")
@_password_option
@click.option(
    "--trace/--no-trace",
    default=True,
    help="Whether the servers of a new cluster write traces. Each ends at about 16 MB.",
)
@pass_options(_Limits)
def run_command(
    limits: _Limits,
    /,
    *,
    servers: int,
    directory: Path,
    max_seconds: float | None,
    password: str | None,
    trace: bool,
) -> int:
    """Run a cluster on this machine, with one process per server, until Ctrl-C.

    The limits for clients are those of raft-ref cluster node.

    Exit codes: 0 it was stopped, 2 it could not run.
    """
    with complaining():
        from model_check.cli.cluster.run import watch
        from raft_ref.cluster.io.local_cluster import LocalCluster, number_of_founders

        options = {**_given(password=password), **limits.given}
        if not usage.given("servers"):
            servers = number_of_founders(directory, options) or servers
        watch(LocalCluster(directory, servers, trace=trace, options=options), max_seconds)
    return 0


@cluster_command.command("demo")
@_empty_dir_option("Keep all files in this empty directory. By default, they are deleted.")
def demo_command(*, directory: Path | None) -> int:
    """Watch a cluster lose its leader, replace a server, and lose no data.

    Runs three servers on this machine, kills the leader and restarts it, and replaces a server
    while a client writes. Then checks the traces of all servers, as raft-ref trace does.

    Exit codes: 0 the traces conform, 1 they do not, 2 the cluster could not run, 4 inconclusive.
    """
    with (
        complaining(),
        tempfile.TemporaryDirectory(prefix="raft-ref-")
        if directory is None
        else nullcontext(str(directory)) as name,
    ):
        from model_check.cli.cluster.demo import play

        return play(Path(name)).exit_code


@cluster_command.command("torture")
@click.option(
    "--seconds",
    type=POSITIVE,
    default=60.0,
    help="Seconds during which faults happen. Starting, repair and checks take longer.",
)
@click.option("--seed", type=int, default=0, help="Determines the faults and their times.")
@_nodes_option
@_clients_option(8)
@_empty_dir_option("Keep all files in this empty directory. By default, only if a check fails.")
@_trace_option
@untested_option(OF_SERVICE)
@json_option
@answer_html_option
def torture_command(
    *,
    allow_untested: frozenset[str],
    traces: bool,
    seconds: float,
    seed: int,
    servers: int,
    clients: int,
    directory: Path | None,
    json_path: Path | None,
    html_path: Path | None,
) -> int:
    """Inject faults into a live cluster, then check that nothing was lost.

    Kills, stops, pauses and restarts servers, and with strace cuts their power. Proxies between
    them cut links, reset connections, and lose, repeat, delay and reorder messages. Servers take
    snapshots, an operator replaces them, and clients send requests all the time.

    Then all faults end, and these checks follow: the clients' history is linearizable, every
    acknowledged write is still there, every call in a session was applied exactly once, the traces
    of the servers conform to the rules, and all servers agree.

    The same seed gives the same faults, but their effect also depends on the machine.

    Exit codes: 0 all checks hold, 1 one is violated, 2 the cluster could not run, 4 inconclusive.
    """
    with complaining():
        from model_check.cli.cluster.torture import run_torture
        from raft_ref.cluster.torture.run import TortureScale

        scale = TortureScale(
            servers=servers, clients=clients, seconds=seconds, seed=seed, traces=traces
        )
        return run_torture(scale, directory, json_path, html_path, allow_untested)


@cluster_command.command("simulate")
@click.option("--runs", type=CountOption(1), default=1000, help="Number of runs.")
@click.option(
    "--seed",
    type=CountOption(0),
    default=0,
    help="Seed of the first run, which determines everything in it. Each further run takes the "
    "next number.",
)
@_nodes_option
@_clients_option(3)
@click.option(
    "--seconds",
    type=POSITIVE,
    default=3.0,
    help="Simulated seconds during which faults happen, in each run.",
)
@jobs_option("Number of runs at the same time.")
@_empty_dir_option(
    "Keep the history and the traces of the last run in this empty directory. By default, only if "
    "a check fails, which ends the command."
)
@_trace_option
@untested_option(OF_SERVICE)
@json_option
@answer_html_option
def simulate_command(
    *,
    allow_untested: frozenset[str],
    traces: bool,
    runs: int,
    seed: int,
    servers: int,
    clients: int,
    seconds: float,
    jobs: int,
    directory: Path | None,
    json_path: Path | None,
    html_path: Path | None,
) -> int:
    """Run the servers many times with a simulated clock, network and disk.

    The servers are the same as in a live cluster. Messages are lost, repeated and reordered, the
    network is partitioned, and servers pause, or crash and lose what was not yet on disk. They
    take snapshots, an operator adds and removes them, and clients send requests all the time.

    Then all faults end, and these checks follow: all servers agree, the
    clients' history is linearizable, every call in a session was applied exactly once, and the
    traces conform to the rules.

    A seed gives the same run on every machine: raft-ref cluster simulate --seed 17 --runs 1 repeats
    the run with seed 17, if all other options are the same.

    Exit codes: 0 all checks hold, 1 one is violated, 2 the cluster could not run, 4 inconclusive.
    """
    with complaining(is_live=False):
        from model_check.cli.cluster.simulate import run_simulations
        from model_check.cluster.simulated import Series
        from raft_ref.cluster.simulation import SimulationScale

        of_each = SimulationScale(
            servers=servers,
            clients=clients,
            seconds=seconds,
            snapshots=True,
            operator=True,
            traces=traces,
        )
        series = Series(scale=of_each, seed=seed, runs=runs)
        return run_simulations(series, jobs, directory, json_path, html_path, allow_untested)


for _command in admin.COMMANDS:
    cluster_command.add_command(_command)
