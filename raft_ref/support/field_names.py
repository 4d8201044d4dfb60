"""The names that implementations give to the methods and fields of Figures 2 and 13.

For example, ``PrevLogIndex``, ``prev_idx`` and ``prefixLen`` all have the role ``prev_log_index``.
Names are compared in lower case and without separators.

A recording names each method, so the patterns in `ROLES` can be loose. They match whole names, and
are tried in order, from the strictest. If a pattern fits two fields, the message is not understood,
since a wrong guess could cause a false positive. The Python kit must tell the kind of a message
from its fields, so `usual_role` accepts only names that are clear in any message.
"""

import re
from collections.abc import Mapping
from functools import lru_cache
from itertools import product
from typing import Literal, NamedTuple

MethodKind = Literal["vote", "pre-vote", "append", "heartbeat", "snapshot", "other"]
"""The kind of a request. A `heartbeat` names no entry, and `other` has no bearing on safety."""


class FieldRole(NamedTuple):
    """The type and the name patterns by which the field with some role is recognised."""

    type: type
    """The type of the field's values; `object` for any."""
    patterns: tuple[str, ...]
    is_required: bool = True
    may_be_null: bool = False
    may_be_unread: bool = False
    """Whether to skip the role if two fields fit. Doing without it must cause no false positive."""


METHODS: tuple[tuple[MethodKind, str], ...] = (
    ("pre-vote", r"pre(request)?(vote|elect)"),
    ("other", r"timeoutnow|readindex|^putappend$"),
    ("snapshot", r"snap"),
    ("vote", r"vote|voting|elect|ballot"),
    ("append", r"append|entr(y|ies)|replicat|log|beat|sync"),
)
"""The kind of a method, by a part of its name. The first match counts; with none, the fields
decide."""

READ_INDEX = re.compile(r"read[\W_]*index", re.IGNORECASE)
"""Part of the name of a method by which a follower asks for a read index, or is given one."""
RAFT_FIELD = re.compile(r"term|epoch|commit|entries|(log|prev|last)(index|idx)")
"""Part of a field name which suggests that its message belongs to Raft."""
MEMBERSHIP_FIELD = re.compile(r"(new|old)?(members(hip)?|config(uration)?|voters|peers|servers)")
"""The name of a field that holds a configuration."""
CHANGE_FIELD = re.compile(r"changes?|(entry)?type")
"""A field of an entry that may mark it as a change of the members."""
TRANSFER = re.compile(r"timeoutnow|transfer")
"""Part of the name of a method that may let its receiver start an election without pre-votes."""
REFUSING_FLAG = re.compile(r"reject|den(y|ied)|refus|err|fail")
"""Part of the name of a flag that may be false in a grant, such as ``Reject``."""
TRANSFER_FLAG = re.compile(r".*(transfer|force|disrupt).*")
"""A flag of a vote request that marks a leadership transfer, and so does not make it a pre-vote."""
MAY_MARK_PRE_VOTE = re.compile(r".*(type|kind|phase|stage|mode|pre(vote|elect).*)")
"""A number or a text in a vote request that may tell a pre-vote from a vote."""
LAST_CHUNK_FLAG = re.compile(r"(is)?(done|last|final|finished|completed?|eof)(chunk|part)?")
"""A flag of an InstallSnapshot that marks the last chunk."""
CHUNK_FIELD = re.compile(r"offset|chunk|part|piece|segment|fragment|seq|total")
"""Part of a field name which suggests that an InstallSnapshot carries only a chunk."""
AFFIRMING_FLAG = re.compile(
    r"(?!.*(mis|in(?=cons)|un|no|need)).*(match|consist|append|accept|ok).*"
)
"""A further flag of a reply that is true, not false, in a plain acknowledgement."""

MAY_BE_PROGRESS = re.compile(
    r"(?!.*(term|epoch|conflict|msg|reply|pre)).*(last|log|len|size|ack|index|idx|upto).*"
)
"""A further number in an acknowledgement that may say how much of the log its server holds."""
NO_PROGRESS = re.compile(
    r".*(term|epoch|conflict|msg|reply|prev|appl).*|x(len|index)|(?!.*(last|log|ack)).*id|me|from|to"
)
"""A further number in an acknowledgement that surely does not say how far it goes."""
MAY_COUNT = re.compile(r".*(len|size|count|next).*")
"""A number in an acknowledgement that may be one more than the last index, such as ``LogLen``."""

