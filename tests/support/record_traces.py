"""Records traces of the implementations behind the adapters of this repository.

    python -m tests.support.record_traces NAME COMMAND...

writes ``tests/traces/NAME.ndjson``: the trace of a random walk of the servers behind the adapter.
It conforms, or breaks a rule that a finding in ``docs/findings/`` describes.
"""

import sys
from collections.abc import Iterable, Iterator
from pathlib import Path

from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.monitored import step_of
from model_check.raft.system import RaftAction
from model_check.stepped.play.player import Player
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.observed import AdapterReplay
from model_check.stepped.protocol.process import STEP_TIMEOUT
from model_check.stepped.protocol.schedule import local_event
from model_check.stepped.setup import AdapterSetup
from tests.support.seeded_runs import random_runs
from tests.support.trace_writer import AnyStep, recorded

DIRECTORY = Path(__file__).parents[1] / "traces"


def record(command: tuple[str, ...], actions: list[RaftAction]) -> Iterator[bytes]:
    """The lines of the trace of a run that is played on an adapter."""
    adapter = Adapter(command=command, servers=3, step_timeout=STEP_TIMEOUT)
    player = Player(AdapterSetup(adapter=adapter, space=Setup(bounds=Bounds(servers=3))))
    try:
        run = player.play(actions).run
        hidden = player.reader.hidden
    finally:
        player.close()
    return trace_of(run, hidden, player.reader.init.features)


def trace_of(
    run: AdapterReplay, hidden: frozenset[str], features: Iterable[str]
) -> Iterator[bytes]:
    """The lines of the trace of a run behind an adapter."""
    return recorded(run.initial, _steps(run), hidden, sorted(features))


def _steps(run: AdapterReplay) -> Iterator[AnyStep]:
    for moment in run.moments:
        happened = local_event(moment.action)
        if happened is not None:
            yield step_of(moment, happened[1])


def main() -> None:
    """Record a trace."""
    name, *command = sys.argv[1:]
    DIRECTORY.mkdir(exist_ok=True)
    walk = [action for part in random_runs("random", Bounds(), 4, seed=1) for action in part]
    lines = record(tuple(command), walk)
    (DIRECTORY / f"{name}.ndjson").write_bytes(b"".join(lines))


if __name__ == "__main__":
    main()
