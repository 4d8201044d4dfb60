"""Building the real implementations of ``tests/peers``, and checking them."""

from __future__ import annotations

import subprocess
from collections.abc import Callable

import pytest

from model_check.oracle.adapter.cluster import Adapter
from model_check.oracle.learn.exploration import Conformance, conform
from model_check.oracle.play.campaign import Campaign, run_campaign
from model_check.oracle.play.plan import Plan, ScheduleKind
from model_check.oracle.setup import ForeignSetup
from model_check.raft.bounds import Bounds
from model_check.raft.check import Means, NetworkName, Setup
from spec.monitor.profiles import PROFILES
from spec.properties import PROPERTY_NAMES
from tests.support.paths import PEERS

Build = Callable[..., tuple[str, ...]]


@pytest.fixture(scope="session")
def build(tmp_path_factory: pytest.TempPathFactory) -> Build:
    """A function that installs and builds a peer once, and returns the command of its adapter."""
    built: dict[tuple[str, ...], tuple[str, ...]] = {}

    def build_peer(*peer: str) -> tuple[str, ...]:
        if peer not in built:
            target = tmp_path_factory.mktemp("-".join(peer))
            script = [str(PEERS / peer[0] / "build"), str(target), *peer[1:]]
            done = subprocess.run(script, capture_output=True, text=True, check=False)  # noqa: S603
            if done.returncode == 77:
                pytest.skip(done.stdout.strip())
            assert done.returncode == 0, done.stderr
            built[peer] = (str(target / "adapter"),)
        return built[peer]

    return build_peer


def explore(
    command: tuple[str, ...],
    bounds: Bounds,
    *,
    network: NetworkName = "replayable",
    properties: tuple[str, ...] = PROPERTY_NAMES,
    eager: bool = False,
    max_in_flight: int = 2,
    loss: bool = True,
    options: tuple[tuple[str, str], ...] = (),
    profile: str = "paper",
) -> Conformance:
    space = Setup(
        bounds=bounds,
        network=network,
        max_in_flight=max_in_flight,
        loss=loss,
        properties=properties,
        rules=True,
    )
    adapter = Adapter(
        command=command,
        servers=bounds.servers,
        options=options,
        step_timeout=10.0,
    )
    setup = ForeignSetup(adapter=adapter, space=space, profile=PROFILES[profile])
    return conform(setup, means=Means(eager=eager))


def play(
    command: tuple[str, ...],
    *kinds: ScheduleKind,
    walks: int = 100,
    network: NetworkName = "replayable",
    profile: str = "paper",
    options: tuple[tuple[str, str], ...] = (),
    escalates: bool = True,
) -> Campaign:
    space = Setup(bounds=Bounds(), network=network, max_in_flight=9, rules=True)
    adapter = Adapter(command=command, servers=3, options=options, step_timeout=10.0)
    setup = ForeignSetup(
        adapter=adapter, space=space, profile=PROFILES[profile], escalates=escalates
    )
    return run_campaign(setup, Plan(kinds=kinds, walks=walks))


PRE_VOTE = (("pre_vote", "true"),)


ASYNC_DISK = ("async_disk", "true")
