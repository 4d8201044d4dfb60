"""Works out whose votes and acknowledgements count in a Raft cluster whose members change (§6).

The input is a *wire*, a recording of the cluster's messages. It shows no server's state, so the
configurations are read from the entries that leaders send.

On construction, `Membership` finds the first voters, which are declared or inferred. It replays the
changes in each leader's log on them, which gives a list of configurations for each term. The checks
of elections then call `elects`, and those of commits `quorum_index`. Before they report a missing
quorum, they ask `inconclusive_reason_in` whether the voters are in doubt.

A configuration takes effect *on append*, as in the paper, or *on apply*, as in etcd. Messages show
neither moment, so any safe configuration that the server can have used is accepted. For example,
entry 5 adds d to the voters a, b and c. On append, entry 6 needs three of the four. On apply, a and
b suffice, since the leader may not have applied entry 5 yet; `replaced_voters` checks whether it
has. On append, a server may also count by an *unsent* change, which no message shows.

A change either lists all ``voters``, or has ``steps`` that each give one server a new status.
``incoming`` are a configuration's voters, and ``outgoing`` the old voters of a joint one.
``matches`` are match indexes by server. A ``share`` is the part of the voters that makes a quorum:
`HALF` or `MAJORITY`.

The *tree* has the leaders' logs, as far as their requests show them. `NO_TERM` is below every term
and index, and `ANY_INDEX` above.
"""

from collections.abc import Callable, Collection, Iterator
from copy import copy
from functools import lru_cache
from typing import NamedTuple

from model_check.wire.calls import NO_TERM, EntryIndexTerm, MemberChange, TappedRequest
from model_check.wire.checks import WireFindings, WithheldTopic
from model_check.wire.format import ClusterRecord, ServerLabel
from model_check.wire.logs import EntryTree
from model_check.wire.recording import WireRecording
from model_check.wire.voters import ANY_INDEX, HALF, MAJORITY, Matches, Voters

_DECLARE = 'write the first "voters" and when "changes" take effect in a line "cluster"'


class Configuration(NamedTuple):
    """The voters from the entry with index ``since`` and this ``term`` on."""

    since: int
    term: int
    voters: Voters


class _ShownChange(NamedTuple):
    """A membership change in an entry or a snapshot, and the line that shows it."""

    index_term: EntryIndexTerm
    change: MemberChange
    line: int


