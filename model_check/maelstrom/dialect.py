"""Classifies a message between Maelstrom nodes as a Raft request, a Raft reply, or neither.

Maelstrom leaves the format of these messages to each implementation: its *dialect*.
`NodeDialect.classify` first strips wrappers, as in ``{"type": "raft", "RequestVote": {...}}``, and
picks the message's name. A part of the name, such as "vote", "snap" or "append", gives the kind.

A reply need not have ``in_reply_to``, and a request may have it. So a message counts as a reply
mainly by a word such as "res" or "ok" in its name, or by a flag of success. For example, ``{"type":
"request_vote_res", "term": 2, "granted": true}`` is a successful reply of the kind `vote`. The
result is used to aim network faults, and to pair replies with requests.
"""

import re
from collections.abc import Mapping
from typing import Any, NamedTuple

from model_check.inputs.loggers import plain
from model_check.wire.corrections import FieldCorrections
from model_check.wire.shapes import NotUnderstood, ShapeTable, kind_by_name
from raft_ref.support.field_names import RAFT_FIELD

LEADER_REQUESTS = ("append", "heartbeat", "snapshot")

YES = r"granted|accept(ed)?|success(ful)?|succeeded|approved|yes"
"""The words in a message type that mean success. `NO` has the words that mean refusal."""
NO = r"denied|deny|reject(ed|ion)?|refused?|fail(ed|ure)?|nack|nak|nok|no"
_REPLY = re.compile(
    rf"{YES}|{NO}|ok|ack|res|resp|rsp|response|reply|result|answer|return|err|error|appended|voted"
)
"""A first or last word that marks a message type as a reply."""
_HEARTBEAT = re.compile(
    r"(heart|beat|append|entries|request|req|rpc|raft|leader|args|send|msg|message)+"
)
"""A message type that has only words which fit a leader's request."""
_CLIENT_TYPE = re.compile(r"(read|write|cas)(ok)?|.*(forward|fwd|proxy|proxied|redirect|client).*")
"""The type of a client's request or answer that one node forwards to another."""
_TAG = re.compile(r"(msg|message|rpc|raft|sub)?(type|kind)|rpc|method|tag|variant|phase")
"""The name of a field that holds the type of a message."""
_MOST_WRAPPERS = 3


class MessageMeaning(NamedTuple):
    """The meaning of a Raft message, as far as it was recognised."""

    method: str
    fields: dict[str, Any]
    """The message's body, without wrappers."""
    kind: str
    """The `MethodKind` of the request, or of the request that it answers; empty if unknown."""
    is_reply: bool = False
    term: int | None = None
    success: bool | None = None
    """Whether a reply grants or accepts; None if no field says."""
    entries: int = 0
    """The number of entries that it carries."""
    end: int = 0
    """The index of the last entry that a leader's request names."""

    @property
    def is_of_leader(self) -> bool:
        """Whether the message is a request that only leaders send."""
        return not self.is_reply and self.kind in LEADER_REQUESTS

    def is_request_of(self, *kinds: str) -> bool:
        """Whether the message is a request of one of these kinds."""
        return not self.is_reply and self.kind in kinds


