"""Real runs of a cluster, which must lie inside the proof and show that the code works at all.

All goals hold of a core that never sends a message. So ``proved`` needs runs that reach the
`MILESTONES`. Their servers run the code under proof, under the monitor of the rules. `cross_check`
compares each of their steps with the case of the proof that it belongs to.

The runs are the same on every machine. Each server in turn stands for election, takes requests and
restarts. One run starts late, with a high term and long logs.
"""

import random
from collections import defaultdict, deque
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache
from typing import NamedTuple, cast

from model_check.proof.core.effects import configs_with
from model_check.proof.core.models import StepInputs
from model_check.proof.core.random_runs import combinable, local_event
from model_check.proof.core.real_steps import Arguments, cases_in
from model_check.proof.core.replay import MonitoredServerRun, StepGivenUp, as_python
from model_check.proof.core.scope import READS, ProofCase, cases_of, cases_with_changes, has_changes
from model_check.proof.core.subject import ProofSubject
from raft_ref import (
    ClientRequest,
    ContactLost,
    ElectionTimeout,
    Entry,
    Event,
    HeartbeatTimeout,
    Leader,
    Log,
    Members,
    Message,
    NodeId,
    NodeState,
    PersistentState,
    Receive,
    Restart,
)
from raft_ref.features import features_of

ELECTION = "an election"
FOLLOWER_COMMIT = "a commit at a follower"
LATER_LEADER = "a later leader"
LOSING_RESTART = "a restart that loses volatile state"
MILESTONES = (ELECTION, FOLLOWER_COMMIT, LATER_LEADER, LOSING_RESTART)

HIGH_TERM = 2**64
LONG_LOG = 130
_SIZES = (3, 5, 4)
"""The sizes of cluster. Each further one is tried only if the milestones are not reached yet."""
_EVENTS_OF_FEATURES = 5
_MOST_DELIVERIES = 100


class RealStep(NamedTuple):
    """A step of a run, or its head, or one of its stages."""

    arguments: Arguments
    start: NodeState
    """The state before the whole step."""


@dataclass
class RealRuns:
    """The steps of the runs with some features, and what these runs have shown."""

    steps: Mapping[ProofCase, dict[RealStep, None]] = field(
        default_factory=lambda: defaultdict(dict)
    )
    reached: set[str] = field(default_factory=set)
    """The `MILESTONES` that some run has."""
    failure: str | None = None
    """Why a step lies outside the proof, whatever the formulas of its case say."""


class _OutsideProof(Exception):
    """A real step is none that the proof allows. The argument says why."""


def obstacle_in_runs(
    subject: ProofSubject, groups: Collection[frozenset[str]], seed: int
) -> str | None:
    """Why the runs with these ``groups`` of features allow no proof; None if they do."""
    every = [real_runs(subject, features, seed) for features in groups]
    if failure := next((each.failure for each in every if each.failure), None):
        return failure
    absent = [name for name in MILESTONES if not any(name in each.reached for each in every)]
    return f"no real run has {', or '.join(absent)}" if absent else None


@cache
def real_runs(subject: ProofSubject, features: frozenset[str], seed: int) -> RealRuns:
    """The runs for the cases with these features. If they allow changes, all servers have them."""
    found = RealRuns()
    chance = random.Random(seed)  # noqa: S311
    try:
        for size in subject.stated.sizes or _SIZES:
            for own, stored in _starts(features, size):
                _Cluster(subject, features, own, stored, found).run(chance)
            if found.reached.issuperset(MILESTONES):
                break
    except _OutsideProof as error:
        found.failure = str(error)
    return found


def _starts(
    features: frozenset[str], size: int
) -> Iterator[tuple[frozenset[str], list[PersistentState]]]:
    """Yield the features of each run, and what its servers have stored at its start."""
    # The two kinds of reads exclude each other.
    first, second = (combinable(features, frozenset({name})) for name in READS)
    yield first, [PersistentState()] * size
    if features and not has_changes(features):
        yield frozenset(), [PersistentState()] * size
    # A leader of a high term has appended many entries, and some have not reached the last server.
    count = LONG_LOG // 10 if has_changes(features) else LONG_LOG  # their steps search the log
    entries = tuple(Entry(HIGH_TERM, str(number)) for number in range(count))
    logs = [*[entries] * (size - 1), entries[:-3]]
    yield second, [PersistentState(HIGH_TERM, 1, Log(each)) for each in logs]