_INDEX = r"(index|idx|ind|id|pos|position|no|num|seq)"
_TERM = r"(term|epoch)"
_OWN = r"(cur|curr|current|my|self|own|node|server|peer|sender|req|request|args?|msg|new)"
_PREV = r".*(pre|prior).*"
_SNAPSHOT = r".*(snap|includ).*"


def _term_role(owners: str) -> FieldRole:
    """Return the role of the sender's term, whose name may include ``owners``, as in
    ``LeaderTerm``."""
    owner = f"({owners}|{_OWN})s?"
    return FieldRole(int, (_TERM, f"({owner}){{1,2}}{_TERM}", f"{_TERM}({owner}|id|num|number|no)"))


def _optional(role: FieldRole) -> FieldRole:
    return role._replace(is_required=False)


_LEADER_TERM = _term_role("leader|master|l")
_COMMIT = FieldRole(
    int,
    (f"(leaders?)?commit(t?ed)?(log)?({_INDEX}|length|len)?", r"(?!.*(term|pre)).*comm?it.*"),
)
_ENTRIES = FieldRole(
    list,
    (r"(log)?entr(ies|ys|y)", r".*(entr(ies|ys|y)|logs?|suffix|records).*"),
    is_required=False,
)
_COMMAND = (
    r"command|cmd",
    r"(log|entry)?(command|cmd|op|operation|data|entry|content|value|val|payload|msg)",
    r"message|request|req",
)
_VOTE = {
    "term": _term_role("candidate|cand|c|vote|election"),
    "last_log_index": FieldRole(
        int,
        (
            f"lastlog{_INDEX}",
            f"(?!.*(commit|appl|snap|includ|cand.*id$)).*(last|latest|log|pre).*{_INDEX}",
            r".*log(length|len|size)",
        ),
    ),
    "last_log_term": FieldRole(
        int,
        (f"lastlog{_TERM}", f"(?!.*(commit|snap|includ)).*(last|latest|log|pre).*{_TERM}"),
        may_be_null=True,
    ),
    "pre_vote": FieldRole(bool, (r".*pre(vote|elect).*|(is)?(pre|trial|probe|dryrun)",), False),
    "commit": _optional(_COMMIT),
}
_REPLY = {
    "term": _optional(_term_role("follower|voter|receiver|reply|rply|resp|response|res|ret|f|v")),
    "commit": _optional(_COMMIT),
}
_SUCCESS = FieldRole(
    bool,
    (r"success", r"(?!un).*suc+e?.*", r"(is)?(ok|accept(ed)?|appended|ack|agreed?|result)"),
    False,
)
_PROGRESS = {
    "match_index": FieldRole(
        int,
        (
            f"match(ed)?{_INDEX}?",
            f"(?!.*(mis|un|term)).*(match|acked|agree).*|ack{_INDEX}",
            f"(last)?(durable|persisted|stable|flushed|synced)(log)?{_INDEX}?",
        ),
        False,
    ),
    "next_index": FieldRole(int, (f"next{_INDEX}", f".*(next|expect).*{_INDEX}"), False),
}

