"""The decisive steps of a run, as sentences.

A step weighs as much as its most important effect. It weighs more if it comes before the broken
rule and concerns its server or its topic, if it sends the message on which the rule is broken,
and if it leads from the broken rule to the harm.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from string import ascii_lowercase
from typing import NamedTuple

from model_check.findings.cost import ANSWERS, DAMAGE
from model_check.findings.stall import Stall
from model_check.kernel.actions import Deliver, Occur
from model_check.oracle.describe import (
    AnyMessage,
    AnyMoment,
    AnyReplay,
    describe_action,
    describe_output,
    server_name,
)
from model_check.oracle.wire.messages import ForeignMessage, understood
from model_check.present.folding import describe_move, shown_moves
from model_check.present.text.answer import KeyStep
from model_check.present.text.causality import (
    MessageOrigin,
    deliveries_in,
    is_delayed,
    next_restart,
    path_from,
    stays_in_memory,
)
from raft_ref import (
    NOOP,
    AppendEntries,
    AppendEntriesReply,
    Apply,
    ApplyTurn,
    Candidate,
    ChangeRequest,
    ClientRequest,
    Compact,
    ElectionTimeout,
    InstallSnapshot,
    Leader,
    LeaseExpired,
    NodeState,
    PreVote,
    PreVoteReply,
    ReadIndex,
    ReadIndexReply,
    ReadReady,
    ReadRequest,
    RequestVote,
    RequestVoteReply,
    Restart,
    TimeoutNow,
    TransferRequest,
)
from raft_ref.disk import WriteCompleted
from raft_ref.files.text import shortened
from spec.describe import members_text
from spec.monitor.run import RuleViolation
from spec.observation.answers import answers_in

NOISE, MINOR, USUAL, MAJOR = 0, 2, 4, 7
FEW_STEPS = 5
"""So many steps are told even if they are noise."""
MOST_LISTED = 3
"""More reads or commands in one step are only counted."""


class _Clause(NamedTuple):
    """Something that a server does, without the subject."""

    text: str
    weight: int = NOISE
    topics: str = ""
    """The groups of rules for which it matters."""


_NOUNS: Mapping[type, _Clause] = {
    RequestVote: _Clause("a vote request"),
    PreVote: _Clause("a pre-vote request", topics="prevote"),
    InstallSnapshot: _Clause("a snapshot", topics="snapshot"),
    TimeoutNow: _Clause("a TimeoutNow", USUAL, "transfer"),
    ReadIndex: _Clause("a read request", MINOR, "read"),
    ReadIndexReply: _Clause("a read index", MINOR, "read"),
}

_OF_READS = re.compile(r"\bread\b")


def story(run: AnyReplay, breach: RuleViolation | None, marks: Mapping[int, str]) -> list[KeyStep]:
    """The steps of ``run`` that matter, with the ``marks`` of some actions, numbered from 1."""
    moments: tuple[AnyMoment, ...] = run.moments
    deliveries, reads = deliveries_in(moments), _names_of_reads(moments)
    sent = {deliveries[at].sent: moments[at - 1].action for at in marks if at in deliveries}
    path = path_from(breach, moments, deliveries) if breach else set()
    is_harm = run.violation is not None and run.violation.property in DAMAGE
    steps, at_stake = [], _last_commit(moments) if is_harm else None
    last_read = reads[-1].begins if reads and isinstance(run.violation, Stall) else 0
    for move in shown_moves(run, [*marks, *([breach.action] if breach else [])]):
        moment, number = move.moment, move.numbers[-1]
        if moment.outcome is None:
            steps.append(KeyStep(move.place, describe_move(move)))
            continue
        is_decisive = number in marks or number in path
        clauses = _clauses(moment, _lateness(moments, number, deliveries.get(number)), is_decisive)
        if move.summary:
            clauses = [_Clause(move.summary, 2 * MAJOR), *_effects(moment)]
        elif run.violation is not None and run.violation.property == ANSWERS:
            clauses += _answers_to_writes(moment)
        clauses = [_with_durability(each, moments, number) for each in clauses]
        delivery = next((it for at, it in sent.items() if at in move.numbers), None)
        if isinstance(delivery, Deliver) and (
            not move.summary or delivery.message.source == moment.node
        ):
            clauses.append(_sending(delivery.message))
        elif breach and number == breach.action and "outputs" in breach.rule.observes:
            clauses += map(_sending, moment.outcome.messages[:2])
        weight = max(each.weight for each in clauses)
        if breach and number < breach.action:
            weight += 3 * any(breach.rule.group in each.topics.split() for each in clauses)
            weight += bool(weight) and moment.node == breach.node
        weight += 2 * MAJOR * (number == at_stake) + (MAJOR + 2) * (number in path)
        if number < last_read and all(_OF_READS.search(each.text) for each in clauses):
            weight = 0  # reads that were answered do not explain a stall
        text = f"{server_name(moment.node)} {joined([each.text for each in clauses])}"
        names = {it.id: it.name for it in reads if it.node == moment.node and it.begins <= number}
        text, mark = (_with_names(each, names) for each in (text, marks.get(number, "")))
        steps.append(KeyStep(move.place, text, mark, weight))
    noise = [each for each in steps if not each.weight and not each.mark]
    dropped = {*noise[: max(0, len(steps) - FEW_STEPS)]}
    return [each for each in steps if each not in dropped]


def _last_commit(moments: Sequence[AnyMoment]) -> int:
    """The action that first commits the highest index: the entry that a read or a leader misses."""
    indexes = [each.outcome.state.commit_index if each.outcome else 0 for each in moments]
    return indexes.index(max(indexes)) + 1


def joined(parts: Sequence[str]) -> str:
    """A list with "and" before its last part."""
    return " and ".join(filter(None, [", ".join(parts[:-1]), *parts[-1:]]))


class _NamedRead(NamedTuple):
    begins: int
    node: int
    id: str
    name: str


def _names_of_reads(moments: Sequence[AnyMoment]) -> list[_NamedRead]:
    """Each server numbers its own reads. Those that share a number become 1a, 1b, and so on."""
    reads = [
        (number, each.action.node, str(each.action.event.id))
        for number, each in enumerate(moments, start=1)
        if isinstance(each.action, Occur) and isinstance(each.action.event, ReadRequest)
    ]
    uses, seen, named = Counter(read for *_, read in reads), Counter[str](), []
    for number, node, read in reads:
        laps, letter = divmod(seen[read], len(ascii_lowercase))
        seen[read] += 1
        if uses[read] > 1:
            name = read + ascii_lowercase[letter] * (laps + 1)
            named.append(_NamedRead(number, node, read, name))
    return named


def with_names_of_reads(text: str, run: AnyReplay, node: int) -> str:
    """A text on the end of ``run``, with the names that `story` gives the reads of ``node``."""
    reads = _names_of_reads(run.moments)
    return _with_names(text, {each.id: each.name for each in reads if each.node == node})


def _with_names(text: str, names: Mapping[str, str]) -> str:
    return re.sub(r"(?<=\bread )\d+\b", lambda found: names.get(found[0], found[0]), text)


def _lateness(moments: Sequence[AnyMoment], number: int, delivery: MessageOrigin | None) -> _Clause:
    """The words for a message that is repeated or out of date."""
    if delivery and delivery.is_repeat:
        return _Clause(f" again (a duplicate, sent in step {delivery.made})", MAJOR)
    if delivery and is_delayed(moments, number, delivery):
        return _Clause(f" (delayed since step {delivery.made})")
    return _Clause("")


def _with_durability(clause: _Clause, moments: Sequence[AnyMoment], number: int) -> _Clause:
    if not clause.text.startswith(("stores entr", "appends entr")):
        return clause
    if not stays_in_memory(moments, number):
        return clause
    text = f"{clause.text.replace('stores', 'holds', 1)} in memory only"
    if next_restart(moments, number):
        return clause._replace(text=text, weight=MAJOR)
    return clause._replace(text=text) if clause.text.startswith("stores") else clause


def _clauses(moment: AnyMoment, lateness: _Clause, is_decisive: bool) -> list[_Clause]:
    """The trigger of a step, unless its effects imply it; and these effects."""
    effects = [each for each in _effects(moment) if each.weight or is_decisive]
    if isinstance(moment.action, Deliver):
        message = moment.action.message
        noun = _message(message)
        text = f"gets {noun.text} from {server_name(message.source)}{lateness.text}"
        trigger = _Clause(text, max(noun.weight, lateness.weight), noun.topics)
        is_implied = not trigger.weight
    else:
        assert isinstance(moment.action, Occur)
        trigger = _event(moment)
        requests = ElectionTimeout | ClientRequest | ChangeRequest | Compact | WriteCompleted
        is_implied = isinstance(moment.action.event, requests)
    return effects if effects and is_implied and not is_decisive else [trigger, *effects]


def _answers_to_writes(moment: AnyMoment) -> Iterator[_Clause]:
    assert moment.outcome is not None
    event = moment.action.event if isinstance(moment.action, Occur) else None
    answers = answers_in(event, moment.outcome.state, moment.outcome.outputs)
    for each in [*dict.fromkeys(answers)][-MOST_LISTED:]:
        yield _Clause(f"answers that {each}", MAJOR if each.outcome == "accepted" else 2 * MAJOR)


def _sending(message: AnyMessage) -> _Clause:
    return _Clause(f"sends {server_name(message.destination)} {_message(message).text}", MAJOR)


def _message(message: AnyMessage) -> _Clause:
    """A message as a noun."""
    match known := understood(message) if isinstance(message, ForeignMessage) else message:
        case RequestVote() | PreVote() | InstallSnapshot() | TimeoutNow():
            noun = _NOUNS[type(known)]
        case RequestVoteReply(vote_granted=granted):
            noun = _Clause("a vote" if granted else "a refused vote", topics="election")
        case PreVoteReply(vote_granted=granted):
            noun = _Clause("a pre-vote" if granted else "a refused pre-vote", topics="prevote")
        case AppendEntries(prev_log_index=last, entries=entries) if entries:
            return _Clause(f"{_entries(last + 1, last + len(entries))} (term {known.term})")
        case AppendEntries():
            noun = _Clause("a heartbeat", topics="contact")
        case AppendEntriesReply(success=True, match_index=index):
            noun = _Clause(f"an ack up to entry {index}" if index else "an ack", topics="commit")
        case AppendEntriesReply():
            noun = _Clause("a rejection")
        case ReadIndex() | ReadIndexReply():
            return _NOUNS[type(known)]
        case _:
            kind = message.kind if isinstance(message, ForeignMessage) else type(message).__name__
            return _Clause(f"a message {shortened(kind, 40)}", MINOR)
    return noun._replace(text=f"{noun.text} (term {known.term})")


def _event(moment: AnyMoment) -> _Clause:
    text = describe_action(moment.action).removeprefix(f"{server_name(moment.node)} ")
    match moment.action:
        case Occur(event=ClientRequest(command)):
            return _Clause(f"gets the command {shortened(str(command), 20)}", topics="client")
        case Occur(event=ReadRequest(read)):
            return _Clause(f"gets read {read} from a client", MAJOR, "read")
        case Occur(event=WriteCompleted()):
            return _Clause("completes a disk write", topics="disk")
        case Occur(event=ApplyTurn()):
            return _Clause("runs its apply thread", topics="apply membership")
        case Occur(event=LeaseExpired(number)):
            return _Clause(f"lets the lease of round {number} expire", USUAL, "read")
        case Occur(event=Restart()):
            return _Clause("restarts after a crash", MAJOR, "restart disk")
        case Occur(event=TransferRequest()):
            return _Clause(text, MAJOR, "transfer")
        case _:
            own = text.replace(f"the transfer of S{moment.node} times out", "gives up its transfer")
            return _Clause(own, topics="prevote contact transfer")


def _effects(moment: AnyMoment) -> Iterator[_Clause]:
    before, outcome = moment.before, moment.outcome
    if before is None or outcome is None or outcome.failure is not None:
        return
    after = outcome.state
    yield from _of_elections(before, after, moment.node)
    yield from _of_log(before, after)
    if after.commit_index > before.commit_index:
        weight = MAJOR - 1 if isinstance(before.role, Leader) else MINOR
        entries = _entries(before.commit_index + 1, after.commit_index)
        yield _Clause(f"commits {entries}", weight, "commit apply")
    elif applied := [each.index for each in outcome.outputs if isinstance(each, Apply)]:
        yield _Clause(f"applies {_entries(applied[0], applied[-1])}")
    answers = [describe_output(each) for each in outcome.outputs if isinstance(each, ReadReady)]
    if len(answers) > MOST_LISTED:
        answers = [f"answers {len(answers):,} reads"]
    yield from (_Clause(each, MAJOR) for each in answers)


def _of_elections(before: NodeState, after: NodeState, node: int | None) -> Iterator[_Clause]:
    term, vote = after.current_term, after.voted_for
    is_new_term = term != before.current_term
    is_new_role = is_new_term or type(before.role) is not type(after.role)
    if isinstance(before.role, Leader) and not isinstance(after.role, Leader):
        yield _Clause("steps down", USUAL, "term")
    if term < before.current_term:
        yield _Clause(f"falls back to term {term}", MAJOR)
    elif is_new_role and isinstance(after.role, Leader):
        yield _Clause(f"becomes leader of term {term}", MAJOR + 1)
    elif is_new_role and isinstance(after.role, Candidate):
        yield _Clause(f"starts an election for term {term}", MINOR - 1, "vote election")
    elif vote not in (None, node) and (is_new_term or vote != before.voted_for):
        text = f"votes for {server_name(vote)} in term {term}"
        yield _Clause(text, MINOR, "vote election restart disk")
    elif is_new_term:
        yield _Clause(f"enters term {term}", MINOR, "term")
    elif vote is None and before.voted_for is not None:
        yield _Clause(f"forgets its vote for {server_name(before.voted_for)}", MAJOR)


def _of_log(before: NodeState, after: NodeState) -> Iterator[_Clause]:
    base = max(before.log.snapshot_index, after.log.snapshot_index)
    if base > before.log.snapshot_index:
        yield _Clause(f"stores a snapshot up to entry {base}", MAJOR - 1, "snapshot")
    old, new = (log.entries[base - log.snapshot_index :] for log in (before.log, after.log))
    pairs = [*zip(old, new, strict=False)]
    kept = next((at for at, (was, now) in enumerate(pairs) if was != now), len(pairs))
    if old[kept:]:
        yield _Clause(f"drops {_entries(base + kept + 1, base + len(old))}", MAJOR, "log")
    if not new[kept:]:
        return
    entries, last = _entries(base + kept + 1, base + len(new)), new[-1]
    if not isinstance(after.role, Leader):
        term = f" of term {last.term}" * (new[kept].term == last.term)
        yield _Clause(f"stores {entries}{term}", MINOR + 1, "log acknowledgement restart disk")
    elif last.members is not None:
        text = f"appends {entries} (new members: {members_text(last.members)})"
        yield _Clause(text, MAJOR, "membership")
    elif len(new) - kept > MOST_LISTED:
        yield _Clause(f"appends {entries}", USUAL, "log append commit")
    else:
        content = "no-op" if last.payload is NOOP else f"command {shortened(str(last.payload), 20)}"
        yield _Clause(f"appends {entries} ({content})", USUAL, "log append commit")


def _entries(first: int, last: int) -> str:
    return f"entry {last}" if first == last else f"entries {first} to {last}"
