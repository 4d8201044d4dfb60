"""Soft constraints that make a solver's counterexample realistic and easy to read.

If a goal of the proof fails, the solver's first model may have a state that no cluster reaches, or
the term 8,191. A *wish* is a formula that the solver satisfies if it can, such as "the terms in the
log never decrease". `models` adds them, the most important first. A realistic state can then be
turned into a real run (`refutation`). No proof depends on this module.
"""

from collections.abc import Callable, Iterator, Sequence
from functools import partial

from model_check.proof.core.cases import InterpretedCase
from model_check.proof.core.changes import by_rule
from model_check.proof.core.configurations import (
    has_quorum,
    is_configuration,
    is_joint,
    last_configuration,
    members_in,
    named_or,
)
from model_check.proof.core.scope import FIELD_FEATURES, default_of
from model_check.proof.core.views import (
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
from model_check.proof.interpreter.sequences import at, for_each, length
from model_check.proof.interpreter.terms import SERVERS, TRUE, ZERO, Sym, conjunction
from model_check.proof.interpreter.values import Stretch, SymObject, SymSequence, SymValue, lifted
from raft_ref import messages, types
from raft_ref.messages import LeaderRequest
from spec.extensions.membership.rules import are_adjacent, is_direct_change

LONGEST_LOG = 100_000


def is_plausible(step: InterpretedCase) -> Sym:
    """Whether servers that obey the rules may send the step's message to this server.

    The proof does not assume this, but a counterexample must not need an impossible message.
    """
    message = step.message
    before = step.before
    if message is None:
        return TRUE
    kind = message.kind
    own = term(message, "term")
    leads = is_a(before.role, types.Leader) & own.equals(before.term)
    if kind in (messages.AppendEntries, messages.InstallSnapshot):
        name = "prev_log" if kind is messages.AppendEntries else "last_included"
        index = term(message, f"{name}_index")
        its_term = term(message, f"{name}_term")
        # A current leader has all committed entries, and the terms in its log never fall.
        is_committed = (before.base <= index) & (index <= before.commit)
        fits = is_committed.implies(before.term_at(index).equals(its_term))
        fits &= (index < before.base).implies(its_term <= before.base_term)
        fits &= (before.commit < index).implies(before.term_at(before.commit) <= its_term)
        return ~leads & (own >= before.term).implies(fits)
    if kind is messages.AppendEntriesReply:
        number = term(message, "round")
        was_sent = if_a(before.role, types.Leader, lambda it: number <= term(it, "reads", "round"))
        was_sent &= term(message, "match_index") <= before.last
        return term(message, "success").implies(own <= before.term) & leads.implies(was_sent)
    if kind is messages.RequestVoteReply:
        return term(message, "vote_granted").implies(own <= before.term)
    return TRUE


def limits_of(step: InterpretedCase) -> Iterator[Sym]:
    """The conditions without which a model cannot be made concrete. Between the indexes that a
    solver knows of, entries are repeated; so terms must be in order across any distance."""
    yield from (each <= LONGEST_LOG for each in step.lengths)
    yield _is_sorted(step.before.entries)
    if step.message is not None and step.message.kind is messages.AppendEntries:
        yield _is_sorted(items(step.message, "entries"))


def _is_sorted(entries: SymSequence) -> Sym:
    (stretch,) = entries.parts
    assert isinstance(stretch, Stretch)
    one, other = stretch.opened(), stretch.opened()
    falls = (one.key < other.key) & (term(other.value, "term") < term(one.value, "term"))
    return ~exists(one.key, exists(other.key, one.guard & other.guard & falls))


def of_a_run(step: InterpretedCase) -> Iterator[Sym]:
    """The wishes for a state that `history` can reach, the most important first."""
    config = step.config
    before = step.before
    # Each size is a wish of its own, so the solver keeps the smallest that it can.
    for most in (5_000, 1_200, 200):
        yield conjunction(each <= most for each in step.lengths)
    yield config.count(config.is_server) >= 2
    if config.may_change:
        yield from _of_changes(step)
    yield before.has_voted.implies(before.term >= 1)
    if "follower_reads" in step.case.features:
        forwarding = part(before.value, "forwarding")
        waits = ~if_a(forwarding, types.Forwarding, lambda it: length(items(it, "waiting")) <= 0)
        has_leader = if_a(before.role, types.Follower, lambda it: optional(part(it, "leader"))[0])
        yield waits.implies(is_a(before.role, types.Follower) & has_leader)
    has_own_term = (before.last > 0) & before.term_at(before.last).equals(before.term)
    if step.case.role is types.Leader:
        yield before.base_term < before.term
        yield config.has("noop").implies(has_own_term)
        yield from _of_leader(step, before)
    elif step.case.role is types.Follower:
        knows_one, leader = optional(part(before.role, "leader"))
        yield knows_one.implies(config.is_peer(leader) & (before.term >= 1))
        yield (has_own_term | term(before.role, "in_contact")).implies(knows_one)
    else:
        votes = members(before.role, "votes_granted")
        yield ~has_quorum(config, before, votes.has) & votes.has(config.id)
        yield for_all(SERVERS, lambda it: votes.has(it).implies(config.is_server(it)))
    for most in (40, 8, 3):
        yield from (each <= most for each in step.lengths)


def holds_lease(step: InterpretedCase) -> Sym:
    """Whether a leader, whose peers have its whole log, may answer a read at once."""
    before = step.before
    reads = part(step.before.role, "reads")
    runs = conjunction(term(reads, it) < term(reads, "confirmed") for it in ("expired", "revoked"))
    matches = table(before.role, "match_index")
    are_ready = for_all(
        SERVERS, lambda it: matches.has(it).implies(term(matches.at(it)).equals(before.last))
    )
    return runs & are_ready & before.term_at(before.commit).equals(before.term)


def has_one_leader(step: InterpretedCase) -> Sym:
    """Whether a request of a follower's term comes from the leader that it knows, if any."""
    message = step.message
    before = step.before
    is_follower = step.case.role is types.Follower
    if message is None or not is_follower or not issubclass(message.kind, LeaderRequest):
        return TRUE
    knows_one, leader = optional(part(before.role, "leader"))
    is_current = knows_one & term(message, "term").equals(before.term)
    return is_current.implies(term(message, "source").equals(leader))


def _is_valid(named: SymValue) -> Sym:
    voters = members(named, "voters")
    learners = members(named, "learners")
    are_apart = for_all(SERVERS, lambda it: ~(voters.has(it) & learners.has(it)))
    return exists(voters.key, voters.member) & are_apart


def _for_configurations(
    step: InterpretedCase,
    holds: Callable[[SymValue], Sym],
    may_follow: Callable[[SymValue, SymValue], Sym],
) -> Iterator[Sym]:
    """The formulas for the configurations of snapshots and of the first entries, in the log and in
    the message."""
    config = step.config
    before = step.before
    message = step.message

    def follow(old: SymValue, entries: SymSequence) -> Iterator[Sym]:
        for number in range(3):
            entry = at(entries, ZERO + number)
            new = named_or(part(entry, "members"), old)
            is_there = (length(entries) > number) & is_configuration(entry)
            yield is_there.implies(holds(new) & may_follow(old, new))
            old = new

    first = members_in(config, before.log, before.base)
    yield holds(first)
    yield from follow(first, before.entries)
    if message is not None and message.kind is messages.AppendEntries:
        previous = members_in(config, before.log, term(message, "prev_log_index"))
        yield from follow(previous, items(message, "entries"))
    if message is not None and message.kind is messages.InstallSnapshot:
        yield holds(named_or(part(message, "members"), first))


def has_legal_members(step: InterpretedCase) -> Sym:
    """Whether a server with at most three entries, which changes members as all others do, may
    hold and receive these configurations; and, as leader, has done all that they call for."""
    config = step.config
    before = step.before

    def is_offered(named: SymValue) -> Sym:
        return _is_valid(named) & is_joint(named).implies(config.has("joint_consensus"))

    def may_follow(old: SymValue, new: SymValue) -> Sym:
        is_single = by_rule(is_direct_change, old, new)
        return by_rule(are_adjacent, old, new) & (~is_single | config.has("single_server_changes"))

    def has_no_command(entry: SymValue) -> Sym:
        return is_configuration(entry).implies(equal(part(entry, "payload"), None))

    first = members_in(config, before.log, before.base)
    return conjunction(
        (
            config.changes & is_joint(first).implies(before.base > 0),
            *_for_configurations(step, is_offered, may_follow),
            *(for_each(each, has_no_command) for each in _entries_of(step)),
            *(_is_at_rest(step) if step.case.role is types.Leader else ()),
        )
    )


def _is_at_rest(step: InterpretedCase) -> Iterator[Sym]:
    """A leader has nothing to commit, no joint configuration to leave, and need not step down."""
    config = step.config
    before = step.before
    index = last_configuration(before.log, before.last)[0]
    last = before.last
    present, previous = (members_in(config, before.log, each) for each in (last, index - 1))
    for each in (before.base + number for number in (1, 2, 3)):
        is_own = (before.commit < each) & (each <= last) & before.term_at(each).equals(before.term)
        yield ~(is_own & _is_held(step, each))
    # Only a transfer of leadership delays leaving a committed joint configuration.
    is_done = config.has("auto_leave") & is_joint(present) & (index <= before.commit)
    yield is_done.implies(optional(part(before.role, "transferee"))[0])
    yield _votes(present, config.id) | ((index > before.commit) & _votes(previous, config.id))


def _votes(named: SymValue, server: Sym) -> Sym:
    return members(named, "voters").has(server) | members(named, "outgoing").has(server)


def _is_held(step: InterpretedCase, index: Sym) -> Sym:
    """Whether a leader's match indexes show the entry at ``index`` on a quorum."""
    config = step.config
    matches = table(step.before.role, "match_index")
    return has_quorum(
        config, step.before, lambda it: it.equals(config.id) | (term(matches.at(it)) >= index)
    )


def _of_changes(step: InterpretedCase) -> Iterator[Sym]:
    """The first configurations are valid and follow each other, and give the server a vote."""
    config = step.config
    before = step.before
    message = step.message
    last = members_in(config, before.log, before.last)
    yield from _for_configurations(step, _is_valid, partial(by_rule, are_adjacent))
    yield from (each <= 3 for each in step.lengths)
    yield _votes(last, config.id)
    if message is not None:
        yield _votes(last, source := term(message, "source")) | members(last, "learners").has(
            source
        )
    yield for_each(before.entries, lambda it: ~is_configuration(it))
    yield for_each(
        before.entries, lambda it: ~is_configuration(it) | (term(it, "term") < before.term)
    )


def _of_leader(step: InterpretedCase, before: ServerView) -> Iterator[Sym]:
    config = step.config
    reads = part(before.role, "reads")
    matches = table(before.role, "match_index")
    nexts = table(before.role, "next_index")
    is_quorum = partial(has_quorum, config, before)
    is_held = partial(_is_held, step)

    # nextIndex follows an acknowledgement, or still points into the entries of earlier terms.
    def was_reached(server: Sym) -> Sym:
        last = term(nexts.at(server)) - 1
        is_inherited = (last < before.base) | (before.term_at(last) < before.term)
        return config.is_peer(server).implies(last.equals(term(matches.at(server))) | is_inherited)

    has_committed = before.term_at(before.commit).equals(before.term)
    yield has_committed.implies(is_held(before.commit))
    yield (before.commit < before.last).implies(~is_held(before.commit + 1))
    yield for_all(SERVERS, was_reached)
    yield from (term(reads, "round") <= most for most in (1_200, 200, 3))
    # A round is a numbered heartbeat that confirms reads. No read or round may be overdue.
    confirmed = term(reads, "confirmed")
    waiting = items(reads, "waiting")
    yield for_each(waiting, lambda it: term(it, "round") >= 1)
    yield for_each(waiting, lambda it: ~has_committed | (term(it, "round") > confirmed))
    yield ~is_quorum(lambda it: it.equals(config.id) | table(reads, "answered").has(it))


def for_readers(step: InterpretedCase, universe: Sequence[Sym]) -> Iterator[Sym]:
    """The wishes for an example that is small and usual, the most important first."""
    config = step.config
    yield from (_is_default(each, name) for each, name in _optional_fields(step))
    yield config.count(config.is_server) >= 3
    yield conjunction(~config.is_server(each) for each in universe[5:])
    yield conjunction(~config.is_server(each) for each in universe[3:])
    yield conjunction(each.equals(number) for number, each in enumerate(universe, start=1))
    yield config.id.equals(1)
    # The default, which a printed configuration leaves out.
    yield term(config.value, "max_entries_per_append").equals(64)
    for most in (2, 1, 0):
        yield from (each <= most for each in step.lengths)


def _optional_fields(step: InterpretedCase) -> Iterator[tuple[SymObject, str]]:
    for owner in (step.config.value, step.message, step.before.log, step.before.role):
        if isinstance(owner, SymObject):
            yield from ((owner, it) for it in owner.fields if (owner.kind, it) in FIELD_FEATURES)


def _is_default(owner: SymObject, name: str) -> Sym:
    return equal(owner.fields[name], lifted(default_of(owner.kind, name)))


def have_commands(step: InterpretedCase) -> Sym:
    """Whether each entry of the inputs has a command, as in Figure 2, or else a configuration."""
    return conjunction(
        for_each(each, lambda it: equal(part(it, "payload"), None).equals(is_configuration(it)))
        for each in _entries_of(step)
    )


def _entries_of(step: InterpretedCase) -> Iterator[SymSequence]:
    yield step.before.entries
    if step.message is not None and step.message.kind is messages.AppendEntries:
        yield items(step.message, "entries")