ROLES: Mapping[str, Mapping[str, FieldRole]] = {
    "vote": _VOTE,
    "pre-vote": _VOTE,
    "other": {},
    "append": {
        "term": _LEADER_TERM,
        "prev_log_index": FieldRole(
            int,
            (
                f"prevlog{_INDEX}",
                f"{_PREV}({_INDEX}|length|len)",
                f"(?!.*(commit|appl|snap|includ)).*last.*{_INDEX}",
                r"prev(ious)?(log|entry)",
            ),
        ),
        "prev_log_term": FieldRole(
            int,
            (f"prevlog{_TERM}", f"{_PREV}{_TERM}", f"(?!.*(commit|snap|includ)).*last.*{_TERM}"),
            may_be_null=True,
        ),
        "entries": _ENTRIES,
        "commit": _COMMIT,
        "commit_term": FieldRole(int, (f".*commit.*{_TERM}",), False),
        "last_included_index": FieldRole(int, (f"{_SNAPSHOT}{_INDEX}",), False),
    },
    "heartbeat": {"term": _LEADER_TERM, "commit": _optional(_COMMIT)},
    "snapshot": {
        "term": _LEADER_TERM,
        "last_included_index": FieldRole(
            int,
            (
                f"lastincluded?(log)?{_INDEX}",
                f"{_SNAPSHOT}(index|idx)",
                f"(?!.*commit).*(last|base).*{_INDEX}|index",
            ),
        ),
        "last_included_term": FieldRole(
            int, (f"lastincluded?{_TERM}", f"{_SNAPSHOT}{_TERM}", f".*(last|base).*{_TERM}")
        ),
        "entries": _ENTRIES,
        "commit": _optional(_COMMIT),
    },
    "vote reply": {
        **_REPLY,
        "success": FieldRole(
            bool,
            (
                r"votegranted",
                r".*grant.*",
                r"(is)?(vote[ds]?|agreed?|accept(ed)?|approved?|support)",
                r".*succ.*|(is)?ok|result",
            ),
            False,
        ),
    },
    "append reply": {**_REPLY, **_PROGRESS, "success": _SUCCESS},
    "snapshot reply": {**_REPLY, **_PROGRESS, "success": _SUCCESS._replace(may_be_unread=True)},
    "heartbeat reply": _REPLY,
    "entry": {
        "term": FieldRole(int, (_TERM, f"(?!.*(snap|includ|pre|commit)).*{_TERM}.*")),
        "index": FieldRole(int, (r"(log|entry)?(index|idx)", r"cur(rent)?(index|idx)"), False),
        "command": FieldRole(object, _COMMAND, False, may_be_unread=True),
    },
    "apply": {
        "index": FieldRole(int, (r"(command|cmd)(index|idx)", r"(log)?(index|idx)")),
        "command": FieldRole(
            object, (_COMMAND[0], r"op|operation|data|value|payload", *_COMMAND[1:])
        ),
        "is_command": FieldRole(bool, (r"(command|cmd)?valid",), False),
        "is_snapshot": FieldRole(bool, (r"snapshotvalid", r"(use|is)snap(shot)?"), False),
    },
}
"""The roles in each kind of request and reply, in a log entry, and in an applied command."""

_OTHER_REQUEST_ROLES = ("entries", "commit", "commit_term", "last_included_index", "pre_vote")
_REPLY_ROLES = ("term", "success", "match_index", "next_index", "commit")
READ_ORDER: Mapping[str, tuple[str, ...]] = {
    **{kind: _REPLY_ROLES for kind in ROLES if kind.endswith("reply")},
    **dict.fromkeys(
        ("append", "heartbeat", "other"),
        ("term", "prev_log_index", "prev_log_term", *_OTHER_REQUEST_ROLES),
    ),
    **dict.fromkeys(
        ("vote", "pre-vote"), ("term", "last_log_index", "last_log_term", *_OTHER_REQUEST_ROLES)
    ),
    "snapshot": ("term", "last_included_index", "last_included_term", *_OTHER_REQUEST_ROLES),
    "entry": tuple(ROLES["entry"]),
    "apply": tuple(ROLES["apply"]),
}
"""The order in which the fields of each kind of value are returned. All requests unpack alike, and
so do all replies."""


_WORDS = (
    *("term", "prev", "index", "commit", "entries", "success", "granted", "included"),
    *("candidate", "leader", "current"),
)


def respelt(name: str) -> str:
    """Return a name in lower case, with single typing errors in the words of Figure 2 corrected.

    >>> respelt("PervLogIdnex"), respelt("Team"), respelt("Sucess"), respelt("Time")
    ('prevlogindex', 'term', 'success', 'time')
    """
    words = map(str.lower, re.findall(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])|\d+", name))
    return "".join(
        next((correct for correct in _WORDS if _is_typo_of(word, correct)), word) for word in words
    )


