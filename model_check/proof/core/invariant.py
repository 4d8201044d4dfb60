"""The local invariant: how the fields of one server's state relate to each other, and to its
evidence. It holds in the initial state, is assumed before each step, and is proved after it.

Most of it stands at the fields in `raft_ref.types`. No part is trusted.

The *evidence* is ghost variables on the server's past, such as the votes that have arrived. The
*base* of a log is the last index of its snapshot. A *round* is a numbered heartbeat, whose answers
confirm reads. Each function returns a formula over a symbolic state, for `goals`.
"""

from collections.abc import Callable, Iterator
from functools import partial
from itertools import combinations

from model_check.proof.core.configurations import (
    are_servers,
    has_quorum,
    have_same_voters,
    is_configuration,
)
from model_check.proof.core.evidence import OwnEvidence
from model_check.proof.core.forwarding import forwarding_invariant
from model_check.proof.core.leases import lease_invariant
from model_check.proof.core.scope import CLASS_FEATURES, FIELD_FEATURES, default_of
from model_check.proof.core.views import (
    ConfigView,
    ServerView,
    if_a,
    is_a,
    items,
    members,
    optional,
    part,
    table,
    term,
)
from model_check.proof.interpreter.binders import exists, for_all
from model_check.proof.interpreter.comparison import equal
from model_check.proof.interpreter.sequences import for_each, for_some
from model_check.proof.interpreter.terms import (
    FALSE,
    INDEXES,
    SERVERS,
    TRUE,
    Sym,
    conjunction,
    indicator,
)
from model_check.proof.interpreter.values import (
    Stretch,
    SymObject,
    SymSequence,
    SymValue,
    lifted,
    options_of,
)
from raft_ref.schema import fields_of
from raft_ref.types import Candidate, Forwarding, Leader, PreCandidate

NO_QUORUM = "a pre-candidate has no quorum"
"""A part of the local invariant."""


def local_invariant(
    config: ConfigView, server: ServerView, evidence: OwnEvidence, voters: ServerView | None = None
) -> dict[str, Sym]:
    """Its parts, by name. Within a step, a lease may still rest on the members of ``voters``."""
    own = _LocalInvariant(config, server, evidence)
    # The evidence has a field only with its feature: "sent_round" with any reads, "expired_round"
    # with leases, and "last_request" with follower reads.
    parts = dict([*own.of_figure_2(), *(own.of_reads() if "sent_round" in evidence else ())])
    if "expired_round" in evidence:
        parts.update(lease_invariant(config, server, evidence, voters or server))
    if "last_request" in evidence:
        parts.update(forwarding_invariant(config, server, evidence))
        parts["forwarded reads have distinct ids"] = if_a(
            part(server.value, "forwarding"),
            Forwarding,
            lambda it: _are_distinct(items(it, "waiting")),
        )
    return parts


def keeps_pre_votes(config: ConfigView, before: ServerView, after: ServerView) -> Sym:
    """Whether a pre-candidate, if it stays one, has the same voters and pre-votes. It then keeps
    `NO_QUORUM`; solvers could hardly show that by counting."""
    votes = part(before.role, "votes_granted")
    are_same = if_a(after.role, PreCandidate, lambda it: equal(part(it, "votes_granted"), votes))
    return are_same & have_same_voters(config, before, after)


