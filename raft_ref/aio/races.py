"""Explains a likely race: names the ``await`` across which a server's state has changed under a
task.

A typical bug of an asyncio Raft is to read the term, await a reply, and then act as if the term
were still the same. So when a task resumes after other code has changed the state, `process` calls
`race_note`. The note names the line at which the task or thread has waited, and is shown if that
step is part of a finding. It decides no verdict.

The bytecode of the waiting functions shows which of them may have read the state.
"""

import dis
import re
from functools import cache
from types import CodeType, FrameType

from raft_ref.aio.errors import place, source_line
from raft_ref.aio.loop import Activity
from raft_ref.aio.snapshot import Snapshot

_VARIABLE = re.compile(r"term(?!in)|vote|role|leader|(next|match|commit)_?index", re.IGNORECASE)
_MESSAGE = re.compile(r"req|msg|message|args|rpc|res|reply|data|payload")


def race_note(task: Activity, now: Snapshot) -> str | None:
    """A sentence on a task or thread that resumes, if other code has changed the state since."""
    then: Snapshot | None = task.last_seen
    if then is None or then is now or (then.persistent, then.role) == (now.persistent, now.role):
        return None
    # The stale values are in the code of the Raft, not in that of its transport or storage.
    frames = [each for each in task.frames() if _uses_state(each.f_code)]
    # A thread has a ``blocker`` while it waits for another, as at a lock.
    if not frames or (getattr(task, "blocker", None) and not any(map(_has_read, frames))):
        return None  # a handler that waits for its first lock holds no old value
    changes = []
    if then.current_term != now.current_term:
        changes.append(f"the term changed from {then.current_term} to {now.current_term}")
    elif then.voted_for != now.voted_for:
        changes.append("the vote changed")
    if then.role != now.role:
        changes.append(f"the role changed from {then.role} to {now.role}")
    if then.between(now.snapshot_index, then.last_index) != now.between(0, then.last_index):
        changes.append("the log lost entries")
    elif then.last_index != now.last_index:
        changes.append(f"the log changed from {then.last_index} to {now.last_index} entries")
    if not changes:  # a compaction alone is routine for every client that waits
        return None
    if then.snapshot_index != now.snapshot_index:
        changes.append(f"the log was compacted up to entry {now.snapshot_index}")
    deciding = [each for each in frames if _decides(each.f_code)] or frames
    return f"{place(deciding[-1])}: {' and '.join(changes)} across `{source_line(deciding[-1])}`"


def _has_read(frame: FrameType) -> bool:
    """Whether a function may have read the state."""
    return _first_own_read(frame.f_code) < frame.f_lasti


@cache
def _first_own_read(code: CodeType) -> float:
    """The offset of the first read of the state. The fields of a message are no state."""
    arguments = {*code.co_varnames[: code.co_argcount + code.co_kwonlyargcount]} - {"self"}
    owner = None
    for each in dis.get_instructions(code):
        name = each.argval[-1] if type(each.argval) is tuple and each.argval else each.argval
        if each.opname.startswith("LOAD_FAST"):
            owner = name
        elif each.opname in ("LOAD_ATTR", "LOAD_METHOD", "LOAD_GLOBAL", "LOAD_DEREF"):
            owner = owner if each.opname in ("LOAD_ATTR", "LOAD_METHOD") else name
            is_state = _VARIABLE.search(name) or name in ("log", "state")
            if is_state and not (owner in arguments and _MESSAGE.search(str(owner))):
                return each.offset
    return float("inf")


@cache
def _uses_state(code: CodeType) -> bool:
    return any(map(_VARIABLE.search, code.co_names))


@cache
def _decides(code: CodeType) -> bool:
    """Whether a function compares or assigns, as one that only passes values on does not."""
    return any(each.opname in ("COMPARE_OP", "STORE_ATTR") for each in dis.get_instructions(code))