class _Cluster:
    """One run, which adds its steps and its milestones to some `RealRuns`."""

    def __init__(
        self,
        subject: ProofSubject,
        features: frozenset[str],
        turned_on: frozenset[str],
        stored: Sequence[PersistentState],
        found: RealRuns,
    ) -> None:
        self._subject = subject
        self._features = features
        self._found = found
        self._cases = {*(cases_with_changes if has_changes(features) else cases_of)(features)}
        self._has_features = bool(turned_on)
        self._is_new = not stored[0].current_term
        ids = frozenset(range(1, len(stored) + 1))
        first = Members(ids) if has_changes(features) else None
        try:
            configs = configs_with(turned_on, ids)
        except ValueError as error:
            raise _OutsideProof(f"no real run can have these features: {error}") from None
        self._servers = {
            config.id: MonitoredServerRun.start(subject, config, first, stored=own)
            for config, own in zip(configs, stored, strict=True)
        }
        self._network = deque[Message]()
        self._has_committed = False

    def run(self, chance: random.Random) -> None:
        """Let each server lead in turn. In a run that starts late, one leader suffices."""
        ids = [*self._servers]
        for own in ids if self._is_new else ids[:1]:
            self._lead(own, chance)
        for own in ids:  # perhaps only one server can win
            if self._is_new and self._has_committed and LATER_LEADER not in self._found.reached:
                self._elect(own)

    def _lead(self, own: NodeId, chance: random.Random) -> None:
        ids = [*self._servers]
        self._elect(own)
        self._give(own, ClientRequest(f"x{own}"))
        for _ in range(2):  # the second heartbeat brings the commit index
            self._give(own, HeartbeatTimeout())
            self._deliver()
        for _ in range(_EVENTS_OF_FEATURES * self._has_features):
            server = chance.choice([own, own, *ids])
            self._give(server, cast(Event, local_event(self._servers[server], chance)))
            self._deliver()
        # This entry is lost with its messages, so the next leader has to overwrite it.
        self._give(own, ClientRequest("é"))
        self._give(own, Restart())
        self._network.clear()

    def _elect(self, own: NodeId) -> None:
        for _ in range(3):  # an attempt may only tell it the term
            if not isinstance(self._servers[own].state.role, Leader):
                for server, run in self._servers.items():
                    if getattr(run.state.role, "in_contact", False):
                        self._give(server, ContactLost())
                self._give(own, ElectionTimeout())
                self._deliver()

    def _deliver(self) -> None:
        """Deliver messages until none is left. If they never end, the rest is lost."""
        for _ in range(_MOST_DELIVERIES):
            if self._network:
                message = self._network.popleft()
                self._give(message.destination, Receive(message))
        self._network.clear()

    def _give(self, server: NodeId, event: Event) -> None:
        before = self._servers[server]
        inputs = StepInputs(before.config, before.state, event)
        what = f"in a real run, the step of S{server} on {as_python(event, 4)}"
        try:
            after = self._servers[server] = before.after(event)
        except StepGivenUp:
            raise _OutsideProof(f"{what} does not end, or has a result of another type") from None
        if after is before:  # only an event of a feature that is off is not given to the step
            if self._subject.gets(type(event), features_of(before.config)):
                raise _OutsideProof(f"{what} raises MalformedEvent")
            return
        if after.breach:
            raise _OutsideProof(f"{what} fails: {after.breach.diagnosis}")
        with self._subject.in_force() as step:
            parts = cases_in(step, self._features, inputs)
        if not parts or any(case not in self._cases for case, _ in parts):
            raise _OutsideProof(f"{what} belongs to no case of the proof")
        for case, arguments in parts:
            self._found.steps[case][RealStep(arguments, before.state)] = None
        if any(each.destination not in self._servers for each in after.left):
            raise _OutsideProof(f"{what} sends a message to no server")
        self._network += after.left
        if self._is_new and len(self._servers) > 1:
            self._found.reached.update(self._milestones(before.state, event, after.state))

    def _milestones(self, before: NodeState, event: Event, after: NodeState) -> Iterator[str]:
        leads = isinstance(after.role, Leader)
        if leads and not isinstance(before.role, Leader):
            yield LATER_LEADER if self._has_committed else ELECTION
        if not leads and after.commit_index > before.commit_index:
            self._has_committed = True
            yield FOLLOWER_COMMIT
        if isinstance(event, Restart) and before.commit_index > 0 and after != before:
            yield LOSING_RESTART
