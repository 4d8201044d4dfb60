"""Translates what a server of a user's Raft sends into the messages of Figure 2, for the checker.

Each transport passes the decoded content of an outgoing message to `MessageReader.describe`. That
decides whether it is a RequestVote, an AppendEntries, a snapshot, a reply or none of these, by the
fields that `message_fields` finds in it.

Real messages often say less than the paper's. A reply may have only a term and a flag, so the
reader remembers the requests that the server has received, and pairs the reply with one. Fields
that a simplified Raft leaves out are filled in from the server's state.

The *family* of a message is the kind of request that it is or answers. Its *channel* is the
connection or call that carries it, if any; a reply on its request's channel is *direct*. The
``traits`` come from a *trial* before the check, during which ``is_learning`` holds. Their
``offsets`` convert the Raft's indexes to ones that begin at 1.
"""

import json
from collections.abc import Hashable
from typing import Any

from raft_ref.adapter import Json
from raft_ref.aio.errors import refuse
from raft_ref.aio.message_fields import Content
from raft_ref.aio.message_kinds import (
    APPEND,
    APPEND_REPLY,
    LEADER_REQUESTS,
    OTHER,
    PRE_VOTE,
    PRE_VOTE_REPLY,
    REPLIES,
    REQUESTS,
    SNAPSHOT,
    VOTE,
    VOTE_REPLY,
    Message,
)
from raft_ref.aio.states import StateReader
from raft_ref.aio.traits import Traits
from raft_ref.aio.values import as_json, commands_in, first

__all__ = [
    "APPEND",
    "APPEND_REPLY",
    "LEADER_REQUESTS",
    "OTHER",
    "PRE_VOTE",
    "PRE_VOTE_REPLY",
    "REPLIES",
    "REQUESTS",
    "SNAPSHOT",
    "VOTE",
    "VOTE_REPLY",
    "Message",
    "MessageReader",
]

_MOST_UNANSWERED = 256


