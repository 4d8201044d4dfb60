"""Whose votes and acknowledgements count, at each point of a leader's log (§6).

The wire does not show when a server appends or applies a configuration. So a quorum may be that of
any configuration which the server can have used, and which is safe to use.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from copy import copy
from functools import lru_cache
from typing import NamedTuple

from model_check.wiretap.calls import NO_TERM, EntryPlace, MemberChange, TappedRequest
from model_check.wiretap.checks import WireFindings, WithheldTopic
from model_check.wiretap.format import ClusterRecord, ServerLabel
from model_check.wiretap.logs import EntryTree
from model_check.wiretap.recording import WireRecording
from model_check.wiretap.voters import ANY_INDEX, HALF, MAJORITY, Matches, Voters

_DECLARE = 'write the first "voters" and when "changes" take effect in a line "cluster"'


class Configuration(NamedTuple):
    """The voters from an entry on."""

    since: int
    term: int
    voters: Voters


class _ShownChange(NamedTuple):
    place: EntryPlace
    change: MemberChange
    line: int


class Membership:
    """The configurations in all logs that the wire shows."""

    def __init__(self, wire: WireRecording, tree: EntryTree, findings: WireFindings) -> None:
        self._wire, self._tree, self._findings = wire, tree, findings
        self._cluster = cluster = wire.roster.cluster or ClusterRecord()
        self._names = {str(each): each for each in wire.servers} | wire.roster.ids
        entries = [_ShownChange(place, *each) for place, each in tree.changes.items()]
        entries = sorted(filter(self._is_after_start, entries), key=lambda each: each.place)
        has_steps = any(each.change.voters is None for each in entries)
        is_etcd = has_steps or wire.messages.is_one_way
        self._is_on_apply = cluster.changes == "on_apply" if cluster.changes else is_etcd
        self._may_change = bool(entries or cluster.changes or is_etcd)
        self._may_hide = self._may_change and not self._is_on_apply
        is_plain = not (self._may_change or wire.roster.has_non_voters)
        self.share = HALF if is_plain else MAJORITY
        """What a commit needs. Half of an even number of voters is safe while they never change,
        since it meets every majority."""
        self.least_share = HALF if self._may_hide else self.share
        """With a change on append that has not been sent yet."""
        self._changes = sorted([*entries, *self._of_snapshots()], key=lambda each: each.place)
        self._first = Voters(frozenset(cluster.voters or self._first_voters(entries)))
        self._configurations = lru_cache(64)(self._configurations_of)
        everywhere = {self._first}
        for term in tree.leaders if self._changes else ():
            everywhere.update(each.voters for each in self._configurations(term))
        self.changes = len(everywhere) - 1
        most = 2 if self.least_share == HALF else 1
        self.sole_voters = {it for each in everywhere if len(each[0]) <= most for it in each[0]}
        """The servers that may at some time commit alone."""
        self.doubt = next(self._unknowns(entries, everywhere), "")
        """Why the voters may be others, so that a missing quorum proves nothing."""
        if self.doubt:
            findings.withhold("quorums", f"quorums are not checked: {self.doubt}")
        elif not cluster.voters:
            self.doubt = next(self._newcomers(entries), "")

    @property
    def doubt_topic(self) -> WithheldTopic:
        """The topic under which a missing quorum is withheld for a reason of `doubt_in`."""
        return "quorums" if self.doubt else "hidden-change"

    def doubt_in(self, term: int, is_quorum: Callable[[Membership], bool]) -> str:
        """`doubt`, or else why the log of the leader of ``term`` may have other voters, for which
        some servers are a quorum."""
        wire = self._wire
        if self.doubt or not self._may_change:
            return self.doubt
        start, asks = wire.start_index, self._winner(term)
        if wire.begins_late:
            start = min(start, wire.survey.first_commit)
        log = self._tree.leaders.get(term)
        if log and asks is None and self._changes and log.first.sender in self.sole_voters:
            return "no RequestVote shows which configurations the leader has"
        terms = (term, asks.index_term) if asks else (term,)
        if any(self._tree.has_unsent_entry(each, start) for each in terms):
            return "an entry that no request carries may have changed the members"
        if wire.begins_late and any(is_quorum(self._toggled(each)) for each in wire.servers):
            return "a change of the members may have been under way when the wire began"
        return ""

    def may_hold(self, term: int, matches: Matches, index: int) -> bool:
        """Whether a quorum holds ``index``, if the leader has appended a change but not sent it."""
        if not self._may_hide:
            return False
        back = Voters(self._configurations(term)[-1].voters.outgoing).held(matches, MAJORITY)
        return max(self.held(term, matches, HALF), back) >= index

    def of_candidate(self, request: TappedRequest | None, term: int) -> Voters:
        """The last configuration of the candidate of ``term``, which sends ``request``."""
        return self._at_end_of(request, term, self._wire.origins.last.least)[-1].voters

    def votes_for_itself(self, request: TappedRequest) -> bool:
        """A candidate that its own log has removed may ask for votes, but has none (dissertation
        §4.2.2)."""
        if not self._changes:
            return True
        usable = self._usable(request, request.term)
        return all(request.sender in each.everyone for each in usable)

    def at(self, term: int, index: int) -> Voters:
        """The last configuration up to ``index`` in the log of the leader of ``term``."""
        return [each for each in self._configurations(term) if each.since <= index][-1].voters

    def elects(
        self, votes: Collection[ServerLabel], request: TappedRequest | None, term: int
    ) -> bool:
        """Whether ``votes`` are a quorum for the candidate of ``term``, which sends ``request``."""
        if any(each.include(votes) for each in self._usable(request, term)):
            return True
        # An entry that has never been sent may be the next configuration.
        may_hide = self._may_hide and self._has_unsent_tail(request)
        return may_hide and Voters(self.of_candidate(request, term).incoming).include(votes, HALF)

    def held(self, term: int, matches: Matches, share: int) -> int:
        """The highest index that a quorum holds, in the log of the leader of ``term``."""
        if not self._changes:
            return self._first.held(matches, share)
        found, majority = self._configurations(term), max(share, MAJORITY)
        end, following = ANY_INDEX, Voters(found[-1].voters.incoming)
        for at in reversed(range(len(found))):
            since, author, voters = found[at]
            before = found[at - 1].voters.held(matches, majority) if at else NO_TERM
            if self._is_on_apply:
                is_applied = before >= since or author < term
                index = max(voters.held(matches, majority), before) if is_applied else before
            else:
                # The change itself may be committed before the leader has switched its voters.
                index = max(voters.held(matches, share), min(before, since))
                if index >= since or author < term:  # only then can it append the next change
                    index = max(index, following.held(matches, majority))
            if index >= since:
                return min(index, end)
            end, following = since - 1, voters
        return NO_TERM

    def _usable(self, request: TappedRequest | None, term: int) -> Iterator[Voters]:
        """The configurations by which a candidate may count."""
        for shift in set(self._wire.origins.last):
            for each in self._at_end_of(request, term, shift)[-1 - self._is_on_apply :]:
                yield each.voters

    def _toggled(self, server: ServerLabel) -> Membership:
        """The same changes, from first voters that differ in one server."""
        other = copy(self)
        other._first = Voters(self._first.incoming ^ {server})
        other._configurations = lru_cache(64)(other._configurations_of)
        return other

    def _is_after_start(self, shown: _ShownChange) -> bool:
        """The first voters include the changes before the wire, which a new member still gets."""
        (index, term), wire = shown.place, self._wire
        return index > wire.start_index and not (wire.begins_late and term < wire.survey.first_term)

    def _of_snapshots(self) -> Iterator[_ShownChange]:
        for place, (change, line) in self._wire.messages.snapshots.items():
            is_readable = not self._names.keys().isdisjoint(change.voters or ())
            shown = _ShownChange(place, change, line)
            if self._may_change and is_readable and self._is_after_start(shown):
                yield shown

    def _first_voters(self, entries: list[_ShownChange]) -> set[ServerLabel]:
        roster, first = self._wire.roster, self._wire.survey.first
        voters = set(roster.lives)
        voters -= {server for server, up in roster.first_starts.items() if up.voter is False}
        steps = dict(reversed([step for each in entries for step in each.change.steps]))
        for name, becomes in steps.items():
            if (server := self._names.get(name)) is not None:
                is_late = first is not None and roster.named[server] > first.line
                if becomes == "voter" or (becomes == "learner" and is_late):
                    voters.discard(server)
        return voters

    def _unknowns(self, entries: list[_ShownChange], everywhere: set[Voters]) -> Iterator[str]:
        cluster, roster = self._cluster, self._wire.roster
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
        if roster.remarked and not entries:
            yield f'"voter" changes in line {roster.remarked}, but no entry changes the members'
        if self._wire.survey.first and not all(each.incoming for each in everywhere):
            yield f"a configuration has no voter; {_DECLARE}"

    def _newcomers(self, entries: list[_ShownChange]) -> Iterator[str]:
        """A voter is asked for its vote, so the wire names it before anybody leads."""
        roster = self._wire.roster
        led = min((each.first.line for each in self._tree.leaders.values()), default=ANY_INDEX)
        changed = {self._names.get(name) for each in entries for name, _ in each.change.steps}
        for server, line in roster.named.items():
            is_marked = server in roster.first_starts and roster.first_starts[server].voter
            if line > led and server in self._first.incoming - changed and not is_marked:
                remedy = 'say in its line "up" if it is a "voter"'
                yield f"server {server} first appears in line {line}; {remedy}"

    def _configurations_of(self, term: int) -> list[Configuration]:
        """Those in the log of the leader of ``term``, from the first."""
        found = [Configuration(NO_TERM, NO_TERM, self._first)]
        for place, change, _ in self._changes:
            if self._is_in_log(place, term):
                voters = self._changed(found[-1].voters, change)
                if voters != found[-1].voters:
                    found.append(Configuration(*place, voters))
        return found

    def _changed(self, old: Voters, change: MemberChange) -> Voters:
        if change.voters is not None:
            halves = change.voters, change.outgoing
            return Voters(*(frozenset(self._names.get(it, it) for it in each) for each in halves))
        voters = set(old.incoming)
        for name, becomes in change.steps:
            if name in self._names:
                (voters.add if becomes == "voter" else voters.discard)(self._names[name])
        outgoing = old.incoming if change.enters_joint else old.outgoing
        return Voters(frozenset(voters), frozenset() if change.leaves_joint else outgoing)

    def _is_in_log(self, place: EntryPlace, leader_term: int) -> bool:
        index, term = place
        while term < leader_term:
            if found := self._tree.term_at(leader_term, index):
                return found[0] == term
            if (campaign := self._winner(leader_term)) is None:
                return True
            if index > campaign.index + self._wire.origins.last.least:
                return False
            leader_term = min(campaign.index_term, leader_term - 1)
        return term == leader_term

    def _winner(self, term: int) -> TappedRequest | None:
        """The RequestVote of the leader of a term."""
        log = self._tree.leaders.get(term)
        return self._wire.messages.campaigns.get((log.first.sender, term)) if log else None

    def _at_end_of(
        self, request: TappedRequest | None, term: int, shift: int
    ) -> list[Configuration]:
        if request is None:
            return [each for each in self._configurations(term) if each.term < term]
        found = self._configurations(request.index_term)
        return [each for each in found if each.since <= request.index + shift] or found[:1]

    def _has_unsent_tail(self, request: TappedRequest | None) -> bool:
        """Whether RequestVotes show that a candidate's log goes on after the last entry of a term
        that was sent. A gap before that entry is only a reason for `doubt_in`."""
        is_unknown, start = request is None, self._wire.start_index
        while request and request.index > start:
            if request.index > self._tree.carried[request.index_term].highest:
                return True
            is_earlier = request.index_term < request.term
            request = self._winner(request.index_term) if is_earlier else None
        return is_unknown
