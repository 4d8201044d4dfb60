"""Learns how a Raft's replies signal success, if no field has a recognized name for that.

A student's RPC reply may have ``Err=1`` in place of ``VoteGranted`` or ``Success``. Names cannot
tell what that means, but the recorded messages of a run without faults can: the last vote that a
server receives before it acts as leader is granted, and the last AppendEntries is accepted. Other
values may mean success, too. So a violation that rests on this guess does not count as proved:
the verdict is inconclusive, and asks the user to confirm the value.
"""

import json
import re
from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any

from model_check.wire.report import WireVerdict

_PROVED_WITHOUT_REPLIES = frozenset(
    {"ElectionSafety", "StateMachineSafety", "LogMatching", "LEADER-APPEND-ONLY", "APPEND-TRUTHFUL"}
)
"""The rules and properties whose violation is proved without reading the status of any reply."""
_PROVED_BY_REPLY = {
    "vote reply": {"VOTE-ONCE", "RESTART-VOTE", "ELECT-QUORUM", "APPEND-LEADER"},
    "append reply": {"COMMIT-QUORUM", "COMMIT-CURRENT-TERM", "FOLLOWER-PREV-MATCH"},
}
"""For each kind of reply, the rules whose violation is proved by its status alone."""
_STATUS = re.compile(
    r"(?i).*(status|state|err(or)?|code|res(ult)?|ret|info|type|outcome|msg|ok|flag)"
    r"|.*(grant|succ|accept|agree)(?!.*(index|idx|term|id$)).*"
)
"""Matches the name of a field that may be a status: ``Err`` or ``Accepted``, not
``AcceptedIndex``."""


def learnt_successes(recording: Path, wire: WireVerdict) -> dict[str, str]:
    """Return a test for success, such as ``Err="OK"``, for each kind of reply that needs one.

    ``recording`` has a run without faults, with four records for each RPC: ``send``, ``deliver``,
    ``handled`` with the reply, and ``return``. ``wire.reading`` says which method is which Raft
    message. The tests have the syntax of the option ``--fields``, by which users name their fields.

    In a record, ``e`` is its type and ``v`` the message. ``id`` identifies a request, and ``call``
    one delivery of that request.
    """
    kinds = {
        reading.method: reading.kind
        for reading in wire.reading
        if reading.kind in ("vote reply", "append reply") and "success" not in reading.fields
    }
    appends = {reading.method for reading in wire.reading if reading.kind == "append"}
    requests: dict[int, dict[str, Any]] = {}
    calls: dict[int, dict[str, Any]] = {}
    samples: dict[str, dict[str, Any]] = {}
    last_votes: dict[int, dict[str, Any]] = {}  # by "life": a server between two restarts
    with recording.open(encoding="utf-8", errors="replace") as file:
        for record in map(json.loads, file if kinds else ()):
            if record["e"] == "send":
                requests[record["id"]] = record
                if record["method"] in appends and record["life"] in last_votes:
                    samples.setdefault("vote reply", last_votes[record["life"]])
            elif record["e"] == "deliver":
                calls[record["call"]] = dict(requests[record["id"]])
            elif record["e"] == "handled":
                calls[record["call"]]["v"] = record["v"]
            elif record["e"] == "return":
                call = calls[record["call"]]
                if kinds.get(call["method"]) == "vote reply":
                    last_votes[call["life"]] = call["v"]
                elif call["method"] in kinds:
                    samples["append reply"] = call["v"]
    return {kind: test for kind, reply in samples.items() if (test := _success_test(reply))}


def is_proved(rules: Collection[str], learnt: Mapping[str, str]) -> bool:
    """Return whether one of the violated ``rules`` stays violated if further values mean success.

    A learnt ``Ok=true`` is taken as certain. Any other value, as in ``Err=0`` or
    ``Rejected=false``, counts as a guess.
    """
    guessed = {kind for kind, test in learnt.items() if not test.endswith("=true")}
    safe = [provable for kind, provable in _PROVED_BY_REPLY.items() if kind not in guessed]
    return not guessed or not _PROVED_WITHOUT_REPLIES.union(*safe).isdisjoint(rules)


def _success_test(reply: dict[str, Any]) -> str | None:
    """Return ``FIELD=VALUE`` for a successful reply, if exactly one field can be its status.

    >>> _success_test({"Term": 1, "Err": "OK"}), _success_test({"Err": 0, "Stale": False})
    ('Err="OK"', None)
    >>> _success_test({"Status": True, "ServerState": 0})
    'Status=true'
    """
    flags = {name for name, value in reply.items() if isinstance(value, bool)}
    named = {
        name for name in reply if isinstance(reply[name], int | str) and _STATUS.fullmatch(name)
    }
    found = (flags & named) or (flags | named)  # prefer a boolean that is named like a status
    if len(found) != 1:
        return None
    (name,) = found
    return f"{name}={json.dumps(reply[name], ensure_ascii=False)}"
