"""Turns a crashed, spinning or stalled server of a user's Raft into a finding with its place in
code.

The Raft has run in the *world*, the Go program that simulates its cluster, which notes each failure
with the stacks of the goroutines. This module picks the frames of the user's own code from these.
For a stall, it looks for the goroutines that spin, or hold a lock that others wait for.

A *stall* is a cluster that does not recover. The *kit* is the library that runs the user's code in
the world.
"""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from model_check.findings.location import Clue
from model_check.findings.stall import PROGRESS
from model_check.kernel.monitor import TOTALITY
from model_check.world.judges.notes import FailureNote, FindingNote, Note, StallNote
from model_check.world.kits import GO_KIT, Kit
from model_check.world.sources import (
    MOST_FRAMES,
    Crash,
    Moment,
    RunFinding,
    StackFrame,
    observed_finding,
    without_numbers,
)
from raft_ref.support.text import abridged

FRAME = re.compile(r"^(?P<function>\S+)\(.*\)\n\t(?P<file>\S+\.go):(?P<line>\d+)", re.MULTILINE)
"""Matches a frame of a Go traceback."""
_FOREIGN = re.compile(
    r"(?:raftref/|bufio/|bytes/|compress/|container/|context/|crypto/|encoding/|errors/|fmt/|hash/"
    r"|internal/|io/|iter/|log/|maps/|math/|net/|os/|path/|reflect/|regexp/|runtime/|slices/|sort/"
    r"|strconv/|strings/|sync/|syscall/|text/|time/|vendor/|google\.golang\.org/|golang\.org/x/)"
    r"|.*/raftrefprobes/"
)
"""Matches the files of the kit, of Go's standard library and of gRPC, as ``-trimpath`` names
them."""
_BLOCKED = re.compile(r"goroutine \d+ [^\[\n]*\[(?:sync\.(?:RW)?Mutex|semacquire|chan send)")
"""Matches the head of a goroutine that waits for something which should soon be free."""
_AT_LOCK = re.compile(r"goroutine \d+ [^\[\n]*\[sync\.(?:RW)?Mutex")
_LOCKING = re.compile(r"lock (\w+) by (\d+):")
"""Matches the head of a paragraph in which the kit names a lock, and its holder or a waiter."""
_LOCK_METHOD = re.compile(r"(?i)\.r?lock$")
_PAUSED = re.compile(r"\[sleep[^\n]*\n(?:.*\n){0,8}raftref/goroutines/(?:disk|scheduler)\.")
"""Matches the stack of a goroutine that the simulation itself has put to sleep."""
_SPINNING = re.compile(r"goroutine \d+ [^\[\n]*\[preempted")
"""Matches the head of a goroutine in a loop that changes nothing."""
LIMITS = "spin", "memory", "unsure"
"""The kinds of failures at which the kit stops a server."""
DEAD_THREAD = "dead-thread"
"""The kind of failure in which a thread or a task of a program dies, and its process lives on."""


def own_frames(traceback: str) -> list[StackFrame]:
    """Return the innermost frames of the program's own code, in the first goroutine with any."""
    for goroutine in traceback.split("\n\n"):
        frames = [
            StackFrame(_function_name(function), f"{file.rpartition('/')[2]}:{line}")
            for function, file, line in FRAME.findall(goroutine)
            if not _FOREIGN.match(file)
        ]
        if frames:
            return frames[:MOST_FRAMES]
    return []


def _function_name(symbol: str) -> str:
    """Return the name of a function, or of the function around a literal.

    >>> _function_name("example.com/raft.(*Node).replicate.func1.2")
    'replicate'
    """
    return re.sub(r"(?:\.(?:func|gowrap|deferwrap)?\d+|\[\.\.\.\]|-fm)+$", "", symbol).rpartition(
        "."
    )[2]


def failure_findings(notes: Iterable[Note], kit: Kit = GO_KIT) -> Iterator[RunFinding]:
    """Yield a finding for each failure and stall, and each violation that the world has seen."""
    for note in notes:
        if type(note) is FailureNote and note.kind not in ("unsure", "unsupported"):
            yield _failure(note, kit)
        elif type(note) is StallNote:
            yield _stall(note, kit)
        elif type(note) is FindingNote:
            moment = Moment(note.t, note.line, None, note.summary, subject=note.subject)
            yield observed_finding(note.rule, note.key, moment)


def obstacles_of_kit(notes: Iterable[Note]) -> Iterator[str]:
    """Yield the reason why a run has no verdict, if the kit could not go on with a server."""
    for note in notes:
        if type(note) is FailureNote and note.kind == "unsupported":
            yield note.message
        elif type(note) is FailureNote and note.kind == "unsure":
            stack = " < ".join(f"{it.function} ({it.place})" for it in own_frames(note.stack))
            yield (
                f"a goroutine of server {note.server} computes for seconds without a lock or a "
                f"channel, in {stack or 'a library'}: the loop is endless, or it waits for another "
                "goroutine. If it waits, call runtime.Gosched() in it"
            )