class Membership:
    """The configurations in all logs that the wire shows."""

    def __init__(self, wire: WireRecording, tree: EntryTree, findings: WireFindings) -> None:
        self._wire = wire
        self._tree = tree
        self._findings = findings
        self._cluster = cluster = wire.roster.cluster or ClusterRecord()
        self._names = {str(server): server for server in wire.servers} | wire.roster.ids
        """The servers, by each name or id under which an entry may refer to them."""
        entries = [_ShownChange(index_term, *shown) for index_term, shown in tree.changes.items()]
        entries = sorted(filter(self._is_after_start, entries), key=lambda entry: entry.index_term)
        has_steps = any(entry.change.voters is None for entry in entries)
        # Unless the recording declares otherwise, a Raft that looks like etcd changes on apply.
        is_etcd = has_steps or wire.messages.is_one_way
        self.is_on_apply = cluster.changes == "on_apply" if cluster.changes else is_etcd
        self._may_change = bool(entries or cluster.changes or is_etcd)
        """Whether the implementation may support changes, even if the wire shows none."""
        self._may_have_unsent_change = self._may_change and not self.is_on_apply
        """Whether a leader may already count by a change that no message has shown."""
        is_plain = not (self._may_change or wire.roster.has_non_voters)
        self.share = HALF if is_plain else MAJORITY
        """The share of the voters that a commit needs. Half of an even number is safe while the
        voters never change, since it intersects every majority."""
        self.least_share = HALF if self._may_have_unsent_change else self.share
        """The smallest share to accept if the leader may hold an unsent membership change."""
        self._changes = sorted(
            [*entries, *self._changes_in_snapshots()], key=lambda shown: shown.index_term
        )
        """The changes in all leaders' entries and snapshots, in the order of their indexes."""
        campaigns = sorted(wire.messages.campaigns.values(), key=lambda request: -request.line)
        self._first_holders = {request.index_term: request.sender for request in campaigns}
        """By term, the first candidate whose log ends in that term. If the term's leader sent
        nothing, this is that leader: its entries can spread only after it has campaigned again."""
        self._first = Voters(frozenset(cluster.voters or self._first_voters(entries)))
        self._configurations = lru_cache(64)(self._configurations_of)
        all_voter_sets = {self._first}
        for term in tree.leaders if self._changes else ():
            all_voter_sets.update(
                configuration.voters for configuration in self._configurations(term)
            )
        self.changes = len(all_voter_sets) - 1
        """The number of distinct configurations after the first."""
        # If half of the voters may commit, one of two voters is a quorum.
        most = 2 if self.least_share == HALF else 1
        self.sole_voters = {
            server
            for voters in all_voter_sets
            if len(voters.incoming) <= most
            for server in voters.incoming
        }
        """The servers that may at some time commit alone."""
        self.inconclusive_reason = next(
            self._reasons_for_unknown_voters(entries, all_voter_sets), ""
        )
        """The reason why the voters are uncertain, so that a missing quorum proves nothing; or
        empty."""
        if self.inconclusive_reason:
            findings.withhold("quorums", f"quorums are not checked: {self.inconclusive_reason}")
        elif not cluster.voters:
            self.inconclusive_reason = next(self._reasons_for_late_voters(entries), "")

    @property
    def inconclusive_topic(self) -> WithheldTopic:
        """The kind of evidence that is missing when `inconclusive_reason_in` gives a reason."""
        return "quorums" if self.inconclusive_reason else "hidden-change"

    def inconclusive_reason_in(self, term: int, is_quorum: Callable[[Membership], bool]) -> str:
        """Return why a missing quorum in ``term`` proves nothing; empty if it is a violation.

        ``is_quorum`` repeats the caller's test under another membership. If the recording began in
        a running cluster, it is tried with each server added to or removed from the first voters.
        """
        wire = self._wire
        if self.inconclusive_reason or not self._may_change:
            return self.inconclusive_reason
        start = wire.start_index
        vote_request = self._winning_request(term)
        if wire.begins_late:
            start = min(start, wire.origin_evidence.first_commit)
        log = self._tree.leaders.get(term)
        # A sole voter elects itself without messages.
        if log and vote_request is None and self._changes and log.first.sender in self.sole_voters:
            return "no RequestVote shows which configurations the leader has"
        terms = (term, vote_request.index_term) if vote_request else (term,)
        if any(self._tree.has_unsent_entry(leader_term, start) for leader_term in terms):
            return "an entry that no request carries may have changed the members"
        if wire.begins_late and any(is_quorum(self._toggled(server)) for server in wire.servers):
            return "a change of the members may have been under way when the wire began"
        return ""

    def may_hold(self, term: int, matches: Matches, index: int) -> bool:
        """Return whether a quorum holds ``index`` if the leader has appended a change but not sent
        it. For example, two of four voters are a majority once one of the others is removed."""
        if not self._may_have_unsent_change:
            return False
        old_voters = Voters(self._configurations(term)[-1].voters.outgoing)
        held_by_old = old_voters.quorum_index(matches, MAJORITY)
        return max(self.quorum_index(term, matches, HALF), held_by_old) >= index

    def of_candidate(self, request: TappedRequest | None, term: int) -> Voters:
        """Return the last configuration of the candidate of ``term``, whose RequestVote is
        ``request``."""
        shift = self._wire.origins.last.least
        return self._candidate_configurations(request, term, shift)[-1].voters

    def votes_for_itself(self, request: TappedRequest) -> bool:
        """Return whether a RequestVote implies its sender's own vote. A candidate that is no voter
        by its own log may ask for votes, but has none itself (dissertation §4.2.2)."""
        if self._may_have_unsent_change and self._has_unsent_tail(request):
            return False  # as a leader, it may have appended its own removal
        if not self._changes:
            return request.sender in self._first.everyone
        usable = self._usable_voters(request, request.term)
        return all(request.sender in voters.everyone for voters in usable)

    def at(self, term: int, index: int) -> Voters:
        """Return the voters at ``index`` in the log of the leader of ``term``."""
        return [config for config in self._configurations(term) if config.since <= index][-1].voters

    def last_change(self, term: int, index: int) -> int:
        """Return the index of the last change up to ``index`` in the log of the leader of ``term``;
        `NO_TERM` if there is none."""
        changes = (config.since for config in reversed(self._configurations(term)))
        return next((since for since in changes if since <= index), NO_TERM)

    def held_since(self, term: int, matches: Matches, since: int) -> int:
        """Return the highest index that a majority holds, of the voters at index ``since`` or of
        any later voters of the leader of ``term``."""
        first = self.last_change(term, since)
        usable = [config.voters for config in self._configurations(term) if config.since >= first]
        if self._may_have_unsent_change:
            usable.append(Voters(usable[-1].incoming))
        return max(voters.quorum_index(matches, MAJORITY) for voters in usable)

    def elects(
        self, votes: Collection[ServerLabel], request: TappedRequest | None, term: int
    ) -> bool:
        """Whether ``votes`` are a quorum for the candidate of ``term``, which sends ``request``."""
        if any(voters.include(votes) for voters in self._usable_voters(request, term)):
            return True
        # An entry that has never been sent may be the next configuration.
        # For example, two votes of four win if that entry removes one of the other two voters.
        may_hide = self._may_have_unsent_change and self._has_unsent_tail(request)
        return may_hide and Voters(self.of_candidate(request, term).incoming).include(votes, HALF)

    def quorum_index(self, term: int, matches: Matches, share: int) -> int:
        """Return the highest index that a quorum holds, in the log of the leader of ``term``.

        The configurations are tried from the last to the first, each for its own range of the log.
        On apply, the previous voters may also commit in that range, since the leader may lag behind
        its log. On append, the following voters may, since the leader may already have appended the
        next change.

        For example, entry 5 of this term adds d to a, b and c, and only a and b hold entries 5 and
        6. The result is 6 on apply, and 5 on append.
        """
        if not self._changes:
            return self._first.quorum_index(matches, share)
        configs = self._configurations(term)
        majority = max(share, MAJORITY)
        end = ANY_INDEX
        following = Voters(configs[-1].voters.incoming)
        for position in reversed(range(len(configs))):
            since, change_term, voters = configs[position]
            held_by_previous = NO_TERM
            if position > 0:
                held_by_previous = configs[position - 1].voters.quorum_index(matches, majority)
            if self.is_on_apply:
                index = held_by_previous
                # The leader can have applied the change only if the change may be committed.
                if index >= since or change_term < term:
                    index = max(index, voters.quorum_index(matches, majority))
            else:
                # The change itself may be committed before the leader has switched its voters.
                index = max(voters.quorum_index(matches, share), min(held_by_previous, since))
                # The leader can append the next change only if this change may be committed.
                if index >= since or change_term < term:
                    index = max(index, following.quorum_index(matches, majority))
            if index >= since:
                return min(index, end)
            end = since - 1
            following = voters
        return NO_TERM

    def _usable_voters(self, request: TappedRequest | None, term: int) -> Iterator[Voters]:
        """Yield the voters by which a candidate may count: its last configuration, and on apply
        also the one before. Each possible numbering of its lastLogIndex is tried."""
        count = 2 if self.is_on_apply else 1
        for shift in set(self._wire.origins.last):
            for config in self._candidate_configurations(request, term, shift)[-count:]:
                yield config.voters

    def _toggled(self, server: ServerLabel) -> Membership:
        """Return a copy in which ``server`` is added to the first voters, or removed from them."""
        other = copy(self)
        other._first = Voters(self._first.incoming ^ {server})
        other._configurations = lru_cache(64)(other._configurations_of)
        return other

    def _is_after_start(self, shown: _ShownChange) -> bool:
        """Return whether a change was made after the recording began. Older changes are still sent
        to new members, but the first voters already include them."""
        index, term = shown.index_term
        wire = self._wire
        return index > wire.start_index and not (
            wire.begins_late and term < wire.origin_evidence.first_term
        )

    def _changes_in_snapshots(self) -> Iterator[_ShownChange]:
        for index_term, (change, line) in self._wire.messages.snapshots.items():
            is_readable = not self._names.keys().isdisjoint(change.voters or ())
            shown = _ShownChange(index_term, change, line)
            if self._may_change and is_readable and self._is_after_start(shown):
                yield shown

    def _first_voters(self, entries: list[_ShownChange]) -> set[ServerLabel]:
        """Infer the first voters: all servers, except declared non-voters and those that entries
        add."""
        roster = self._wire.roster
        first = self._wire.origin_evidence.first
        voters = set(roster.lives)
        voters -= {server for server, up in roster.first_starts.items() if up.voter is False}
        # Reversed, so that each server's first change overwrites its later ones.
        first_steps = dict(reversed([step for entry in entries for step in entry.change.steps]))
        for name, becomes in first_steps.items():
            if (server := self._names.get(name)) is not None:
                # Judge by the server's first change. One that becomes a voter was none before. One
                # that becomes a learner is new if it appears after the first request; otherwise it
                # is taken for a demoted voter.
                is_late = first is not None and roster.named[server] > first.line
                if becomes == "voter" or (becomes == "learner" and is_late):
                    voters.discard(server)
        return voters

    def _reasons_for_unknown_voters(
        self, entries: list[_ShownChange], all_voter_sets: set[Voters]
    ) -> Iterator[str]:
        """Yield the reasons why the voters cannot be determined at all."""
        cluster = self._cluster
        roster = self._wire.roster
        all_have_ids = set(roster.ids.values()) >= roster.lives.keys()
        for _, change, line in entries:
            if not change.is_known:
                yield f"line {line} changes the members, but does not say how"
            elif change.voters is not None and not (cluster.voters and cluster.changes):
                yield f"line {line} has a configuration; {_DECLARE}"
            elif change.voters and self._names.keys().isdisjoint(change.voters):
                yield f'line {line} has a configuration whose servers are in no line "up"'
            for name, becomes in change.steps:
                if name not in self._names and not all_have_ids:
                    yield f'line {line} changes server {name}, which is in no line "up"'
                elif name not in self._names and becomes == "voter":
                    # etcd may refuse a change as it applies it.
                    self._findings.note(f"server {name} is added, but never heard of or counted")
        if roster.voter_changed_at and not entries:
            line = roster.voter_changed_at
            yield f'"voter" changes in line {line}, but no entry changes the members'
        all_have_voters = all(voters.incoming for voters in all_voter_sets)
        if self._wire.origin_evidence.first and not all_have_voters:
            yield f"a configuration has no voter; {_DECLARE}"

    def _reasons_for_late_voters(self, entries: list[_ShownChange]) -> Iterator[str]:
        """Yield a reason for each supposed first voter that appears only after the first election.
        A real voter would have been asked for its vote."""
        roster = self._wire.roster
        led = min((log.first.line for log in self._tree.leaders.values()), default=ANY_INDEX)
        changed = {self._names.get(name) for entry in entries for name, _ in entry.change.steps}
        for server, line in roster.named.items():
            is_marked = server in roster.first_starts and roster.first_starts[server].voter
            if line > led and server in self._first.incoming - changed and not is_marked:
                remedy = 'say in its line "up" if it is a "voter"'
                yield f"server {server} first appears in line {line}; {remedy}"

    def _configurations_of(self, term: int) -> list[Configuration]:
        """Return the configurations in the log of the leader of ``term``, oldest first."""
        found = [Configuration(NO_TERM, NO_TERM, self._first)]
        for index_term, change, _ in self._changes:
            if self._is_in_log(index_term, term):
                voters = self._changed(found[-1].voters, change)
                if voters != found[-1].voters:
                    found.append(Configuration(*index_term, voters))
        return found

    def _changed(self, old: Voters, change: MemberChange) -> Voters:
        """Return the voters after a change."""
        if change.voters is not None:
            halves = change.voters, change.outgoing
            return Voters(
                *(frozenset(self._names.get(name, name) for name in half) for half in halves)
            )
        voters = set(old.incoming)
        for name, becomes in change.steps:
            if name in self._names:
                (voters.add if becomes == "voter" else voters.discard)(self._names[name])
        outgoing = old.incoming if change.enters_joint else old.outgoing
        return Voters(frozenset(voters), frozenset() if change.leaves_joint else outgoing)

    def _is_in_log(self, index_term: EntryIndexTerm, leader_term: int) -> bool:
        """Return whether a leader has an entry. If its requests do not show that index, its
        RequestVote says which earlier leader's log it continues. Without either, assume that it has
        the entry."""
        index, term = index_term
        while term < leader_term:
            if found := self._tree.term_at(leader_term, index):
                return found[0] == term
            if (campaign := self._winning_request(leader_term)) is None:
                return True
            # The entry lies beyond the log with which this leader was elected.
            if index > campaign.index + self._wire.origins.last.least:
                return False
            leader_term = min(campaign.index_term, leader_term - 1)
        return term == leader_term

    def _winning_request(self, term: int) -> TappedRequest | None:
        """Return the RequestVote of the leader of ``term``, if it was recorded."""
        log = self._tree.leaders.get(term)
        leader = log.first.sender if log else self._first_holders.get(term)
        return None if leader is None else self._wire.messages.campaigns.get((leader, term))

    def _candidate_configurations(
        self, request: TappedRequest | None, term: int, shift: int
    ) -> list[Configuration]:
        """Return the configurations in a candidate's log, which ends at lastLogIndex plus
        ``shift``."""
        if request is None:
            return [config for config in self._configurations(term) if config.term < term]
        found = self._configurations(request.index_term)
        return [config for config in found if config.since <= request.index + shift] or found[:1]

    def _has_unsent_tail(self, request: TappedRequest | None) -> bool:
        """Return whether a candidate's log may have entries that no recorded request has carried.
        For example, it has lastLogIndex=8 of term 2, but requests carried term 2 only up to index
        7."""
        is_unknown = request is None
        start = self._wire.start_index
        while request and request.index > start:
            if request.index > self._tree.carried[request.index_term].highest:
                return True
            is_earlier = request.index_term < request.term
            request = self._winning_request(request.index_term) if is_earlier else None
        return is_unknown
