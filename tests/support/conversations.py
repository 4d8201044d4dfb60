"""The requests that each process of an adapter gets. The processes are those of `in_process`."""

import json
import sys
from dataclasses import dataclass, field

import pytest

from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.stepped.protocol import core
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.requests import encode_request
from model_check.stepped.setup import AdapterSetup
from tests.support import in_process
from tests.support.paths import PEERS, SUPPORT
from tests.support.untested import REPORTS

PROGRAMS = {
    "toy": PEERS / "toy/adapter.py",
    "prevote": PEERS / "toy_prevote/adapter.py",
    "reference": PEERS / "reference/adapter.py",
    "careless": SUPPORT / "careless_adapter.py",
    "membership": SUPPORT / "membership_adapter.py",
    "misbehaving": SUPPORT / "misbehaving.py",
    "settings": SUPPORT / "settings_adapter.py",
    "snapshots": SUPPORT / "snapshot_adapter.py",
    "vacuous": SUPPORT / "vacuous.py",
}


def setup_of(words: str, bounds: Bounds | None = None, **space) -> AdapterSetup:
    """``words`` are ``core`` or one of `PROGRAMS`, its arguments, and options: ``toy bug=x``."""
    name, *rest = words.split()
    program = core.COMMAND if name == "core" else (sys.executable, str(PROGRAMS[name]))
    bounds = bounds or Bounds()
    adapter = Adapter(
        command=(*program, *(each for each in rest if "=" not in each)),
        servers=bounds.servers,
        options=tuple(tuple(each.split("=")) for each in rest if "=" in each),
        step_timeout=60,
    )
    checked = Setup(bounds=bounds, **{"rules": True} | space)
    return AdapterSetup(adapter=adapter, space=checked, allow_untested=REPORTS)


@dataclass
class Conversation:
    """One process, after ``init``."""

    requests: list[dict] = field(default_factory=list)
    is_closed: bool = False

    @property
    def types(self) -> list[str]:
        return [each["type"] for each in self.requests]


@pytest.fixture
def conversations(monkeypatch):
    """One for each process that the test starts. Each must be closed at its end."""
    started: list[Conversation] = []

    def start(adapter):
        cluster, conversation = in_process.start(adapter), Conversation()
        exchange, close = cluster.exchange, cluster.close

        def exchanging(requests):
            conversation.requests += (json.loads(encode_request(each)) for each in requests)
            return exchange(requests)

        def closing():
            conversation.is_closed = True
            close()

        cluster.exchange, cluster.close = exchanging, closing
        started.append(conversation)
        return cluster

    monkeypatch.setattr(Adapter, "start", start)
    yield started
    assert all(each.is_closed for each in started), "a process is left running"
