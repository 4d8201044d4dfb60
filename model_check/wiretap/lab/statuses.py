"""Learns which status of a reply means success, for Rafts whose replies have no such flag.

Names cannot tell what ``Err=1`` means, but a calm run can: the vote that makes a leader is granted,
and the last AppendEntries is accepted. Other values may mean success, too, so no accusation rests
on this.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any

from model_check.wiretap.report import WireVerdict

_WITHOUT_REPLIES = frozenset(
    {"ElectionSafety", "StateMachineSafety", "LogMatching", "LEADER-APPEND-ONLY", "APPEND-TRUTHFUL"}
)
_NEEDS_ONLY = {
    "vote reply": {"VOTE-ONCE", "RESTART-VOTE", "ELECT-QUORUM", "APPEND-LEADER"},
    "append reply": {"COMMIT-QUORUM", "COMMIT-CURRENT-TERM", "FOLLOWER-PREV-MATCH"},
}
"""By kind of reply, rules whose breach is proved without the other kind."""
_STATUS = re.compile(
    r"(?i).*(status|state|err(or)?|code|res(ult)?|ret|info|type|outcome|msg|ok|flag)"
    r"|.*(grant|succ|accept|agree)(?!.*(index|idx|term|id$)).*"
)


def learnt_successes(recording: Path, wire: WireVerdict) -> dict[str, str]:
    """By kind of reply without a flag, the test for success in the syntax of ``--fields``."""
    kinds = {
        each.method: each.kind
        for each in wire.reading
        if each.kind in ("vote reply", "append reply") and "success" not in each.fields
    }
    appends = {each.method for each in wire.reading if each.kind == "append"}
    requests: dict[int, dict[str, Any]] = {}
    calls: dict[int, dict[str, Any]] = {}
    samples: dict[str, dict[str, Any]] = {}
    last_votes: dict[int, dict[str, Any]] = {}  # by life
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
    return {kind: test for kind, reply in samples.items() if (test := _test_in(reply))}


def is_proved(rules: Collection[str], learnt: Mapping[str, str]) -> bool:
    """Whether one of these findings stands, whichever other values mean success."""
    doubtful = {kind for kind, test in learnt.items() if not test.endswith("=true")}
    safe = [each for kind, each in _NEEDS_ONLY.items() if kind not in doubtful]
    return not doubtful or not _WITHOUT_REPLIES.union(*safe).isdisjoint(rules)


def _test_in(reply: dict[str, Any]) -> str | None:
    """The only field that can be the status, with its value.

    >>> _test_in({"Term": 1, "Err": "OK"}), _test_in({"Err": 0, "Stale": False})
    ('Err="OK"', None)
    >>> _test_in({"Status": True, "ServerState": 0})
    'Status=true'
    """
    flags = {name for name, value in reply.items() if isinstance(value, bool)}
    named = {
        name for name in reply if isinstance(reply[name], int | str) and _STATUS.fullmatch(name)
    }
    found = (flags & named) or (flags | named)
    if len(found) != 1:
        return None
    (name,) = found
    return f"{name}={json.dumps(reply[name], ensure_ascii=False)}"
