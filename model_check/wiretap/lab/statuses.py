"""Learns which status of a reply means success, for Rafts whose replies have no such flag.

Names cannot tell what ``Err=1`` means, but a calm run can: its first vote is granted, and its last
AppendEntries is accepted. Other values may mean success, too, so no accusation rests on this.
"""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

from model_check.wiretap.report import WireVerdict

WITHOUT_REPLIES = frozenset(
    {"ElectionSafety", "StateMachineSafety", "LogMatching", "LEADER-APPEND-ONLY", "APPEND-TRUTHFUL"}
)
"""The rules whose breach no reply is needed to prove."""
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
    methods: dict[int, str] = {}
    requests: dict[int, int] = {}
    samples: dict[str, dict[str, Any]] = {}
    with recording.open(encoding="utf-8", errors="replace") as file:
        for record in map(json.loads, file if kinds else ()):
            if record["e"] == "send":
                methods[record["id"]] = record["method"]
            elif record["e"] == "deliver":
                requests[record["call"]] = record["id"]
            elif record["e"] == "handled":
                kind = kinds.get(methods[requests[record["call"]]])
                if kind == "append reply" or (kind and kind not in samples):
                    samples[kind] = record["v"]
    return {kind: test for kind, reply in samples.items() if (test := _test_in(reply))}


def _test_in(reply: dict[str, Any]) -> str | None:
    """The only field that can be the status, with its value.

    >>> _test_in({"Term": 1, "Err": "OK"}), _test_in({"Err": 0, "Stale": False})
    ('Err="OK"', None)
    """
    found = [
        f"{name}={json.dumps(value, ensure_ascii=False)}"
        for name, value in reply.items()
        if isinstance(value, bool) or (isinstance(value, int | str) and _STATUS.fullmatch(name))
    ]
    return found[0] if len(found) == 1 else None
