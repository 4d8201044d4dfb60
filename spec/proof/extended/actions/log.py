"""Actions on the log: entries, configurations and snapshots."""

from __future__ import annotations

from dataclasses import replace

from spec.proof.actions import log, snapshot
from spec.proof.actions.action import MESSAGE, SERVER, ProofAction, updated
from spec.proof.actions.log import NEW_LOG
from spec.proof.extended.actions.action import ExtendedAction, extended, own_members, with_disk
from spec.proof.extended.invariants.disk import keeps_entries
from spec.proof.extended.invariants.members import is_orderly_change
from spec.proof.extended.lemma import Lemma, LemmaProof, lemma, plain
from spec.proof.extended.state import PRE, ExtendedClusterState
from spec.proof.extended.step import ExtendedStep, follow_entries
from spec.proof.extended.vocabulary import CHANGES_MEMBERS, holds
from spec.proof.logic.formulas import (
    And,
    Distinct,
    Equal,
    Expr,
    ForAll,
    FunctionSymbol,
    If,
    Implies,
    Not,
    Or,
    expr_of,
)
from spec.proof.vocabulary import entry_term, last_new_index, message_term, prev_log_index

new_members = FunctionSymbol("new_members", "Members", 1)
"""The members that the log defines as of an index, after the action."""

_TERM, _LOG, _BASE = PRE.current_term(SERVER), PRE.log(SERVER), PRE.log_base(SERVER)
_LEADER, _KNOWN = PRE.leader_log(_TERM), PRE.known_index(SERVER)


def _changing_entries(basic: ProofAction, *rules: str) -> ExtendedAction:
    """An action that keeps the base of the log."""

    def side_conditions(step: ExtendedStep) -> dict[str, Expr]:
        return {
            **basic.side_conditions(step),
            "keeps-base-members": step.keeps_base_members,
            "members-follow-entries": follow_entries(step.members_after, step.after.log),
        }

    step = with_disk(basic.step, new_members)
    return replace(extended(basic, *rules), step=step, side_conditions=side_conditions)


def _moving_base(basic: ProofAction, *rules: str) -> ExtendedAction:
    """An action that gives the log a new base, with its members."""
    action, step = extended(basic, *rules, "SNAPSHOT-MEMBERS"), with_disk(basic.step, new_members)
    members = updated(PRE.base_members, new_members(step.after.log.base))
    return replace(action, step=step, post=replace(action.post, base_members=members))


def _following_lemmas() -> tuple[Lemma, ...]:
    """A server that follows a leader loses only entries that this leader lacks."""

    def is_kept(i: Expr) -> Expr:
        is_shared = And(_LOG.covers(i), holds(_LEADER, entry_term(_LOG.at(i)), i))
        return Implies(is_shared, NEW_LOG.has(i, _LOG.at(i)))

    def is_leaders(i: Expr, j: Expr) -> Expr:
        is_shared = And(_LOG.covers(i), holds(_LEADER, entry_term(_LOG.at(i)), i))
        return Implies(And(is_shared, expr_of(1) <= j, j <= i), Equal(_LOG.at(j), _LEADER.at(j)))

    return plain(
        {
            "term-has-leader": PRE.has_leader(_TERM),
            "shared-entries-match": ForAll(("Int", "Int"), is_leaders),
            "keeps-shared-entries": ForAll(("Int",), is_kept),
            "leader-has-entries": keeps_entries(PRE, _LOG, _LEADER),
            "keeps-entries": keeps_entries(PRE, _LOG, NEW_LOG),
            "keeps-known-entries": NEW_LOG.has_prefix(_LOG, _KNOWN),
        }
    )


def append() -> ExtendedAction:
    """The log of a non-leader changes, by an AppendEntries."""
    action = _changing_entries(
        log.append(),
        "LOG-SOURCE",
        "FOLLOWER-CURRENT-TERM",
        "FOLLOWER-PREV-MATCH",
        "FOLLOWER-SPLICE-SOURCE",
        "FOLLOWER-SPLICE-CONFLICT",
        "RESTART-LOG",
        "MEMBERS-CANDIDATE",
    )
    has_known, *of_prefixes = action.lemmas
    lemmas = (has_known, *_request_lemmas(action.step), *of_prefixes, *_following_lemmas())
    return replace(action, lemmas=(*lemmas, *_keeps_position()))


