"""Finds what a message between nodes is to Raft: a request, a reply, or neither.

Maelstrom leaves these messages to the nodes. A reply need not have ``in_reply_to``, and a request
may have it, so names and fields decide.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, NamedTuple

from model_check.wiretap.corrections import FieldCorrections
from model_check.wiretap.names import OF_RAFT
from model_check.wiretap.shapes import NotUnderstood, ShapeTable, kind_by_name
from raft_ref.files.loggers import plain

OF_LEADERS = ("append", "heartbeat", "snapshot")

YES = r"granted|accept(ed)?|success(ful)?|succeeded|approved|yes"
NO = r"denied|deny|reject(ed|ion)?|refused?|fail(ed|ure)?|nack|nak|nok|no"
_REPLY = re.compile(
    rf"{YES}|{NO}|ok|ack|res|resp|rsp|response|reply|result|answer|return|err|error|appended|voted"
)
_HEARTBEAT = re.compile(
    r"(heart|beat|append|entries|request|req|rpc|raft|leader|args|send|msg|message)+"
)
_OF_CLIENTS = re.compile(r"(read|write|cas)(ok)?|.*(forward|fwd|proxy|proxied|redirect|client).*")
_TAG = re.compile(r"(msg|message|rpc|raft|sub)?(type|kind)|rpc|method|tag|variant|phase")
_MOST_WRAPPERS = 3


class MessageGist(NamedTuple):
    """A message of Raft."""

    method: str
    fields: dict[str, Any]
    """Its body, without wrappers."""
    kind: str
    """That of the request, as in `MethodKind`; empty if it is not known."""
    is_reply: bool = False
    term: int | None = None
    success: bool | None = None
    """None if no field says."""
    entries: int = 0
    end: int = 0
    """The index of the last entry that a leader's request names."""

    @property
    def is_of_leader(self) -> bool:
        """Whether it is a request that only leaders send."""
        return not self.is_reply and self.kind in OF_LEADERS

    def asks(self, *kinds: str) -> bool:
        """Whether it is a request of one of these kinds."""
        return not self.is_reply and self.kind in kinds


class NodeDialect:
    """Reads the messages of one run, in the order in which they were sent."""

    def __init__(self, corrections: FieldCorrections) -> None:
        self._shapes, self._methods = ShapeTable(corrections), corrections.methods
        self._unflagged: set[str] = set()
        """The methods whose requests were seen without a flag of success."""
        self.unnamed_votes: set[str] = set()
        """The methods that only their fields show to be a RequestVote, or a pre-vote."""
        self.others: set[str] = set()
        """The types of messages that have nothing of Raft, and are not for clients."""

    def gist(self, body: Mapping[str, Any]) -> MessageGist | None:
        """None for a message that is not one of Raft, such as a forwarded request."""
        names, fields = _unwrapped(body)
        method = self._method(names)
        kind = self._methods.get(method) or kind_by_name(method) or ""
        if kind == "other" or (method not in self._methods and _is_for_clients(method, fields)):
            return None
        reply = self._as_reply(method, fields, kind)
        if method not in self._methods and any(map(_names_reply, names)):
            return reply
        request = self.as_request(method, fields)
        if reply.success is None:
            self._unflagged.add(method)
        elif reply.success or method in self._unflagged or not request or request.term is None:
            return reply
        if request is None:
            self.others.add(method)
            return None
        # The reply to a heartbeat may have just its fields.
        is_named = method in self._methods or _HEARTBEAT.fullmatch(plain(method))
        if request.kind == "heartbeat" and not is_named:
            return reply
        return reply if request.term is None and fields.get("in_reply_to") else request

    def _method(self, names: list[str]) -> str:
        given = [each for each in names if each in self._methods]
        known = [each for each in names if kind_by_name(each)]
        method = (given or known or names[::-1])[0]
        is_pre = any(plain(each) == "pre" or kind_by_name(each) == "pre-vote" for each in names)
        return f"pre_vote {method}" if is_pre and kind_by_name(method) == "vote" else method

    def _as_reply(self, method: str, fields: dict[str, Any], kind: str) -> MessageGist:
        term = None
        for each in ("vote", "append") if kind not in OF_LEADERS else ("append",):
            try:
                term, success, *_ = self._shapes.shape(method, f"{each} reply", fields).read(fields)
            except NotUnderstood:
                continue
            if success is not None:
                return MessageGist(method, fields, kind, True, term, success)
        return MessageGist(method, fields, kind, True, term)

    def as_request(self, method: str, fields: dict[str, Any]) -> MessageGist | None:
        """A message that is no reply; None if it has nothing of Raft."""
        shape = self._shapes.shape(method, "", fields)
        if shape.kind == "other":
            if not shape.problem:
                return None
            shape = self._shapes.shape(method, "vote", fields)
            if shape.problem:
                return MessageGist(method, fields, "")
            self.unnamed_votes.add(method)
        try:
            term, index, _, entries, *_, is_pre = shape.read(fields)
        except NotUnderstood:  # it is still of use for steering
            lists = [len(each) for each in fields.values() if isinstance(each, list)]
            return MessageGist(method, fields, shape.kind, entries=max(lists, default=0))
        kind, count = "pre-vote" if is_pre else shape.kind, len(entries or ())
        return MessageGist(method, fields, kind, False, term, None, count, (index or 0) + count)


def words_of(name: str) -> list[str]:
    """The words of a name, in lower case.

    >>> words_of("AppendEntriesRPC_ok")
    ['append', 'entries', 'rpc', 'ok']
    """
    return [each.lower() for each in re.findall(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+", name)]


def _names_reply(name: str) -> bool:
    words = words_of(name)
    is_joined = re.search(r"(ok|res|resp|response|reply|result)$", plain(name))
    return bool(is_joined or any(map(_REPLY.fullmatch, words[:1] + words[-1:])))


def _is_for_clients(method: str, fields: Mapping[str, Any]) -> bool:
    """A forwarded request may name a term, but can change no log."""
    replicates = any(re.search("commit|entries", plain(name)) for name in fields if fields[name])
    return method == "error" or bool(_OF_CLIENTS.fullmatch(plain(method)) and not replicates)


def _unwrapped(body: Mapping[str, Any]) -> tuple[list[str], dict[str, Any]]:
    """All that may be the name of a message, from the outside in, and its fields."""
    names, fields = _tags(body) or [""], dict(body)
    for _ in range(_MOST_WRAPPERS):
        inner = [name for name, each in fields.items() if _has_raft(each, _MOST_WRAPPERS)]
        outer = [plain(name) for name in fields if name not in inner]
        if len(inner) != 1 or any(OF_RAFT.search(each) and each != "term" for each in outer):
            break
        wrapped = fields[inner[0]]
        if "term" in outer and "term" in map(plain, wrapped):  # such as the last entry of a log
            break
        names += [inner[0], *_tags(wrapped)]
        fields = {name: each for name, each in fields.items() if name != inner[0]} | wrapped
    return names, fields


def _tags(value: Mapping[str, Any]) -> list[str]:
    return [
        each for name, each in value.items() if type(each) is str and _TAG.fullmatch(plain(name))
    ]


def _has_raft(value: object, depth: int) -> bool:
    if not (depth and isinstance(value, dict)):
        return False
    return any(
        OF_RAFT.search(plain(name))
        or re.search("grant|succ", plain(name))
        or _has_raft(each, depth - 1)
        for name, each in value.items()
    )
