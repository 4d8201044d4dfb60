"""Building the real implementations of ``tests/peers``, and checking them."""

import subprocess
from collections import Counter
from collections.abc import Callable
from contextlib import closing

import pytest

from model_check.kernel.actions import Occur
from model_check.raft.bounds import Bounds
from model_check.raft.check import Means, Setup
from model_check.raft.setup import NetworkName
from model_check.stepped.exploring.exploration import Conformance, conform
from model_check.stepped.play.campaign import Campaign, run_campaign
from model_check.stepped.play.player import Player
from model_check.stepped.play.selection import RunSelection, ScheduleKind, jobs
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.observed import AdapterReplay
from model_check.stepped.setup import AdapterSetup
from raft_ref import Leader, ReadRequest
from spec.monitor.profiles import PROFILES
from spec.properties import PROPERTY_NAMES
from spec.rules import RULES_BY_ID
from tests.support.paths import PEERS
from tests.support.untested import REPORTS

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
    reduce: bool = False,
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
        step_timeout=60,
    )
    setup = AdapterSetup(
        adapter=adapter, space=space, profile=PROFILES[profile], allow_untested=REPORTS
    )
    return conform(setup, means=Means(eager=eager, reduce=reduce))


def assert_reduced_alike(command: tuple[str, ...], bounds: Bounds, profile: str = "paper") -> None:
    """On FIFO links, it conforms in no fewer steps and no more states, and stores far fewer."""
    full, reduced = (
        explore(command, bounds, network="fifo", profile=profile, reduce=reduce, options=BASIC)
        for reduce in (False, True)
    )
    assert full.verdict == reduced.verdict == "conforms"
    assert full.steps_judged <= reduced.steps_judged
    assert full.exploration.states >= reduced.exploration.states
    assert full.exploration.states > 20 * reduced.exploration.orbits


def play(
    command: tuple[str, ...],
    *kinds: ScheduleKind,
    walks: int = 100,
    network: NetworkName = "replayable",
    profile: str = "paper",
    options: tuple[tuple[str, str], ...] = (),
    escalates: bool = True,
    ignored: frozenset[str] = frozenset(),
    servers: int = 3,
    voters: int | None = None,
) -> Campaign:
    bounds = Bounds(servers=servers, voters=voters)
    space = Setup(bounds=bounds, network=network, max_in_flight=9, rules=True, ignored=ignored)
    adapter = Adapter(command=command, servers=servers, options=options, step_timeout=60)
    setup = AdapterSetup(
        adapter=adapter,
        space=space,
        profile=PROFILES[profile],
        escalates=escalates,
        allow_untested=REPORTS,
    )
    workers = 1 if walks <= 100 else None  # they take longer to start than a few runs to play
    return run_campaign(setup, RunSelection(kinds=kinds, walks=walks, workers=workers))


def diagnoses(result: Campaign | Conformance) -> set[str]:
    """The first broken rule of each finding, or else the violated property."""
    return {
        each.breach.rule.id if each.breach else each.violation.property for each in result.findings
    }


def options_in(text: str) -> tuple[tuple[str, str], ...]:
    """The options in ``a b=2``; one without a value is true."""
    parts = (word.partition("=") for word in text.split())
    return tuple((name, value or "true") for name, _, value in parts)


def situations(
    command: tuple[str, ...], options: str, kind: ScheduleKind, walks: int, profile: str = "paper"
) -> Counter[str]:
    """How many runs reach each milestone, and ``read_at_stale_leader``. None may have a finding."""
    adapter = Adapter(command=command, servers=3, options=options_in(options), step_timeout=30)
    found = Counter[str]()
    space = Setup(bounds=Bounds(), rules=True)
    setup = AdapterSetup(adapter=adapter, space=space, profile=PROFILES[profile])
    with closing(Player(setup)) as player:
        plan = RunSelection(
            kinds=(kind,), walks=walks, features=frozenset(player.reader.init.features)
        )
        for run in (run for job in jobs(plan, 3) for run in job.runs):
            played = player.play(run)
            assert played.finding is None
            found.update(played.coverage.reached.keys())
            found["read_at_stale_leader"] += _reads_at_stale_leader(played.run)
    return +found


def _reads_at_stale_leader(run: AdapterReplay) -> bool:
    """Whether a read begins at a leader after an entry of a later term is committed."""
    committed_term = 0
    for moment in run.moments:
        assert moment.outcome is not None
        state = moment.outcome.state
        committed_term = max(committed_term, state.log.term_at(state.commit_index) or 0)
        is_read = isinstance(moment.action, Occur) and isinstance(moment.action.event, ReadRequest)
        if is_read and isinstance(state.role, Leader) and state.current_term < committed_term:
            return True
    return False


OF_SNAPSHOTS = {name for name, each in RULES_BY_ID.items() if each.group == "snapshot"}
OF_READS = {name for name, each in RULES_BY_ID.items() if each.group == "read"}
OF_MEMBERSHIP = {name for name, each in RULES_BY_ID.items() if each.group == "membership"}

BASIC = (("basic", "true"),)
"""Without any option, the adapters of real implementations turn on all features."""

PRE_VOTE = (("pre_vote", "true"),)


ASYNC_DISK = ("async_disk", "true")
