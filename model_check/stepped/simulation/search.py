"""A search that lets the adapter simulate runs, and checks the most surprising of them in full.

The adapter gives each returned run a *surprise*: roughly, how many similar steps had shown nothing
new before one of its steps did. For example, the first commit without a stored quorum, after
thousands with one, has a high surprise. A crash, a broken promise or a stall is *suspect*: it is
replayed at once. Other runs wait, since more surprising runs may follow, and the steps for replays
are limited.

A *promise* is a guarantee in the library's documentation, and a *stall* is a lack of progress once
the faults have ended. A run with the surprise `TRACED` has made the adapter's process hang or exit.
"""

from collections.abc import Callable, Iterator, Sequence
from math import ceil, inf
from random import Random
from typing import NamedTuple

from model_check.encoding.messages import AdapterMessage
from model_check.encoding.values import age_part
from model_check.raft.check import Setup
from model_check.simulator.guided.continuing import ContinuingSearch
from model_check.simulator.guided.large import Stratum
from model_check.simulator.run import Run
from model_check.simulator.situation_observer import SituationObserver
from model_check.stepped.protocol.replies import InitOk
from model_check.stepped.protocol.requests import SimulateRequest
from model_check.stepped.protocol.simulation import ReturnedRun
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.simulation.mixes import draw_mix, scripts_for
from model_check.stepped.simulation.replay import replayed_moves
from model_check.stepped.simulation.requests import TRACED, SimulationRequests

REQUEST_STEPS = 4_000
"""The most steps of one request, all of whose runs have the same settings."""
MIXES = 12
"""The number of *mixes*, or sets of random rates, in one request. Its runs take them in turn."""
SUSPECT = 1e9
"""The surprise above which a run is suspect."""
VERY_SURPRISING = 1e4
"""The surprise above which a run is replayed without waiting for better runs."""
WEIGHTS = {
    **dict.fromkeys(("effect", "answer", "log"), 1.0),
    **dict.fromkeys(("term", "durability"), 5.0),
    **dict.fromkeys(("content", "campaign", "change", "apply", "members", "vote"), 100.0),
    **dict.fromkeys(("election", "commit", "transfer", "receiver"), 300.0),
    **dict.fromkeys(("read", "truncation", "restart", "restore"), 3000.0),
}
"""The factor on the surprise for each aspect by which the adapter classifies steps. The first
aspects have thousands of classes, and keep showing more in a correct Raft. The last have so few
that all can be replayed."""
MIN_SURPRISE = 100.0
"""The surprise below which no run is returned. Guided runs check the common kinds of steps."""
TRIAL_STEPS = 100
"""The steps of the first request. All its runs are replayed, to test the adapter."""
MOST_WAITING = 150
"""The number of runs that wait for a replay. The least surprising are dropped."""
FIRST_SCALES = (0.2,) * 6 + (0.35,) * 6 + (0.5,) * 4
"""The relative sizes of the additional requests, and of their runs, with which a search for the
first finding begins. Most bugs show in a short run, and shortening takes quadratic time."""


def can_simulate(init: InitOk, space: Setup) -> bool:
    """Return whether an adapter offers simulations, and its runs can be verified in ``space``.
    They need the main fields of a state, elections, and a network that can lose messages."""
    has_all = init.provided >= {"current_term", "role", "log", "commit_index", "election_timeout"}
    return bool(init.simulation_speed) and has_all and (space.loss or space.network != "fifo")


def drawn_request(
    chance: Random, servers: AdapterServers, steps: int, min_surprise: float, scale: float = 1
) -> SimulateRequest:
    """Return a request to simulate, with a random seed and random rates; see `draw_mix`."""
    size = len(servers.initial)
    events = servers.custom_events.values()
    scripts = scripts_for(servers.reader.init.provided)
    return SimulateRequest(
        msg_id=0,
        seed=chance.getrandbits(48),
        steps=steps,
        min_surprise=min_surprise,
        weights=WEIGHTS,
        snapshot=age_part(servers.setup.age),
        network=servers.setup.network,
        max_in_flight=servers.setup.max_in_flight,
        scripts=(*scripts,),
        mixes=[draw_mix(chance, size, events, scripts, scale) for _ in range(MIXES)],
    )


def _share(surprise: float, progress: float) -> float:
    """Return the budget for replaying a run with this ``surprise``, as a multiple of the planned
    steps. ``progress`` is the share of the simulation that is done.

    For example, halfway through, an ordinary run is replayed only if less than a quarter of the
    steps is spent. Frequent old bugs must leave steps for a new bug.
    """
    if surprise > SUSPECT:
        return inf if surprise == TRACED else 10
    return 2 if surprise > VERY_SURPRISING else progress**2


