"""Plain words for messages that reports, baselines and the verbose text keep as they are."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping

from model_check.present.text.answer import AnswerRow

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
    (r"note: tolerates (\S+), a departure from .*", "allowed", r"\1"),
    (r"note: a run breaks \S+ in a way that is known to be safe; .*", "allowed", ""),
    (r"warning: nothing could have broken (.*?): .*", "not tested", r"\1"),
    (
        r"warning: the profile tolerates a departure from (\S+), but .* \(cause (\d+)\)",
        "warning",
        r"[\2] uses the allowed breach of \1",
    ),
    (r"(?s)warning: (.*)", "warning", r"\1"),
    (r"(?s)(?:note: )?(.*)", "note", r"\1"),
)
"""The first pattern that matches a note gives its label and its text."""


def plain(text: str) -> str:
    """A message of raft-ref in the field's terms. Not for texts that a server has written.

    >>> plain("3 of the 9 rungs are left")
    '3 of the 9 searches are left'
    """
    return _TERM.sub(lambda found: _TERMS[found[0]], _CONDITION.sub(_broken_condition, text))


def _broken_condition(found: re.Match[str]) -> str:
    name, condition, observed = found.groups()
    does = BROKEN_CONDITIONS.get(condition, f"breaks {condition} (observed {observed})")
    return f"it {does}, which the allowed deviation {name} rules out"


def note_rows(notes: Iterable[str]) -> Iterator[AnswerRow]:
    """The notes and warnings of a verbose text as caveats."""
    for note in notes:
        for pattern, label, template in _NOTES:
            if found := re.fullmatch(pattern, note):
                text = plain(found.expand(template))
                items = text.split(", ") if label == "not tested" else [text]
                yield from ((label, each) for each in items)
                break


def unjudged_rows(reasons: Mapping[str, str]) -> Iterator[AnswerRow]:
    """The rules and properties that were not checked, grouped by their ``reasons``."""
    for reason in dict.fromkeys(reasons.values()):
        names = [name for name, own in reasons.items() if own == reason]
        counted = f"{len(names)} checks, since {reason}: {', '.join(names)}"
        yield "not judged", counted if names[3:] else f"{', '.join(names)}, since {reason}"
