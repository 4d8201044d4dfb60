"""``raft-ref cluster run``: a cluster on this machine, and a table of its state."""

import shlex
import time
from collections.abc import Iterable, Iterator

import click
from rich.console import Console
from rich.live import Live

from model_check.cluster.status import Infos, table_of
from raft_ref.cluster.io.local_cluster import POLL_TIMEOUT, LocalCluster
from raft_ref.cluster.server.timers import Seconds

EVERY: Seconds = 0.5
"""How often the servers are asked for their state."""


def watch(cluster: LocalCluster, max_seconds: float | None) -> None:
    """Run a cluster until Ctrl-C, or for ``max_seconds``, and show its state.

    Raises:
        ServiceError: if all its servers have ended.
    """
    end = None if max_seconds is None else time.monotonic() + max_seconds
    first = cluster.members[min(cluster.members)]
    for problem in first.settings.warnings:
        click.echo(f"warning: {first.path}: {problem}", err=True)
    with cluster:
        for member in cluster.members.values():
            click.echo(f"{member} serves clients at {member.settings.client}")
        newest = cluster.members[max(cluster.members)]  # the first may have been removed
        port = newest.settings.client.port
        click.echo(f"try: redis-cli -p {port} set color blue; Ctrl-C stops the cluster")
        try:
            _show(cluster, end)
        except KeyboardInterrupt:
            click.echo("\nstopping")
    if first.settings.trace:
        traces = shlex.quote(str(cluster.directory))
        click.echo(f"to step through what they did: raft-ref explore --trace {traces}")
    click.echo("all servers have stopped")


def _show(cluster: LocalCluster, end: float | None) -> None:
    terminal = Console(highlight=False)
    if not terminal.is_terminal:
        _print_changes(cluster, _infos(cluster, end))
        return
    with Live(console=terminal, auto_refresh=False) as live:
        for infos in _infos(cluster, end):
            live.update(table_of(cluster, infos), refresh=True)


def _infos(cluster: LocalCluster, end: float | None) -> Iterator[Infos]:
    """Yield the state of the servers every `EVERY` seconds, and start newly added servers."""
    while end is None or time.monotonic() < end:
        for member in cluster.discover():  # raft-ref cluster add has written its settings
            member.start()
            click.echo(f"{member} serves clients at {member.settings.client}")
        cluster.require_any()
        yield {member.number: member.info(POLL_TIMEOUT) for member in cluster.members.values()}
        time.sleep(EVERY)


def _print_changes(cluster: LocalCluster, all_infos: Iterable[Infos]) -> None:
    """Without a terminal: print a line when there is a new leader, or a server has ended."""
    terms: set[str] = set()
    ended: set[int] = set()
    for infos in all_infos:
        for member in cluster.members.values():
            if not member.is_running and member.number not in ended:
                ended.add(member.number)
                click.echo(f"{member} has ended: {member.last_log_message()}")
        for number, info in infos.items():
            if info is not None and info["role"] == "leader" and info["term"] not in terms:
                terms.add(info["term"])
                click.echo(f"S{number} leads in term {info['term']}")
