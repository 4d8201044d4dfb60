"""Tests that ``raft-ref maelstrom`` would have noticed a stale read in a run that it has passed.

A pass means little if the clients' history is too thin to expose one. So a *control* plants the
damage, and the linearizability check must fail; see `model_check.findings.controls`.

Maelstrom's protocol has no restart, and a node may keep files anywhere. So the damage is done to
the record of a real run, and not to its nodes: here to the history, and by
`model_check.wire.controls` to the recorded messages.
"""

from math import inf

from msgspec.structs import replace

from model_check.findings.controls import Control
from model_check.linearizability.format import GetLine, SetLine
from model_check.linearizability.judging import JudgedHistory, verdict_of
from model_check.linearizability.stores.check import RefutedLines, check_lines

REMEDIES = {
    Control.FORGOTTEN_VOTE: "no message was understood as a vote; name its type and fields with "
    "--fields",
    Control.LOST_ENTRY: "no message was understood as the acknowledgement of an entry; name the "
    "messages that replicate entries with --fields, and give each reply its in_reply_to",
    Control.STALE_READ: "no read has followed an acknowledged write of its key; raise --time-limit",
}


def noticed_in_history(judged: JudgedHistory) -> set[Control]:
    """Give a read the answer from before the first write of its key. Return the control of stale
    reads if only that makes the history not linearizable."""
    lines = judged.history.lines() if verdict_of(judged) == "linearizable" else []
    written: dict[object, float] = {}
    for line in lines:  # in the order of their invocations
        if isinstance(line, SetLine) and line.responded is not None:
            written.setdefault(line.key, line.responded)
        elif isinstance(line, GetLine) and line.invoked > written.get(line.key, inf):
            others = [other for other in lines if other.key == line.key and other is not line]
            found = check_lines([*others, replace(line, result=None)], None)
            return {Control.STALE_READ} if isinstance(found, RefutedLines) else set()
    return set()