def _failure(note: FailureNote, kit: Kit) -> RunFinding:
    verbs = {
        "panic": kit.panics,
        "recovered": "panics, and recovers",
        DEAD_THREAD: "has a thread or task that dies",
        "exit": "exits",
        "start": "cannot start again",
        "spin": f"has a {kit.thread} that runs without end",
        "memory": "uses ever more memory",
    }
    frames = own_frames(note.stack)
    key = str(note.kind)
    summary = f"server {note.server} {verbs[note.kind]}"
    # A limit interrupts a loop anywhere, so its message and its stack identify nothing.
    if note.kind not in LIMITS:
        message = abridged(note.message.partition("\n")[0].removeprefix("panic: "), 200)
        summary += f": {message}" if message else ""
        place = f" in {frames[0].function}" if frames else ""
        key = f"{key}: {without_numbers(message)}{place}"
    finding = observed_finding(TOTALITY, key, Moment(note.t, note.line, note.server, summary))
    functions = tuple(frame.function for frame in frames)
    # Once the start function has returned its error, only the adapter's ``main`` is on the stack.
    is_telling = note.kind != "start" or functions != ("main",)
    crash = Crash(frames, note.stack) if is_telling else Crash([])
    return replace(finding, evidence=crash, stack=functions)


def _stall(note: StallNote, kit: Kit) -> RunFinding:
    """Return a stall. Its frames are no stack, but the places at which the goroutines of one server
    spin, hold a lock that others wait for, or wait for a lock or a receiver."""
    server = next(iter(note.servers or ()), None)
    blocked = dict[tuple[str, str], str]()
    text = note.text
    clues = list[Clue]()
    if note.advice:
        text += f" ({kit.worded(note.advice)})"
    for name, dump in (note.stacks or {}).items():
        stacks = [stack.strip() for stack in dump.split("\n\n")]
        spinning = [*filter(_SPINNING.match, stacks)]
        clues = [Clue(it, "spins here") for it in spinning] + [*_lock_holders(stacks)]
        goroutines = [it for it in stacks if not _LOCKING.match(it)]
        first = (it for clue in clues for it in goroutines if clue.stack in it)
        for stack in (*first, *filter(_BLOCKED.match, stacks)):
            for frame in own_frames(stack)[:1]:
                blocked.setdefault((frame.function, frame.place), stack)
        for frame in own_frames("\n\n".join(spinning))[:1]:
            text += f"; a {kit.thread} of server {name} spins in {frame.function}"
        if blocked:
            server = int(name)
            break
    finding = observed_finding(PROGRESS, note.key, Moment(note.t, note.line, server, text))
    places = [StackFrame(*place) for place in blocked]
    return replace(finding, evidence=Crash(places, "\n\n".join(blocked.values()), clues))


def _lock_holders(paragraphs: Sequence[str]) -> Iterator[Clue]:
    """Yield the holders of the locks that goroutines wait for. A holder that waits for no lock
    itself comes first, and then the one with the most waiters."""
    stacks = {it.split()[1]: it for it in paragraphs if it.startswith("goroutine ")}
    # Each call of Lock is (lock, goroutine, stack). A goroutine that is blocked at a lock waits in
    # its last call; all other calls hold their locks.
    calls = [(head[1], head[2], it) for it in paragraphs if (head := _LOCKING.match(it))]
    last = {owner: at for at, (_, owner, _) in enumerate(calls)}
    waits = {owner: at for owner, at in last.items() if _AT_LOCK.match(stacks.get(owner, ""))}
    waiters = Counter(calls[at][0] for at in waits.values())
    held = [it for at, it in enumerate(calls) if waiters[it[0]] and at not in waits.values()]
    for lock, owner, taken in sorted(held, key=lambda it: (it[1] in waits, -waiters[it[0]])):
        stack = stacks.get(owner, "")
        number = waiters[lock]
        who = "a goroutine waits" if number == 1 else f"{number} goroutines wait"
        # A function such as Node.lock takes the lock for its caller.
        callers = (it for it in FRAME.finditer(taken) if not _FOREIGN.match(it["file"]))
        taker = next((it for it in callers if not _LOCK_METHOD.search(it["function"])), None)
        if not taker or _PAUSED.search(stack):
            continue
        taken = taken[taker.start() :]
        if (at := stack.find(f"\n{taker['function']}(")) < 0:
            yield Clue(taken, f"returned without releasing the lock that {who} for")
        else:
            # If it waits for a further lock, the fault is the call under the first lock.
            # That is also true of a call to a peer, which only its caller knows to hold a lock.
            is_call = owner in waits or not _BLOCKED.match(stack)
            yield Clue(stack[at:] if is_call else stack, f"holds the lock that {who} for")
            yield Clue(taken, "took that lock")