def _is_typo_of(word: str, other: str) -> bool:
    """Whether one letter after the first is added, left out, replaced, or swapped with the next."""
    same = next(length for length in range(len(word), -1, -1) if other.startswith(word[:length]))
    word = word[same:]
    other = other[same:]
    is_swapped = word[:2] == other[1::-1] and word[2:] == other[2:]
    return same > 0 and (is_swapped or word[1:] in (other, other[1:]) or word == other[1:])


# --- in a message of unknown kind ---------------------------------------------------------------


def spellings(*parts: str) -> tuple[str, ...]:
    """Return each name that joins one alternative of each part, such as ``"prev|last", "term"``."""
    return tuple(map("".join, product(*(part.split("|") for part in parts))))


_LAST = "lastlog|last|lastentry|log|candidatelastlog|candidatelog"
_PREVIOUS = "prevlog|prev|previouslog|previous|preventry|prelog|prefix"
INDEX_WORDS = "index|idx|ind|length|len"
_INCLUDED = "lastincluded|lastinclude|included|snapshot|snap|lastsnapshot|snapshotlast|snaplast"
USUAL_NAMES = {
    "term": spellings(
        "|current|curr|cur|candidate|leader|sender|voter|follower", "term|termnumber"
    ),
    "last_log_index": spellings(_LAST, INDEX_WORDS),
    "last_log_term": spellings(_LAST, "term"),
    "prev_log_index": spellings(_PREVIOUS, INDEX_WORDS),
    "prev_log_term": spellings(_PREVIOUS, "term"),
    "last_included_index": spellings(_INCLUDED, INDEX_WORDS),
    "last_included_term": spellings(_INCLUDED, "term"),
    "last": spellings("last|lastlog"),
    "prev": spellings("prev|prevlog|previous"),
    "entries": spellings("entries|logentries|newentries|suffix|logs|entry|log"),
    "leader_commit": spellings("leadercommit|commit|committed", f"|{INDEX_WORDS}"),
    "vote_granted": spellings("votegranted|granted|grant|isgranted|grantvote|vote|voted"),
    "success": spellings("success|succeeded|successful|issuccess|accepted|ok|result|status"),
    "match_index": spellings("match|matched|ack|acked", f"{INDEX_WORDS}|"),
    "pre_vote": spellings("prevote|isprevote|pre"),
    "tag": spellings("correlation|request|req|rpc|call|msg|", "id"),
}
"""By role, the names that need no other evidence, the likeliest first."""
_MEANINGS = {
    name: (meaning, rank)
    for meaning, names in USUAL_NAMES.items()
    for rank, name in enumerate(names)
}
WORST_RANK = len(_MEANINGS) - 1
_OWNER = re.compile(r"^(?:candidates?|cand|leaders?|follower|sender|node|peer|my|request|req|c|l)")
ENTRY_TERM = "term", "termnumber", "termnum", "termid", "logterm", "entryterm"
ENTRY_COMMAND = "command", "cmd", "data", "value", "payload", "op", "operation", "msg", "item"
ENTRY_INDEX = "index", "idx", "logindex", "entryindex"
SNAPSHOT_POSITION = {part: spellings(f"{_INCLUDED}|{_LAST}|", part) for part in ("index", "term")}
"""The names within a record that describes a snapshot."""


@lru_cache(maxsize=4096)
def usual_role(name: str) -> tuple[str, int]:
    """The field of Figure 2 that a name stands for, and its rank among the names of that field.

    >>> [usual_role(name)[0] for name in ("cloglength", "leaderprevlogterm", "termid", "color")]
    ['last_log_index', 'prev_log_term', 'term', '']
    """
    if name in _MEANINGS:
        return _MEANINGS[name]
    bare = re.sub("term(?:id|no|num)$", "term", _OWNER.sub("", name))
    meaning = _MEANINGS.get(bare, ("", 0))[0]
    is_certain = meaning.endswith(("term", "_index", "_commit"))
    return meaning if is_certain else "", WORST_RANK