def _request_lemmas(step: ExtendedStep) -> tuple[Lemma, ...]:
    """The rules on AppendEntries, of whole logs and in terms of the leader's."""
    previous, last, first = prev_log_index(MESSAGE), last_new_index(MESSAGE), step.first_removed
    is_request = And(
        step.changes_log_on_append,
        Equal(message_term(MESSAGE), _TERM),
        PRE.has_leader(_TERM),
        expr_of(0) <= _BASE,
        _LOG.length >= _BASE,
        expr_of(0) <= previous,
        _LEADER.matches(MESSAGE),
    )
    conflicts = And(
        previous < first,
        first > _BASE,
        first <= last,
        NEW_LOG.length <= last,
        Distinct(entry_term(_LOG.at(first)), entry_term(_LEADER.at(first))),
    )

    def is_kept(i: Expr) -> Expr:
        return Implies(And(_LOG.covers(i), i < first), NEW_LOG.has(i, _LOG.at(i)))

    def is_sent(i: Expr) -> Expr:
        has_it = And(previous < i, i <= last, _LEADER.has(i, NEW_LOG.at(i)))
        return Implies(step.adds(i), has_it)

    def is_leaders(i: Expr) -> Expr:
        is_requested = And(previous < i, i <= last, step.after.log.covers(i))
        return Implies(is_requested, _LEADER.has(i, NEW_LOG.at(i)))

    def follows_match(i: Expr) -> Expr:
        return Implies(step.adds(i), _LOG.has_prefix(_LEADER, previous))

    return plain(
        {
            "is-leaders-request": is_request,
            "removes-from-conflict": Implies(first <= _LOG.length, conflicts),
            "keeps-earlier-entries": ForAll(("Int",), is_kept),
            "adds-leaders-entries": ForAll(("Int",), is_sent),
            "adds-after-match": ForAll(("Int",), follows_match),
            "has-leaders-entries": ForAll(("Int",), is_leaders),
        }
    )


def _keeps_position() -> tuple[Lemma, ...]:
    is_same = And(Equal(NEW_LOG.length, _LOG.length), Equal(NEW_LOG.last_term, _LOG.last_term))
    return plain({"candidate-keeps-position": Implies(PRE.stands(SERVER), is_same)})


def receive() -> ExtendedAction:
    """A message of the current term is recorded as evidence."""
    action = extended(log.receive())

    def is_kept(i: Expr) -> Expr:
        is_new = And(action.post.matched(SERVER, _TERM, i), Not(PRE.matched(SERVER, _TERM, i)))
        return Implies(is_new, _LOG.has_prefix(_LEADER, i))

    is_leaders = plain({"confirms-leader-log": ForAll(("Int",), is_kept)})
    return replace(action, lemmas=(*action.lemmas, *is_leaders))


def compact() -> ExtendedAction:
    """The base advances to an entry of the log."""
    return _moving_base(snapshot.compact(), "SNAPSHOT-COMMITTED")


def replace_log() -> ExtendedAction:
    """A snapshot from the leader replaces the log."""
    rules = "SNAPSHOT-SOURCE", "SNAPSHOT-AHEAD", "SNAPSHOT-KEEPS", "RESTART-LOG"
    action = _moving_base(snapshot.replace_log(), *rules, "MEMBERS-CANDIDATE")
    lemmas = (*action.lemmas, _has_leader_prefixes, *_following_lemmas(), *_keeps_position())
    return replace(action, lemmas=lemmas)


@lemma("Int", "Int")
def _has_leader_prefixes(last: Expr, index: Expr) -> LemmaProof:
    """Up to each of its entries, the new log is that of the leader of the entry's term."""
    term = entry_term(NEW_LOG.at(last))
    are_leaders = (_LEADER.has(each, NEW_LOG.at(each)) for each in (last, index))
    return LemmaProof(
        given=And(expr_of(1) <= index, index <= last, last <= NEW_LOG.length),
        steps={"are-leaders": And(PRE.has_leader(_TERM), *are_leaders)},
        shows=And(PRE.is_created(term, last), PRE.leader_log(term).has(index, NEW_LOG.at(index))),
    )