class _LocalInvariant:
    def __init__(self, config: ConfigView, server: ServerView, evidence: OwnEvidence) -> None:
        self.config = config
        self.server = server
        self.evidence = evidence

    def _of(self, role: type, holds: Callable[[SymObject], Sym]) -> Sym:
        return if_a(self.server.role, role, holds)

    def of_figure_2(self) -> Iterator[tuple[str, Sym]]:
        config = self.config
        server = self.server
        has_no_base = server.base.equals(0) & server.base_term.equals(0)
        has_base = (server.base >= 1) & (server.base_term >= 1)
        yield "the base is 0 or an entry", has_no_base | has_base
        is_committed = (server.base <= server.commit) & (server.commit <= server.last)
        yield "the commit index is in the log", is_committed
        yield "all that is committed is applied", server.applied.equals(server.commit)
        yield "no negative index was confirmed", self.evidence["confirmed_index"]() >= 0
        yield "terms are in order", self._terms_are_in_order()
        yield "the vote is for a server", server.has_voted.implies(config.is_server(server.vote))
        has_stood = server.has_voted & server.vote.equals(config.id) & (server.term >= 1)
        is_active = is_a(server.role, Candidate, Leader)
        yield "a candidate or leader has voted for itself", is_active.implies(has_stood)
        yield "a candidate's votes have arrived", self._of(Candidate, self._votes_have_arrived)
        yield NO_QUORUM, self._of(PreCandidate, self._has_no_quorum)
        yield "a leader's indexes are in its log", self._of(Leader, self._indexes_are_in_log)
        yield "a leader's match indexes were acknowledged", self._of(Leader, self._is_acknowledged)
        yield "a leader hands over to a peer", self._of(Leader, self._hands_over_to_peer)
        defaults = [self._has_defaults(each) for each in (server.log, server.role, server.value)]
        defaults.append(self._of(Leader, lambda it: self._has_defaults(part(it, "reads"))))
        yield "a feature that is off leaves no trace", conjunction(defaults)
        if config.may_change:
            of_entries = for_each(
                server.entries, lambda it: are_servers(config, part(it, "members"))
            )
            of_base = are_servers(config, part(server.log, "snapshot_members"))
            yield "all members are servers", of_base & of_entries
        if config.on_apply is not FALSE:
            are_committed = config.on_apply.implies(self._has_one_open_configuration())
            yield "all configurations but the last are committed", are_committed

    def _has_one_open_configuration(self) -> Sym:
        server = self.server

        def is_open(index: Sym) -> Sym:
            is_uncommitted = server.covers(index) & (server.commit < index)
            return is_uncommitted & is_configuration(server.entry(index))

        return for_all(
            INDEXES, lambda i: for_all(INDEXES, lambda j: ~((i < j) & is_open(i) & is_open(j)))
        )

    def _terms_are_in_order(self) -> Sym:
        """A candidate has no entry of its own term: it gets one only from a leader, or as one."""
        server = self.server
        highest = server.term - indicator(is_a(server.role, Candidate))

        def is_in_order(index: Sym) -> Sym:
            own = term(server.entry(index), "term")
            is_between = (own >= 1) & (server.term_at(index - 1) <= own) & (own <= highest)
            return server.covers(index).implies(is_between)

        return (server.base_term <= highest) & for_all(INDEXES, is_in_order)

    def _votes_have_arrived(self, candidate: SymObject) -> Sym:
        has_arrived = self.evidence["votes_granted"]
        votes = members(candidate, "votes_granted")
        own = self.config.id

        def is_vote(voter: Sym) -> Sym:
            return self.config.is_server(voter) & (voter.equals(own) | has_arrived(voter))

        return for_all(SERVERS, lambda it: votes.has(it).implies(is_vote(it)))

    def _has_no_quorum(self, role: SymObject) -> Sym:
        return ~has_quorum(self.config, self.server, members(role, "votes_granted").has)

    def _indexes_are_in_log(self, leader: SymObject) -> Sym:
        nexts = table(leader, "next_index")
        matches = table(leader, "match_index")

        def holds(server: Sym) -> Sym:
            is_peer = self.config.is_peer(server)
            match = term(matches.at(server))
            following = term(nexts.at(server))
            is_in_log = (match >= 0) & (match < following) & (following <= self.server.last + 1)
            has_both = nexts.has(server).equals(is_peer) & matches.has(server).equals(is_peer)
            return has_both & is_peer.implies(is_in_log)

        return for_all(SERVERS, holds)

    def _is_acknowledged(self, leader: SymObject) -> Sym:
        def holds(server: Sym) -> Sym:
            match = term(table(leader, "match_index").at(server))
            has_arrived = (match <= 0) | (match <= self.evidence["acknowledged_index"](server))
            return self.config.is_peer(server).implies(has_arrived)

        return for_all(SERVERS, holds)

    def _hands_over_to_peer(self, leader: SymObject) -> Sym:
        has_target, target = optional(part(leader, "transferee"))
        return has_target.implies(self.config.is_peer(target))

    def _has_defaults(self, value: SymValue) -> Sym:
        def holds(owner: SymObject) -> Iterator[Sym]:
            if owner.kind in CLASS_FEATURES:
                yield self.config.has(*CLASS_FEATURES[owner.kind])
            for each in fields_of(owner.kind):
                if features := FIELD_FEATURES.get((owner.kind, each.name)):
                    default = lifted(default_of(owner.kind, each.name))
                    yield self.config.has(*features) | equal(owner.fields[each.name], default)

        options = ((when, it) for when, it in options_of(value) if isinstance(it, SymObject))
        return conjunction(when.implies(conjunction(holds(each))) for when, each in options)

    # --- reads by index --------------------------------------------------------------------------

    def of_reads(self) -> Iterator[tuple[str, Sym]]:
        server = self.server
        evidence = self.evidence
        yield "no negative round was received", evidence["received_round"]() >= 0
        has_led = evidence["was_leader"]
        is_reached = for_all("term", lambda it: has_led(it).implies(it <= server.term))
        yield "no later term was led", is_reached
        is_new = (evidence["sent_round"]() <= 0) & (evidence["led_commit_index"]() <= 0)
        is_new &= ~has_led(server.term)
        yield "a candidate has not led its term", is_a(server.role, Candidate).implies(is_new)
        last = evidence["last_applied"]()
        is_shown = (server.applied <= evidence["ever_applied"]()) & (
            last.equals(0) | (server.applied <= last)
        )
        yield "applied entries were put out", (server.applied <= server.base) | is_shown
        yield "a leader has inherited only earlier terms", self._of(Leader, self._has_inherited)
        yield "a leader's rounds were sent and answered", self._of(Leader, self._rounds_are_shown)
        yield "a leader's reads are pending", self._of(Leader, self._reads_are_pending)
        are_distinct = self._of(Leader, lambda it: _are_distinct(items(it, "reads", "waiting")))
        yield "a leader's reads have distinct ids", are_distinct

    def _has_inherited(self, _: SymObject) -> Sym:
        """Whether the entries that a leader had when it was elected are all of earlier terms."""
        server = self.server
        last = self.evidence["inherited_index"]()

        def is_earlier(index: Sym) -> Sym:
            is_inherited = server.covers(index) & (index <= last)
            return is_inherited.implies(term(server.entry(index), "term") < server.term)

        of_base = (server.base <= last).implies(server.base_term < server.term)
        has_committed = self.evidence["led_commit_index"]() <= server.commit
        return (last <= server.last) & of_base & has_committed & for_all(INDEXES, is_earlier)

    def _rounds_are_shown(self, leader: SymObject) -> Sym:
        last = term(leader, "reads", "round")
        confirmed = term(leader, "reads", "confirmed")
        answered = table(leader, "reads", "answered")

        def was_answered(server: Sym) -> Sym:
            number = term(answered.at(server))
            has_arrived = number <= self.evidence["acknowledged_round"](server)
            is_open = (confirmed < number) & (number <= last) & self.config.is_peer(server)
            return answered.has(server).implies(is_open & has_arrived)

        was_begun = (confirmed >= 0) & (confirmed <= last) & (self.evidence["sent_round"]() <= last)
        return was_begun & for_all(SERVERS, was_answered)

    def _reads_are_pending(self, leader: SymObject) -> Sym:
        """Whether each read that waits at a leader agrees with the evidence on that read."""

        def holds(read: SymValue) -> Sym:
            def shown(name: str) -> Sym:
                return self.evidence[f"read_{name}"](term(read, "id"))

            number = term(read, "round")
            return conjunction(
                (
                    shown("is_pending") & shown("has_led"),
                    shown("is_confirmed") | (shown("round") < number),
                    number <= term(leader, "reads", "round"),
                    (number <= term(leader, "reads", "confirmed")).implies(shown("is_confirmed")),
                    shown("commit_index") <= self.server.commit,
                    shown("inherited_index") <= self.evidence["inherited_index"](),
                )
            )

        return for_each(items(leader, "reads", "waiting"), holds)


def _are_distinct(waiting: SymSequence) -> Sym:
    """Whether no two of these reads have the same id."""

    def has(reads: SymSequence, read: SymValue) -> Sym:
        return for_some(reads, lambda each: term(each, "id").equals(term(read, "id")))

    parts = waiting.parts
    pairs = combinations([SymSequence((each,)) for each in parts], 2)
    are_distinct = conjunction(
        [TRUE, *(~for_some(one, partial(has, other)) for one, other in pairs)]
    )
    for each in parts:
        if isinstance(each, Stretch):
            one, other = each.opened(), each.opened()
            is_same = term(one.value, "id").equals(term(other.value, "id"))
            both = one.guard & other.guard & (one.key < other.key) & is_same
            are_distinct &= ~exists(one.key, exists(other.key, both))
    return are_distinct
