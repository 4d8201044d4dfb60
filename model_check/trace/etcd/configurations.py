"""Reconstructs the membership changes in a *trace* of etcd's Raft, its log of its own events.

The trace checker needs the voters of each configuration entry to count quorums, but etcd logs no
entries. It logs a proposed change as the event ``ChangeConf``, and a server's current voters as the
field ``conf``.

A ``ChangeConf`` names the servers to add and remove. Its outcome is not logged: a joint
configuration, a direct change, or none if the application cancels it. `Configurations` finds it in
three passes. It rebuilds the configuration entries of each leader: those inherited from an earlier
leader, and its own. It credits the ``conf`` of each line to the last such entry that the server has
committed. Each entry then takes the outcome that servers reported; any other ``conf`` breaks
MEMBERS-APPLIED.

No line has the index that is applied. `applying` takes that of the last committed configuration
entry with the voters that the server shows. Learners are in no line, so entries name none.
"""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field

from model_check.trace.etcd.lines import (
    STARTING,
    EtcdEvent,
    PlacedEvent,
    members_in,
    number_of,
    numbers_of,
)
from model_check.trace.steps import Place
from raft_ref import NOOP, Entry, Index, NodeId, Term
from raft_ref.types import Members

NO_MEMBERS = Members(frozenset())
"""The configuration of a server that joins, or replays its log from the first entry."""
COUNTING_ROLES = ("StateCandidate", "StateLeader")
"""The roles in which a server counts a quorum. In these, it never replays old configurations."""


@dataclass(slots=True, eq=False)
class ConfigurationEntry:
    """A configuration entry in the log of some leader."""

    index: Index
    term: Term
    members: Members
    """Until `resolve` is called: the leader's members when it appended the entry."""
    votes: dict[NodeId, bool] = field(default_factory=dict)
    """For each server that the change names, whether it becomes a voter."""
    shown: dict[Members, bool] = field(default_factory=dict)
    """The configurations that servers reported while this was their last committed configuration
    entry. The value is True if a leader or candidate reported it."""

    @property
    def entry(self) -> Entry:
        """The log entry that is passed to the rules."""
        return Entry(self.term, NOOP, self.members)

    def resolve(self, earlier: Sequence[Members]) -> None:
        """Set `members` to the outcome that servers reported: joint, changed directly, or
        unchanged.

        ``earlier`` lists the preceding configurations. A follower that reports one of them is
        ignored, because it may be lagging.
        """
        old = earlier[-1]
        voters = frozenset(
            each for each in {*old.voters, *self.votes} if self.votes.get(each, True)
        )
        outcomes = (
            each
            for each in (Members(voters, old.voters), Members(voters))
            if each != old and each in self.shown and (self.shown[each] or each not in earlier)
        )
        self.members = next(outcomes, old)


@dataclass(slots=True)
class _Leadership:
    """The configuration entries of the leader of one term."""

    source: Term = 0
    """The term of the earlier leader whose log this leader held a prefix of when it was elected."""
    last_inherited: Index = 0
    own: list[ConfigurationEntry] = field(default_factory=list)