class _WaitingRun(NamedTuple):
    """A simulated run that waits for its replay, with servers that have its settings."""

    returned: ReturnedRun
    servers: AdapterServers

    @property
    def priority(self) -> float:
        """The run's surprise, raised for a suspected stall so that it does not wait. The adapter
        only guesses at stalls, so an earlier run with the same symptom may have recovered."""
        return max(self.returned.surprise, 2 * VERY_SURPRISING if self.returned.heal else 0)


class SimulationSearch(ContinuingSearch[AdapterMessage]):
    """A search in which the adapter takes ``simulated`` steps by itself. The base class collects
    the violations."""

    _servers: AdapterServers

    def __init__(
        self, servers: AdapterServers, seed: str, before_each: Callable[[], None], simulated: int
    ) -> None:
        super().__init__(servers, seed, before_each)
        self._simulated = simulated
        self._requests = SimulationRequests()
        # A second's work at the most, so that a slow Raft answers within the step timeout.
        self._request_steps = max(
            1, min(REQUEST_STEPS, simulated, servers.reader.init.simulation_speed)
        )
        self._waiting: list[_WaitingRun] = []
        """The runs that wait for a replay, the most surprising last."""

    @property
    def unreplayed_suspects(self) -> int:
        """The number of suspect runs for whose replay no steps were left."""
        return sum(run.returned.surprise > SUSPECT for run in self._waiting)

    def _runs(self, steps: int, strata: Sequence[Stratum] = ()) -> Iterator[Run[AdapterMessage]]:
        """Yield the replayed runs, which have about this many ``steps``, or more if many runs are
        suspect or very surprising."""
        count = ceil(self._simulated / self._request_steps)
        waiting = self._waiting
        self._request(self._servers, TRIAL_STEPS, min_surprise=0)
        while waiting:
            yield self._replay(*waiting.pop())
        for scale in FIRST_SCALES[: count // 2] if self.ends_runs_at_witness else ():
            self._simulate(scale)
            yield from self._replays(steps, progress=0)
        done = 0
        while done < count:
            self._simulate()
            # A process that has ended has lost its other runs. The base class limits such waste.
            done += not waiting or waiting[-1].returned.surprise != TRACED
            yield from self._replays(steps, progress=done / count)

    def _replays(self, steps: int, progress: float) -> Iterator[Run[AdapterMessage]]:
        """Yield the replays of the waiting runs, as far as their `_share` of ``steps`` allows."""
        waiting = self._waiting
        while waiting:
            share = _share(waiting[-1].priority, progress)
            if share != inf and self.coverage.steps >= steps * share:
                return
            yield self._replay(*waiting.pop())

    def _simulate(self, scale: float = 1) -> None:
        """Send one request with drawn settings. Slower settings get fewer steps."""
        servers = self._servers.drawn(self._chance)
        waiting = self._waiting
        if not can_simulate(servers.reader.init, servers.setup):
            servers = self._servers
        speed = servers.reader.init.simulation_speed / self._servers.reader.init.simulation_speed
        steps = ceil(scale * min(speed, 1) * self._request_steps)
        # With many runs waiting, ask only for those that beat the least surprising one.
        is_full = len(waiting) >= MOST_WAITING // 2
        least = min(waiting[0].returned.surprise, SUSPECT) if is_full else MIN_SURPRISE
        self._request(servers, steps, least, scale)

    def _request(
        self, servers: AdapterServers, steps: int, min_surprise: float, scale: float = 1
    ) -> None:
        """Send one request, and add the returned runs to the waiting runs."""
        self._before_each()
        request = drawn_request(self._chance, servers, steps, min_surprise, scale)
        reply = self._requests.reply_to(request, servers)
        waiting = self._waiting
        self.coverage.simulated_steps += reply.steps
        waiting += (_WaitingRun(returned, servers) for returned in reply.returned)
        waiting.sort(key=lambda run: run.priority)
        del waiting[:-MOST_WAITING]

    def _replay(self, returned: ReturnedRun, servers: AdapterServers) -> Run[AdapterMessage]:
        """Replay a simulated run with all checks. A suspected stall gets a fault-free phase."""
        run = self._begin(servers).resume()
        coverage = self.coverage
        milestones = self._unreached_milestones(run)
        situations = run.observer(SituationObserver)
        for move in replayed_moves(returned, run):
            self._before_each()
            situation = situations.of_move(run, move)
            step = run.take(move)
            coverage.steps += 1
            if run.violated is not None and not self._goes_on_after(run):
                break
            if step is not None:
                self._note_step(step, situation)
                self._note_milestones(milestones, step, len(run.moves))
        coverage.runs += 1
        coverage.add_ended(run)
        if (phase := returned.heal) and self._healer and run.violated is None:
            self._healer.heal_once(run, phase.without.intersection(run.nodes), phase.workload)
        return run