class NodeDialect:
    """Reads the messages of one run, in the order in which they were sent."""

    def __init__(self, corrections: FieldCorrections) -> None:
        self._shapes = ShapeTable(corrections)
        self._methods = corrections.methods
        self._unflagged: set[str] = set()
        """The methods whose requests were seen without a flag of success."""
        self.unnamed_votes: set[str] = set()
        """The methods that only their fields show to be a RequestVote, or a pre-vote."""
        self.others: set[str] = set()
        """The types of messages that have nothing of Raft, and are not for clients."""

    def classify(self, body: Mapping[str, Any]) -> MessageMeaning | None:
        """Return the meaning of a message; None if it is not Raft's, such as a forwarded request.

        It is a reply if its name says so, or if it has a flag of success. A false flag alone does
        not decide, since some nodes use one structure for requests and replies.
        """
        names, fields = _unwrapped(body)
        method = self._method(names)
        kind = self._methods.get(method) or kind_by_name(method) or ""
        if kind == "other" or (method not in self._methods and _is_for_clients(method, fields)):
            return None
        reply = self._as_reply(method, fields, kind)
        if method not in self._methods and any(map(_names_reply, names)):
            return reply
        request = self.as_request(method, fields)
        # With success=false, it is a reply if this method was also seen without the flag, or if it
        # cannot be read as a request with a term.
        if reply.success is None:
            self._unflagged.add(method)
        elif reply.success or method in self._unflagged or not request or request.term is None:
            return reply
        if request is None:
            self.others.add(method)
            return None
        # A reply with only a term has the fields of a bare heartbeat, so the name must decide.
        is_named = method in self._methods or _HEARTBEAT.fullmatch(plain(method))
        if request.kind == "heartbeat" and not is_named:
            return reply
        return reply if request.term is None and fields.get("in_reply_to") else request

    def _method(self, names: list[str]) -> str:
        """Choose the method among a message's names: one that the user has given, else one that
        sounds like Raft, else the innermost. A vote that another name marks as a pre-vote gets a
        prefix."""
        given = [name for name in names if name in self._methods]
        known = [name for name in names if kind_by_name(name)]
        method = (given or known or names[::-1])[0]
        is_pre = any(plain(name) == "pre" or kind_by_name(name) == "pre-vote" for name in names)
        return f"pre_vote {method}" if is_pre and kind_by_name(method) == "vote" else method

    def _as_reply(self, method: str, fields: dict[str, Any], kind: str) -> MessageMeaning:
        """Read a message as a reply, with its term and its flag of success if it has them."""
        term = None
        for request_kind in ("vote", "append") if kind not in LEADER_REQUESTS else ("append",):
            try:
                shape = self._shapes.shape(method, f"{request_kind} reply", fields)
                term, success, *_ = shape.read(fields)
            except NotUnderstood:
                continue
            if success is not None:
                return MessageMeaning(method, fields, kind, True, term, success)
        return MessageMeaning(method, fields, kind, True, term)

    def as_request(self, method: str, fields: dict[str, Any]) -> MessageMeaning | None:
        """Read a message as a request. Return None if nothing in it suggests Raft."""
        # A shape maps the message's fields to Raft's. Its kind is "other" if the method is not
        # recognised. `problem` is then set only if some fields look like Raft's, and such a message
        # is tried as a RequestVote.
        shape = self._shapes.shape(method, "", fields)
        if shape.kind == "other":
            if not shape.problem:
                return None
            shape = self._shapes.shape(method, "vote", fields)
            if shape.problem:
                return MessageMeaning(method, fields, "")
            self.unnamed_votes.add(method)
        try:
            term, index, _, entries, *_, is_pre = shape.read(fields)
        except NotUnderstood:  # its kind is enough to aim faults
            lists = [len(value) for value in fields.values() if isinstance(value, list)]
            return MessageMeaning(method, fields, shape.kind, entries=max(lists, default=0))
        kind = "pre-vote" if is_pre else shape.kind
        count = len(entries or ())
        return MessageMeaning(method, fields, kind, False, term, None, count, (index or 0) + count)


def words_of(name: str) -> list[str]:
    """The words of a name, in lower case.

    >>> words_of("AppendEntriesRPC_ok")
    ['append', 'entries', 'rpc', 'ok']
    """
    return [word.lower() for word in re.findall(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+", name)]


def _names_reply(name: str) -> bool:
    words = words_of(name)
    is_joined = re.search(r"(ok|res|resp|response|reply|result)$", plain(name))
    return bool(is_joined or any(map(_REPLY.fullmatch, words[:1] + words[-1:])))


def _is_for_clients(method: str, fields: Mapping[str, Any]) -> bool:
    """Return whether a message is an error or forwarded client traffic. Such a message may have a
    term, but no entries and no commit index."""
    replicates = any(re.search("commit|entries", plain(name)) for name in fields if fields[name])
    return method == "error" or bool(_CLIENT_TYPE.fullmatch(plain(method)) and not replicates)


def _unwrapped(body: Mapping[str, Any]) -> tuple[list[str], dict[str, Any]]:
    """Return the possible names of a message, from the outside in, and its fields without wrappers.

    >>> _unwrapped({"type": "raft", "RequestVote": {"term": 2}})
    (['raft', 'RequestVote'], {'type': 'raft', 'term': 2})
    """
    names = _tags(body) or [""]
    fields = dict(body)
    for _ in range(_MOST_WRAPPERS):
        inner = [name for name, value in fields.items() if _has_raft_field(value, _MOST_WRAPPERS)]
        outer = [plain(name) for name in fields if name not in inner]
        # A wrapper has exactly one object with Raft's fields, and none of its own except a term.
        if len(inner) != 1 or any(RAFT_FIELD.search(name) and name != "term" for name in outer):
            break
        wrapped = fields[inner[0]]
        # An inner object with a second term is data, such as a log entry, and no wrapped message.
        if "term" in outer and "term" in map(plain, wrapped):
            break
        names += [inner[0], *_tags(wrapped)]
        fields = {name: value for name, value in fields.items() if name != inner[0]} | wrapped
    return names, fields


def _tags(value: Mapping[str, Any]) -> list[str]:
    return [tag for name, tag in value.items() if type(tag) is str and _TAG.fullmatch(plain(name))]


def _has_raft_field(value: object, depth: int) -> bool:
    if not (depth and isinstance(value, dict)):
        return False
    return any(
        RAFT_FIELD.search(plain(name))
        or re.search("grant|succ", plain(name))
        or _has_raft_field(content, depth - 1)
        for name, content in value.items()
    )