class Configurations:
    """The configuration entries in the logs of all leaders."""

    def __init__(self, events: Iterable[PlacedEvent]) -> None:
        """``events`` come from `changes.with_explicit_changes`, and are read several times."""
        self.bootstrapped: dict[str, list[ConfigurationEntry]] = {}
        """Each server's entries at the start of a new cluster: one for each first voter."""
        self.has_past = False
        """Whether a server ran before the trace, so that its log may hide configurations."""
        self._read_starts(events)
        leaderships = _leaderships(events)
        # First pass: `_logs[n]` has the configuration entries of the leader of `_terms[n]`.
        self._terms = [0]
        self._logs = [max(self.bootstrapped.values(), key=len, default=[])]
        for term, led in sorted(leaderships.items()):
            self._logs.append([*self._log(led.source, led.last_inherited), *led.own])
            self._terms.append(term)
        self._by_position = {(each.index, each.term): each for log in self._logs for each in log}
        # Second pass: credit the voters in each line to the last committed entry.
        for place, event in events if self._by_position else ():
            if (committed := self.committed(event)) and (members := members_in(place, event)):
                shown = committed[-1].shown
                shown[members] = shown.get(members, False) or event.role in COUNTING_ROLES
        # Third pass: settle each leader's own entries. `first` keeps the members before them all.
        first = {log[0]: log[0].members for log in self._logs if log}
        for term, log in zip(self._terms[1:], self._logs[1:], strict=True):
            for number in range(len(log) - len(leaderships[term].own), len(log)):
                log[number].resolve([first[log[0]], *(each.members for each in log[:number])])

    def committed(self, event: EtcdEvent) -> list[ConfigurationEntry]:
        """The configuration entries that the server of ``event`` knows to be committed. They are
        looked up in the log of the last leader up to its term (Leader Completeness)."""
        return self._log(event.state.term, event.state.commit)

    def appended(self, change: EtcdEvent) -> ConfigurationEntry:
        """The entry of a ``ChangeConf``."""
        return self._by_position[change.log + 1, change.state.term]

    def _log(self, term: Term, until: Index) -> list[ConfigurationEntry]:
        log = self._logs[bisect_right(self._terms, term) - 1]
        return log[: bisect_right(log, until, key=lambda each: each.index)]

    def _read_starts(self, events: Iterable[PlacedEvent]) -> None:
        loaded = set[str]()
        for place, event in _first_starts(events):
            entries = self.bootstrapped.get(event.nid)
            if event.name == "InitState" and event.log == 0:
                self.bootstrapped[event.nid] = []
            elif event.name == "BecomeFollower" and event.nid not in loaded:
                loaded.add(event.nid)
                self.has_past |= event.state.term > 0
            elif event.change.newconf and entries is not None and len(entries) < event.log:
                members = Members(numbers_of(place, event.change.newconf))
                entries.append(ConfigurationEntry(len(entries) + 1, event.state.term, members))


def _first_starts(events: Iterable[PlacedEvent]) -> Iterator[PlacedEvent]:
    """The lines of each server before it does anything but start."""
    seen = set[str]()
    running = set[str]()
    for place, event in events:
        if event.name not in STARTING or (event.name == "InitState" and event.nid in seen):
            running.add(event.nid)
        seen.add(event.nid)
        if event.nid not in running:
            yield place, event


def _leaderships(events: Iterable[PlacedEvent]) -> dict[Term, _Leadership]:
    found = defaultdict[Term, _Leadership](_Leadership)
    # `source` is the last term in which each server has acknowledged its whole log. `durable` is
    # the value of `source` at the server's last write, to which a restart returns.
    source = defaultdict[str, Term](int)
    durable = defaultdict[str, Term](int)
    for place, event in events:
        term = event.state.term
        message = event.msg
        match event.name:
            case "SendAppendEntriesResponse" if message and not message.reject:
                source[event.nid] = term if message.index == event.log else source[event.nid]
            case "Ready":
                durable[event.nid] = source[event.nid]
            case "InitState":
                source[event.nid] = durable[event.nid]
            case "BecomeLeader":
                found[term].source = source[event.nid]
                found[term].last_inherited = event.log
            case "ChangeConf":
                found[term].own.append(_proposed(place, event))
            case _:
                pass
    return found


def _proposed(place: Place, event: EtcdEvent) -> ConfigurationEntry:
    changes = event.change.changes
    votes = {number_of(place, each.nid): each.action == "AddNewServer" for each in changes}
    votes.pop(0, None)  # etcd ignores a change of server 0
    old = members_in(place, event) or NO_MEMBERS
    return ConfigurationEntry(event.log + 1, event.state.term, old, votes)