class MessageReader:
    """Describes the messages that one server sends."""

    def __init__(self, states: StateReader, traits: Traits) -> None:
        self._states = states
        self._traits = traits
        self.unanswered: list[Message] = []
        self.arriving: Message | None = None
        """The message that the current event delivers."""
        self.has_entries = False
        """Whether entries or a snapshot have arrived."""
        self.terms: set[int | None] = set()
        """The terms of the messages that have arrived."""

    def receive(self, message: Message, channel: Hashable = None) -> None:
        """Note that a message has reached the Raft."""
        message.channel = channel
        self.arriving = message
        self.terms.add(message.fields.get("term"))
        if message.kind == APPEND:
            self._states.entry_terms.receive(message.fields)
        self.has_entries |= message.kind == SNAPSHOT or bool(message.fields.get("entries"))
        if message.kind in REQUESTS:
            self.unanswered = [*self.unanswered[-_MOST_UNANSWERED:], message]

    def describe(self, to: int, body: Any, channel: Hashable = None) -> Message:
        """The message with the content ``body``, which the server sends on ``channel``."""
        content = Content(body, self._states)
        family = content.family()
        tag = content.fields.get("tag")
        tag = tag if isinstance(tag, int | str) else None
        if "snapshot" in content.label and content.has("term") and not self._states.has_snapshots:
            refuse("the Raft sends a snapshot: return its index and term from last_included()")
        if content.is_snapshot() and not self._answers_snapshot(to, content, channel):
            return Message(to, SNAPSHOT, self._snapshot(content), tag)
        is_reply = content.is_reply() or self._is_bare_reply(to, content, family)
        family = family if family or is_reply else self._family_by_role(to, content, channel)
        # A message of no known family may still be a reply, if a request waits for one.
        if is_reply or family is None or isinstance(body, bool):
            request = self._request(to, content, channel)
            is_direct = bool(request and channel is not None and request.channel == channel)
            if isinstance(body, bool):
                content.fields["success"] = body
            has_verdict = content.has("success", "vote_granted")
            if request and (
                family or content.has("term") or (is_direct and not content.is_receipt())
            ):
                self.unanswered.remove(request)
                if request.kind == SNAPSHOT:
                    fields = self._snapshot_reply(content, request)
                    return Message(to, APPEND_REPLY, fields, request=request)
                fields = self._reply(request.kind, content, request, is_direct)
                return Message(to, f"{request.kind}Reply", fields, request=request)
            if family and content.has("term") and has_verdict:
                fields = self._reply(family, content, request=None, is_direct=False)
                return Message(to, f"{family}Reply", fields)
        elif family != APPEND:
            return Message(to, family, self._vote_request(content), tag)
        elif content.has("term", "prev_log_index"):
            return Message(to, family, self._append(content), tag)
        fields = {"term": content.fields["term"]} if content.has("term") else {}
        return Message(to, OTHER, fields | {"content": f"{json.dumps(body, default=as_json):.200}"})

    def _is_bare_reply(self, peer: int, content: Content, family: str | None) -> bool:
        """Whether a follower answers with a message whose type, such as ``Vote``, is no reply's."""
        request = self.arriving
        if not request or (request.kind, request.peer) != (family, peer) or "req" in content.label:
            return False
        if content.has("last_log_term", "prev_log_term", "entries") or not content.has("term"):
            return False
        return request in self.unanswered and self._states.read().role == "follower"

    def _family_by_role(self, peer: int, content: Content, channel: Hashable) -> str | None:
        """The request that a message without a type is, if it names its sender by its role."""
        if not content.has("term") or self._request(peer, content, channel):
            return None
        if not self._states.is_readable or content.has("leader_commit"):
            return None
        state = self._states.read()
        is_named = any(each.startswith(state.role) for each in content.names)
        if (
            not is_named
            or content.fields["term"] != state.current_term
            or commands_in(content.body)
        ):
            return None
        return {"candidate": VOTE, "leader": APPEND}.get(state.role)

    def _request(self, peer: int, content: Content, channel: Hashable) -> Message | None:
        """The request that a reply most likely answers."""
        family = content.family()
        tag = content.fields.get("tag")
        requests = [each for each in self.unanswered if each.peer == peer]
        direct = [each for each in requests if channel is not None and each.channel == channel]
        # A call's channel is its request. There, and if the Raft always replies on the request's
        # connection, no other request can be meant.
        if direct or isinstance(channel, Message) or self._traits.replies_on_connection:
            requests = direct
        elif family:
            requests = [each for each in requests if _is_of(each, family, content.label)]
        # Prefer the same tag (a request id), then the arriving request, then the same term.
        return min(
            requests,
            key=lambda each: (
                tag is None or each.tag != tag,
                each is not self.arriving,
                not direct and each.fields["term"] != content.fields.get("term"),
            ),
            default=None,
        )

    def _index(self, content: Content, name: str, *similar: str) -> int:
        """The field ``name`` as an index from 1; 0 if it is missing. While its own offset is
        unknown, that of a ``similar`` field serves."""
        if (index := content.fields.get(name)) is None:
            return 0
        return max(0, int(index + first(self._traits.offsets, (name, *similar), 0)))

    def _vote_request(self, content: Content) -> Json:
        fields = content.fields
        state = self._states.read()
        if content.unknown.isdisjoint({int, float}):  # a simplified Raft may leave them out
            index = state.last_index - self._traits.offsets.get("last_log_index", 0)
            fields.setdefault("last_log_index", index)
            fields.setdefault("last_log_term", state.term_at(state.last_index))
        content.require(VOTE, "term", "last_log_index", "last_log_term")
        if content.has("last_log_index"):
            self._traits.learn_offset("last_log_index", state.last_index - fields["last_log_index"])
        index, term = self._index(content, "last_log_index"), fields["term"]
        # A pre-vote may carry the current term or the next. The checker expects the next.
        if content.family() == PRE_VOTE:
            self._traits.learn_offset("pre_vote", state.current_term + 1 - term)
            term += self._traits.offsets.get("pre_vote", 0)
        last_term = max(fields["last_log_term"] or 0, 0) if index else 0
        return {"term": term, "last_log_index": index, "last_log_term": last_term}

    def _append(self, content: Content) -> Json:
        fields = content.fields
        entries = self._states.sent_entries(content.entries(), fields.get("prev_log_index") or 0)
        content.require(APPEND, "term")
        if "entries" not in fields and self._traits.hides_entries:
            entries = self._hidden_entries(content)
            fields.setdefault("leader_commit", None)
        # An unexplained number could be a missing field under another name, so then add none.
        if entries and content.unknown.isdisjoint({int, float}):
            self._complete_append(fields, entries)
        if entries:
            content.require(APPEND, "prev_log_index", "prev_log_term", "leader_commit")
        if self._traits.is_learning:  # the leader's state shows what each index must mean
            state = self._states.read()
            learn = self._traits.learn_offset
            if entries and content.has("leader_commit"):  # a heartbeat may have only a default
                learn("leader_commit", state.commit_index - fields["leader_commit"])
            if entries and entries[0] in state.log and content.has("prev_log_index"):
                previous = state.snapshot_index + state.log.index(entries[0])
                learn("prev_log_index", previous - fields["prev_log_index"])
        if not entries and not any(map(fields.get, ("prev_log_index", "prev_log_term"))):
            return self._bare_heartbeat(content)
        index = self._index(content, "prev_log_index", "last_log_index")
        if index:
            content.require(APPEND, "prev_log_term")
        if entries and index + 1 == self._states.read().snapshot_index == self._states.kept_base:
            refuse(
                f"the Raft sends entry {index + 1}, the first that it has kept, but the kit cannot "
                f"see the term of entry {index}: return the index and term of the entry just "
                "before the log from last_included()"
            )
        return {
            "term": fields["term"],
            "prev_log_index": index,
            "prev_log_term": max(fields["prev_log_term"] or 0, 0) if index else 0,
            "entries": entries,
            "leader_commit": self._index(content, "leader_commit", "commit_index"),
        }

    def _bare_heartbeat(self, content: Content) -> Json:
        """A heartbeat that names no entry. Its zeros may be unset fields, as in a protocol buffer,
        and so are no indexes even if those begin at 0."""
        commit = self._index(content, "leader_commit", "commit_index")
        if commit and not content.fields["leader_commit"]:
            commit = min(commit, self._states.read().commit_index)
        position = {"prev_log_index": 0, "prev_log_term": 0}
        return {"term": content.fields["term"], **position, "entries": [], "leader_commit": commit}

    def _hidden_entries(self, content: Content) -> list[Json]:
        """The entries whose commands a request has anywhere but in its path or method."""
        parts = content.body if type(content.body) is list else [content.body]
        commands = commands_in([each for each in parts if not isinstance(each, str)])
        own = {each["command"]: each for each in self._states.read().log}
        term = content.fields["term"]
        return [own.get(it, {"term": term, "command": it}) for it in dict.fromkeys(commands)]

    def _complete_append(self, fields: Json, entries: list[Json]) -> None:
        """Add the fields that a simplified Raft leaves out, as when it sends its whole log."""
        state = self._states.read()
        offsets = self._traits.offsets
        if "prev_log_term" not in fields:
            index = state.snapshot_index + (entries[0] in state.log and state.log.index(entries[0]))
            offset = first(offsets, ("prev_log_index", "last_log_index"), 0)
            fields.setdefault("prev_log_index", index - offset)
            fields["prev_log_term"] = state.term_at(index)
        fields.setdefault("leader_commit", None)

    def _answers_snapshot(self, peer: int, content: Content, channel: Hashable) -> bool:
        """Whether a message that looks like a snapshot only repeats the fields of one."""
        request = self._request(peer, content, channel)
        if request is None or request.kind != SNAPSHOT:
            return False
        is_direct = channel is not None and request.channel == channel
        return is_direct or not content.has("last_included_term") or request is self.arriving

    def _snapshot(self, content: Content) -> Json:
        content.require(SNAPSHOT, "term", "last_included_index", "last_included_term")
        fields = content.fields
        return {
            "term": fields["term"],
            "last_included_index": fields["last_included_index"] + self._states.snapshot_offset(),
            "last_included_term": fields["last_included_term"],
        }

    def _snapshot_reply(self, content: Content, request: Message) -> Json:
        """Many replies have only a term, and look the same for each chunk. So the server's state
        shows whether one acknowledges the snapshot."""
        state = self._states.read()
        asked = request.fields
        term = content.fields["term"] if content.has("term") else state.current_term
        verdict = first(content.fields, ["success"], default=True)
        agrees = self._agrees(APPEND, verdict) and term == asked["term"]
        is_whole = agrees and state.holds(request.last_index, asked["last_included_term"])
        match = request.last_index if is_whole else 0
        if is_whole and type(content.fields.get("match_index")) is int:
            match = self._index(content, "match_index", "prev_log_index")
        return {"term": term, "success": agrees, "match_index": match}

    def _reply(
        self, family: str, content: Content, request: Message | None, is_direct: bool
    ) -> Json:
        fields = content.fields
        names = ("success", "vote_granted") if family == APPEND else ("vote_granted", "success")
        is_heartbeat = family == APPEND and request is not None and not request.last_index
        if request and not content.has(*names):
            verdict = self._implied_verdict(content, request)
            fields |= {} if verdict is None else {names[0]: verdict}
        if not content.has(*names) and not is_heartbeat:
            content.require(f"{family}Reply", names[0])
        code = first(fields, names)
        # The verdict may be a status code. Learn which one goes with a state that has agreed.
        if self._traits.is_learning and request and self._has_agreed(request):
            is_number = isinstance(code, int) and type(code) is not bool
            self._traits.agreeing_codes |= {(family, int(code))} if is_number else set()
        agrees = self._agrees(family, code)
        term = fields["term"] if content.has("term") else self._states.read().current_term
        if request and agrees and (family == PRE_VOTE or not content.has("term")):
            term = request.fields["term"]
        elif request and is_direct and request is not self.arriving:
            # If the term has risen while the handler waited, the caller must ignore the result.
            agrees = agrees and term <= request.fields["term"]
        if family != APPEND:
            return {"term": term, "vote_granted": agrees}
        match = request.last_index if request and agrees else 0
        is_unset = is_heartbeat and fields.get("match_index") == 0
        if agrees and type(fields.get("match_index")) is int and not is_unset:
            if request and request.fields["entries"]:
                self._traits.learn_offset("match_index", match - fields["match_index"])
            match = self._index(content, "match_index", "prev_log_index")
        return {"term": term, "success": agrees, "match_index": match}

    def _agrees(self, family: str, verdict: Any) -> bool:
        """Whether a reply's ``verdict`` is a yes. The trial shows which number stands for that."""
        kind = VOTE if family == PRE_VOTE else family
        codes = {code for of, code in self._traits.agreeing_codes if of == kind}
        # Several codes without a 0 are rather counts or indexes, whose truth value serves.
        is_coded = type(verdict) is not bool and (len(codes) == 1 or 0 in codes)
        return verdict in codes if is_coded else bool(verdict)

    def _has_agreed(self, request: Message) -> bool:
        """Whether the server's state shows the vote or the entries that ``request`` asks for."""
        state = self._states.read()
        asked = request.fields
        if state.current_term != asked["term"]:
            return False
        if request.kind == APPEND and asked["entries"]:
            return state.holds(request.last_index, asked["entries"][-1]["term"])
        # Without a votedFor, only the first election is sure to get each vote.
        is_first = asked["term"] == 1 and not self._traits.shows_vote and state.role == "follower"
        return request.kind == VOTE and (state.voted_for == request.peer or is_first)

    def _implied_verdict(self, content: Content, request: Message) -> bool | None:
        """The verdict of a reply without the usual field. A Raft that refuses by silence, or by
        its term alone, needs none: its state shows whether it has agreed."""
        state = self._states.read()
        asked = request.fields
        term = content.fields.get("term")
        if (verdict := content.unnamed_verdict()) is not None:
            return verdict and (term or 0) <= asked["term"]
        if request.kind == APPEND and request.last_index:
            last = asked["entries"][-1]["term"] if asked["entries"] else asked["prev_log_term"]
            is_current = (term or state.current_term) == asked["term"]
            return is_current and state.holds(request.last_index, last)
        if request.kind == APPEND:
            return None
        if (term or 0) > asked["term"]:
            return False
        if request.kind != VOTE or not self._traits.shows_vote:
            is_current = (term or state.current_term) == asked["term"]
            return None if content.unknown or request.kind != VOTE else bool(is_current)
        has_vote = state.term_and_vote == (asked["term"], request.peer)
        return term == asked["term"] < state.current_term or has_vote


def _is_of(request: Message, family: str, label: str) -> bool:
    """Whether a reply of this ``family``, with these names of types, may answer ``request``."""
    if request.kind == SNAPSHOT:
        return family == APPEND
    return (request.kind == APPEND) == (family == APPEND) and "snap" not in label
