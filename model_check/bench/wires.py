"""Measures the time and memory in which ``raft-ref wire`` checks a long wire, a recording of the
messages between Raft servers.

`busy_wire` generates the recording. The command is timed as a whole process, on two lengths, which
shows how both costs grow.
"""

import json
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from itertools import count, islice
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from model_check.bench.installations import BenchFailed, timed_with_memory

ROUNDS_PER_TERM = 1000
_TURNS = 3
"""How often each installation is timed. Other work only ever adds time, so the fastest counts."""


@dataclass(frozen=True, slots=True, order=True)
class WireCost:
    """The time and memory of one installation."""

    processor_seconds: float
    memory_bytes: int


@dataclass(frozen=True, slots=True)
class WireSpeed:
    """The time and memory of the command for one wire, with its start."""

    lines: int
    processor_seconds: float
    memory_bytes: int
    against: WireCost | None = None
    """Those of `--against`."""


def measure_wires(
    installations: Sequence[Sequence[str]], lines: int, on_progress: Callable[[str], None]
) -> Iterator[WireSpeed]:
    """Let each installation judge a wire of a tenth of the lines, and one of all.

    Raises:
        BenchFailed: if one is not found to conform.
    """
    for length in (lines // 10, lines):
        with TemporaryDirectory() as directory:
            on_progress(f"{length:,} lines")
            path = Path(directory, "wire.ndjson")
            with path.open("w", encoding="utf-8") as file:
                file.writelines(f"{json.dumps(each)}\n" for each in islice(busy_wire(), length))
            turns = [[_cost(each, path) for each in installations] for _ in range(_TURNS)]
        own, *others = map(min, zip(*turns, strict=True))
        yield WireSpeed(length, own.processor_seconds, own.memory_bytes, *others)


def _cost(installation: Sequence[str], path: Path) -> WireCost:
    done, memory_bytes = timed_with_memory([*installation, "wire", str(path)])
    said = done.output.decode(errors="replace").splitlines()
    if not done.has_checked_all:
        problem = done.complaint or "".join(said[:1])
        raise BenchFailed(
            f"{' '.join(installation)} wire has exit code {done.exit_code}: {problem}"
        )
    return WireCost(done.processor_seconds, memory_bytes)


def busy_wire() -> Iterator[dict[str, Any]]:
    """Three correct servers that lead in turn. Each AppendEntries brings a new entry, and each
    server applies it."""
    numbers = count(1)
    # A life is one run of a server's process. No server restarts, so it has the server's number.
    lives = (1, 2, 3)
    index = 0
    last_term = 0

    def calls(leader: int, method: str, request: object, reply: object) -> Iterator[dict[str, Any]]:
        for life in lives:
            if life != leader:
                n = next(numbers)
                yield {
                    "e": "send",
                    "id": n,
                    "life": leader,
                    "to": life,
                    "method": method,
                    "v": request,
                }
                yield {"e": "deliver", "id": n, "call": n, "life": life}
                yield {"e": "handled", "call": n, "v": reply}
                yield {"e": "return", "call": n}

    yield from ({"e": "up", "server": life, "life": life} for life in lives)
    for term in count(1):
        leader = lives[term % 3]
        vote = {
            "Term": term,
            "CandidateId": leader,
            "LastLogIndex": index,
            "LastLogTerm": last_term,
        }
        yield from calls(leader, "Raft.RequestVote", vote, {"Term": term, "VoteGranted": True})
        for turn in range(ROUNDS_PER_TERM):
            # An item defines an entry once. `Entries` then refers to a range of item numbers.
            yield {"e": "item", "n": index, "v": {"Term": term, "Command": f"put {index}"}}
            append = {
                "Term": term,
                "LeaderId": leader,
                "PrevLogIndex": index,
                "PrevLogTerm": last_term,
                "Entries": [[index, index]],
                "LeaderCommit": index if turn else max(index - 1, 0),
            }
            yield from calls(leader, "Raft.AppendEntries", append, {"Term": term, "Success": True})
            if index > 1:
                applied = {
                    "CommandValid": True,
                    "Command": f"put {index - 2}",
                    "CommandIndex": index - 1,
                }
                yield from ({"e": "apply", "life": life, "v": applied} for life in lives)
            index = index + 1
            last_term = term
