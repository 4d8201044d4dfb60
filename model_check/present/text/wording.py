"""Plain words for messages that reports, baselines and the verbose text keep as they are."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence

from model_check.present.text.answer import Caveat
from spec.rules import RULES_BY_ID

BROKEN_CONDITIONS: Mapping[str, str] = {
    "change.is_settled_in_term == true": "changes the members before it has committed in its term",
    "election.learns_term == true": "stays in an older term than the sender of a pre-vote request",
    "election.refusal_keeps_term == true": "enters the term of a pre-vote that was refused",
    "sent.candidate == after.vote": "asks for votes without having voted for itself",
    "sent.commit_index <= after.commit_index": "calls an entry committed that it has not committed",
    "sent.commit_is_in_log == true": "calls an entry committed that is not in its log",
    "sent.commit_message_term == after.term": "announces a commit in a term other than its own",
    "sent.empty_request_index >= after.inherited_index": "sends an empty AppendEntries that "
    "stops short of the entries of earlier terms",
    "sent.grant_is_due == true": "grants a vote that no up-to-date candidate has just asked for",
    "sent.read_index_is_committed == true": "hands out a read index that it has not committed",
    "sent.read_is_of_leader == true": "answers a read that it has not confirmed as the leader",
}
"""By the side condition of a built-in deviation: what a server does that breaks it."""

_CONDITION = re.compile(r"the promise of (\S+): expected (\S+ \S+ \S+), observed (.*)")
_TERMS = {
    "a departure": "a deviation",
    "departures": "deviations",
    "rung": "search",
    "rungs": "searches",
    "ladder": "plan",
    "healing phase": "fault-free phase",
    "healing phases": "fault-free phases",
    "mend": "fix",
    "Raft promises": "Raft guarantees",
}
_TERM = re.compile(rf"(?<!\S)({'|'.join(_TERMS)})(?=[:;,]?(?:\s|$))")

_NOTES = (
    (r"(?s)note: tolerates \S+, a departure from .*", "allowed", ""),  # see `allowed_caveat`
    (r"note: a run breaks \S+ in a way that is known to be safe; .*", "allowed", ""),
    (
        r"note: with members_on_apply, leaders that remove themselves .*",
        "not judged",
        "elections after a leader removes itself, which can stall if changes take effect on apply",
        "elections after a leader removes itself",
    ),
    (
        r"note: detection was measured on the replayable network; .* on (\S+)",
        "limits",
        r"a \1 network may hide bugs that need repeated or reordered messages",
        r"fewer on a \1 network",
    ),
    (
        r"note: no run had (high terms or indexes): the adapter lacks (\S+)",
        "limits",
        r"no \1: the adapter lacks \2",
        r"no \2",
    ),
    (
        r"(?s)warning: (.*, the fingerprint is new .* may never end).*",
        "warning",
        r"\1",
        "a fingerprint keeps changing, so an exploration may never end",
    ),
    (
        r"note: (.*) was not shortened to the end.*",
        "note",
        r"\1 may have needless actions",
        "some runs are not shortened",
    ),
    (
        r"note: ((\S+) is broken in a way that is known to be safe, but not together .*)",
        "note",
        r"\1",
        r"breaking \2 this way is safe alone, but unexplored with the other deviations",
    ),
    (r"note: (.* is cut off in the middle.*)", "note", r"\1", "a torn line was left out"),
    (r"(?s)warning: (.*)", "warning", r"\1"),
    (r"(?s)(?:note: )?(.*)", "note", r"\1"),
)
"""The first pattern that matches a note gives its label and its wordings."""

_VACUOUS = re.compile(r"warning: nothing could have broken (.*?): ")
_USED = re.compile(r"warning: the profile tolerates a departure from (\S+), .*\(cause (\d+)\)")
_TOPICS = {
    "acknowledgement": "acks",
    "apply": "applying",
    "client": "redirects",
    "contact": "leader contact",
    "membership": "membership",
    "prevote": "pre-votes",
}
"""By the group of a rule, unless its plural will do."""


def plain(text: str) -> str:
    """A message of raft-ref in the field's terms. Not for texts that a server has written.

    >>> plain("3 of the 9 rungs are left")
    '3 of the 9 searches are left'
    """
    text = text.replace(" not counted: no vote)", " must not count: not among the voters)")
    return _TERM.sub(lambda found: _TERMS[found[0]], _CONDITION.sub(_broken_condition, text))


def plain_bounds(text: str) -> str:
    """The bounds of a run that fails, for a reader who knows neither scripts nor kinds of network.

    >>> plain_bounds("nothing but timeout 1, in this order, replayable network")
    'nothing but timeout at S1, in this order, messages may be lost, late or repeated'
    """
    text = re.sub(
        r"nothing but .*, in this order", lambda it: re.sub(r" (\d+)\b", r" at S\1", it[0]), text
    )
    text = text.replace("no heartbeats", "no heartbeat timer")
    return text.replace("replayable network", "messages may be lost, late or repeated")


def _broken_condition(found: re.Match[str]) -> str:
    name, condition, observed = found.groups()
    if does := BROKEN_CONDITIONS.get(condition):
        return f"it {does}, which an allowed deviation relies on never happening"
    return f"it breaks the condition {condition} of your deviation {name} (observed {observed})"


def note_rows(notes: Iterable[str], allowed: Mapping[str, str] | None = None) -> Iterator[Caveat]:
    """The notes and warnings of a verbose text as caveats, but for the allowed deviations.

    ``allowed`` has the words for these deviations, by their rule.
    """
    untested, used = list[str](), dict[str, list[str]]()
    for note in notes:
        if found := _VACUOUS.match(note):
            untested += found[1].split(", ")
        elif found := _USED.match(note):
            behaviour = (allowed or {}).get(found[1], f"breaking {found[1]}")
            used.setdefault(behaviour, []).append(f"[{found[2]}]")
        else:
            yield next(
                (label, *(plain(match.expand(each)) for each in wordings))
                for pattern, label, *wordings in _NOTES
                if (match := re.fullmatch(pattern, note))
            )
    if used:
        uses = "; ".join(f"{what} in {', '.join(causes)}" for what, causes in used.items())
        causes = ", ".join(sorted({it for each in used.values() for it in each}))
        start = "an allowed deviation may add to the harm"
        whole = f"these are faults, but {start}: {uses}"
        yield "warning", whole, f"{start}: {uses}", f"{start} of {causes}"
    if untested:
        names = _wordings_of(untested)
        yield "not tested", f"no run got far enough to test {names[0]}", *names


def unjudged_rows(reasons: Mapping[str, str]) -> Iterator[Caveat]:
    """The rules and properties that were not checked, grouped by their ``reasons``."""
    by_reason: dict[str, list[str]] = {}
    for name, reason in reasons.items():
        by_reason.setdefault(reason, []).append(name)
    groups = [[f"{it}, since {why}" for it in _wordings_of(own)] for why, own in by_reason.items()]
    if groups:
        yield "not judged", *map("; ".join, zip(*groups, strict=True)), *_wordings_of([*reasons])


def by_topic(rules: Iterable[str], *, counted: bool = True) -> str:
    """The topics of these rules, the most frequent first.

    >>> by_topic(["ACK-TERM", "VOTE-ONCE", "VOTE-SELF"])
    'votes (2), acks (1)'
    """
    groups = Counter(RULES_BY_ID[each].group for each in rules).most_common()
    return ", ".join(_TOPICS.get(it, f"{it}s") + f" ({n})" * counted for it, n in groups)


def _wordings_of(names: Sequence[str]) -> tuple[str, str, str]:
    """Properties and rules: by name; the rules by topic; and both counted."""
    rules, whole = [each for each in names if each in RULES_BY_ID], ", ".join(names)
    others = [each for each in names if each not in rules]
    topics = [f"{len(rules)} rules on {by_topic(rules)}"] if rules[2:] else rules
    counts = [f"{len(others)} properties"] if others[1:] else [*others]
    counts += [f"{len(rules)} rules on {by_topic(rules, counted=False)}"] if rules[1:] else rules
    return whole, ", ".join([*others, *topics]), ", ".join(counts)
