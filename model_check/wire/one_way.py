"""Parses recorded messages of etcd raft and raft-rs, which all have the same fields.

A one-way response need not name its request: ``MsgAppResp`` with Term=2 and Index=7 says by itself
that its sender matches the leader of term 2 up to index 7. Here it gets the kind `ack`, or
`rejection` if Reject is set. Names are compared in their `plain` form: in lower case, and without
separators.
"""

import re
from collections.abc import Mapping
from functools import lru_cache
from typing import Any, NamedTuple

from model_check.inputs.loggers import plain
from model_check.wire.calls import NO_TERM, MemberChange
from model_check.wire.configurations import configuration_in
from model_check.wire.shapes import NotUnderstood

_KINDS = {
    "vote": "vote",
    "prevote": "pre-vote",
    "app": "append",
    "heartbeat": "heartbeat",
    "snap": "snapshot",
    "timeoutnow": "transfer",
    "voteresp": "grant",
    "prevoteresp": "pre-vote grant",
    "appresp": "ack",
    "heartbeatresp": "response",
    **dict.fromkeys(("prop", "readindex", "readindexresp", "transferleader"), "other"),
    **dict.fromkeys(("forgetleader", "unreachable", "snapstatus"), "other"),
}
"""The kind of each message type of etcd, without the prefix ``Msg``."""
_REJECTED = {"ack": "rejection", "grant": "refusal", "pre-vote grant": "pre-vote refusal"}
"""The kind that a response has instead if its field Reject is set."""
_RAFT_RS_TO_ETCD = {
    "request": "",
    "response": "resp",
    "append": "app",
    "snapshot": "snap",
    "propose": "prop",
}
"""The replacements that turn a message type of raft-rs into etcd's."""
_FIGURE_2_FIELD = re.compile(r"prev|last|leadercommit|success|grant")
"""Part of a field name that etcd does not have. Such a message only borrows etcd's type name."""
_ROLES = {
    "vote": {"term": "term", "last_log_index": "index", "last_log_term": "logterm"},
    "append": {
        "term": "term",
        "prev_log_index": "index",
        "prev_log_term": "logterm",
        "entries": "entries",
        "commit": "commit",
    },
    "heartbeat": {"term": "term", "commit": "commit"},
    "snapshot": {"term": "term", "last_included_index": "snapshot"},
    "ack": {"term": "term", "match_index": "index", "rejects": "reject"},
    "grant": {"term": "term", "rejects": "reject"},
    "response": {"term": "term"},
}
"""The field that has each meaning, by kind of message. It only tells the user how messages were
read."""
_TRANSFER = ("CampaignTransfer", "Q2FtcGFpZ25UcmFuc2Zlcg==")
"""The context of a vote request after a TimeoutNow, also in Base64."""


class OneWayMessage(NamedTuple):
    """A parsed message. ``named_index``, ``index_term`` and ``hint`` are etcd's Index, LogTerm and
    RejectHint. For a snapshot, the first two describe its last entry."""

    kind: str
    term: int
    named_index: int = NO_TERM
    index_term: int = NO_TERM
    commit: int | None = None
    entries: list[Any] | None = None
    members: MemberChange | None = None
    is_transfer: bool = False
    hint: int | None = None


class OneWayShape(NamedTuple):
    """Says how to read the messages that have one method and one set of fields."""

    kind: str
    names: Mapping[str, str]
    """The recorded name of each field, by its plain name."""

    @property
    def roles(self) -> dict[str, str]:
        """The recorded name of the field that has each meaning, for the report."""
        roles = _ROLES.get(re.sub("pre-(vote )?", "", self.kind), {})
        return {role: self.names[name] for role, name in roles.items() if name in self.names}

    def id_of(self, end: str, value: Mapping[str, Any]) -> str | None:
        """Return the server id in the field ``end``, "from" or "to". Configurations use these
        ids."""
        return str(value[self.names[end]]) if value.get(self.names.get(end, "")) else None

    def read(self, value: Mapping[str, Any]) -> OneWayMessage:
        """Parse a message. Zeros may be omitted and numbers quoted, as in the JSON of Protocol
        Buffers.

        Raises:
            NotUnderstood: if a field has the wrong type.
        """
        kind = self.kind
        fields = {name: value[key] for name, key in self.names.items()}
        if kind == "other":
            return OneWayMessage(kind, NO_TERM)
        term = _number(fields, "term")
        commit = _number(fields, "commit")
        if kind == "snapshot":
            return _parse_snapshot(term, fields.get("snapshot"))
        index = _number(fields, "index")
        log_term = _number(fields, "logterm")
        if kind == "append":
            if not isinstance(entries := fields.get("entries") or [], list):
                raise NotUnderstood("its entries are no list")
            return OneWayMessage(kind, term, index, log_term, commit, entries)
        if kind in ("vote", "pre-vote"):
            is_transfer = fields.get("context") in _TRANSFER
            return OneWayMessage(kind, term, index, log_term, commit, is_transfer=is_transfer)
        if type(rejects := fields.get("reject") or False) is not bool:
            raise NotUnderstood("its field Reject is neither true nor false")
        if rejects:
            # raft-rs also rejects to ask for a snapshot.
            kind = "response" if _number(fields, "requestsnapshot") else _REJECTED.get(kind, kind)
        hint = _number(fields, "rejecthint") if rejects and "rejecthint" in fields else None
        index = index if self.kind == "ack" else NO_TERM
        return OneWayMessage(kind, term, index, commit=commit, hint=hint)


@lru_cache(4096)
def one_way_kind(method: str) -> str | None:
    """The kind of message that a method of etcd raft or raft-rs names.

    >>> one_way_kind("MsgAppResp"), one_way_kind("MsgRequestPreVote"), one_way_kind("Append")
    ('ack', 'pre-vote', None)
    """
    name = plain(method.rpartition(".")[2])
    short = re.sub("|".join(_RAFT_RS_TO_ETCD), lambda found: _RAFT_RS_TO_ETCD[found[0]], name)
    return _KINDS.get(short.removeprefix("msg")) if name.startswith("msg") else None


@lru_cache(4096)
def one_way_shape(kind: str, fields: tuple[str, ...]) -> OneWayShape | None:
    """Return how to read a message with these fields; None if they are not etcd's."""
    names = {plain(name): name for name in fields}
    return None if any(map(_FIGURE_2_FIELD.search, names)) else OneWayShape(kind, names)


def _parse_snapshot(term: int, snapshot: object) -> OneWayMessage:
    fields = _with_plain_names(snapshot)
    fields = _with_plain_names(fields.get("metadata")) or fields
    if not (index := _number(fields, "index")):
        raise NotUnderstood("it has no Snapshot with the Index and the Term of its Metadata")
    members = configuration_in(fields.get("confstate"))
    return OneWayMessage("snapshot", term, index, _number(fields, "term"), members=members)


def _with_plain_names(value: object) -> dict[str, Any]:
    return (
        {plain(name): content for name, content in value.items()} if isinstance(value, dict) else {}
    )


def _number(fields: Mapping[str, Any], name: str) -> int:
    value = fields.get(name) or 0
    if type(value) is int:
        return value
    if type(value) is str and re.fullmatch("[0-9]{1,20}", value):
        return int(value)
    raise NotUnderstood(f"its field {name} is no whole number")