def propose() -> ExtendedAction:
    """A leader appends commands or configurations. Each is recorded with its members, and with the
    last entry of the term in which the leader knows its log to be committed."""
    action = _changing_entries(
        log.propose(),
        "LEADER-APPEND-ONLY",
        "LEADER-ENTRY-TERM",
        "MEMBERS-ADJACENT",
        "MEMBERS-ONE",
        "MEMBERS-OWN-TERM",
    )
    settled = If(expr_of(0) < _KNOWN, PRE.committed_index(PRE.commit_term(SERVER)), 0)

    def is_new(t: Expr, i: Expr) -> Expr:
        return And(Equal(t, _TERM), _LOG.length < i)

    post = replace(
        action.post,
        created_members=lambda t, i: If(is_new(t, i), new_members(i), PRE.created_members(t, i)),
        settled_index=lambda t, i: If(is_new(t, i), settled, PRE.settled_index(t, i)),
    )
    lemmas = _proposal_lemmas(action.step, post, settled)
    return replace(action, post=post, lemmas=(*action.lemmas, *lemmas))


def _proposal_lemmas(
    step: ExtendedStep, post: ExtendedClusterState, settled: Expr
) -> tuple[Lemma, ...]:
    @lemma("Int", by_induction=True)
    def old_members_stay(index: Expr) -> LemmaProof:
        before = index - 1
        return LemmaProof(
            given=And(index >= _BASE, index <= _LOG.length),
            steps={
                "before": Implies(index > _BASE, Equal(new_members(before), own_members(before)))
            },
            shows=Equal(new_members(index), own_members(index)),
        )

    @lemma("Int")
    def new_changes_are_orderly(index: Expr) -> LemmaProof:
        old, new = (post.leader_voters(_TERM, each) for each in (index - 1, index))
        return LemmaProof(
            given=And(_LOG.length < index, index <= NEW_LOG.length),
            steps={
                "has-voters": And(
                    Equal(old, step.voters_at(index - 1)), Equal(new, step.voters_at(index))
                ),
                "is-configuration": Implies(
                    Distinct(old, new), And(CHANGES_MEMBERS, step.appends_configuration(index))
                ),
            },
            shows=is_orderly_change(post, _TERM, index),
        )

    @lemma("Int", "Int")
    def old_changes_stay_orderly(term: Expr, index: Expr) -> LemmaProof:
        def stays(i: Expr) -> Expr:
            return Equal(post.leader_voters(term, i), PRE.leader_voters(term, i))

        return LemmaProof(
            given=PRE.is_created(term, index),
            steps={
                "was-orderly": is_orderly_change(PRE, term, index),
                "voters-stay": And(stays(index - 1), stays(index)),
            },
            shows=is_orderly_change(post, term, index),
        )

    def is_own(i: Expr) -> Expr:
        return Implies(And(_LOG.length < i, i <= NEW_LOG.length), holds(NEW_LOG, _TERM, i))

    def is_recorded(i: Expr) -> Expr:
        is_in_log = And(i >= _BASE, i <= NEW_LOG.length)
        return Implies(is_in_log, Equal(post.members_in(NEW_LOG, i), new_members(i)))

    def is_unchanged(t: Expr, i: Expr) -> Expr:
        old, new = PRE.leader_log(t), post.leader_log(t)
        is_same = Equal(post.members_in(new, i), PRE.members_in(old, i))
        return Implies(And(PRE.has_leader(t), i <= old.length), is_same)

    is_counted = PRE.is_counted(entry_term(_LOG.at(settled)), settled)
    return (
        *plain(
            {
                "log-is-recorded": And(
                    PRE.has_leader(_TERM),
                    Equal(_LOG.length, _LEADER.length),
                    _LOG.has_prefix(_LEADER, _LOG.length),
                    _LOG.length <= NEW_LOG.length,
                ),
                "new-entries-are-own": ForAll(("Int",), is_own),
            }
        ),
        old_members_stay,
        *plain(
            {
                "members-are-recorded": ForAll(("Int",), is_recorded),
                "recorded-members-stay": ForAll(("Int", "Int"), is_unchanged),
                "settled-is-counted": And(
                    expr_of(0) <= _BASE,
                    step.settled_index <= settled,
                    settled <= _LOG.length,
                    Or(Equal(settled, 0), is_counted),
                ),
                "settled-is-own": Or(
                    Not(step.before.log.has_term(step.settled_index, _TERM)),
                    holds(_LOG, _TERM, settled),
                ),
            }
        ),
        new_changes_are_orderly,
        old_changes_stay_orderly,
    )
