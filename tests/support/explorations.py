"""Small explorations of adapters by ``conform explore``."""

import json
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest
from jsonschema import Draft202012Validator

from model_check.output.report import Report, as_json
from model_check.raft.bounds import Bounds
from model_check.raft.check import Means, Setup
from model_check.raft.setup import NetworkName
from model_check.stepped.exploring.exploration import Conformance, conform
from model_check.stepped.protocol import process
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import AdapterProcess
from model_check.stepped.setup import AdapterSetup
from spec import formats
from tests.support.paths import SUPPORT, TESTS
from tests.support.untested import REPORTS

TOY = (sys.executable, str(TESTS / "peers/toy/adapter.py"))
MISBEHAVING = (sys.executable, str(SUPPORT / "misbehaving.py"))
ONE_WORKER = Means(workers=1)


def explore(
    command: tuple[str, ...],
    bounds: Bounds,
    *,
    network: NetworkName = "replayable",
    means: Means = ONE_WORKER,
    table: Path | None = None,
    step_timeout: float = 10.0,
    **options: str,
) -> Conformance:
    adapter = Adapter(
        command=command,
        servers=bounds.servers,
        options=tuple(options.items()),
        step_timeout=step_timeout,
    )
    space = Setup(bounds=bounds, network=network)
    setup = AdapterSetup(adapter=adapter, space=space, allow_untested=REPORTS)
    return conform(setup, means=means, table=table)


def valid(report: Report) -> bool:
    Draft202012Validator(formats.schema("conform_report")).validate(json.loads(as_json(report)))
    return True


SAFE = Bounds(servers=2, values=1, max_log=1)


def skip_waiting(monkeypatch: pytest.MonkeyPatch, *, is_alive: bool) -> None:
    """The step timeout passes as soon as an adapter says that it sleeps.

    If it ``is_alive`` after its output has ended, the wait for its exit is short.
    """
    now, asleep, serve_pipe = 0, set(), AdapterProcess._serve_pipe

    def monotonic() -> int:
        nonlocal now
        now += 60 * any(each.returncode is None for each in asleep)
        return now

    def serve(self: AdapterProcess, pipe: int) -> bool:
        is_open = serve_pipe(self, pipe)
        if "sleeping" in self._last_lines():
            asleep.add(self._process)
        if not is_open and is_alive:
            self._timeout = 0.01
        return is_open

    monkeypatch.setattr(process, "time", SimpleNamespace(monotonic=monotonic))
    monkeypatch.setattr(AdapterProcess, "_serve_pipe", serve)
