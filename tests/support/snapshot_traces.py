"""Traces of random runs with features, as loggers of several kinds would write them."""

import json
import random
from collections.abc import Callable

from tests.support.recorded_runs import Weather, first_state, random_run
from tests.support.sparse import sparse
from tests.support.trace_lines import Json, changed, encoded, verdict_on
from tests.support.trace_writer import recorded


def feature_trace(servers: int, steps: int, seed: int, *features: str) -> list[bytes]:
    """The complete trace of a run with these features. Its clocks are arbitrary, so with leases it
    does not claim to be chronological."""
    weather = Weather(restarts=2, elections=2)
    run = random_run(servers, steps, seed, weather, (), **dict.fromkeys(features, True))
    lines = list(recorded((first_state(servers, features),) * servers, run, features=features))
    return claiming(lines, chronological="lease_reads" not in features)


def outcome(lines: list[Json]) -> str:
    """The name of the violation in a trace; its verdict if there is none."""
    found = verdict_on(encoded(lines))
    return found.verdict if found.violation is None else found.violation.name


def claiming(lines: list[bytes], **claims: object) -> list[bytes]:
    """``lines`` with other fields in the first line."""
    return [*encoded([json.loads(lines[0]) | claims]), *lines[1:]]


def _without_bases(lines: list[bytes], _seed: int) -> list[bytes]:
    def hide(_: int, line: Json) -> Json | None:
        if line["event"] != "start":
            for name in ("snapshot_index", "snapshot_term", "commit_index"):
                line.get("state", {}).pop(name, None)
        return None if line["event"] == "compact" else line

    return changed(lines, hide)


def _losing_lines(lines: list[bytes], seed: int) -> list[bytes]:
    chance = random.Random(seed)  # noqa: S311
    complete = chance.choice(([], ["send", "read"], ["apply", "start", "receive"]))

    def lose(_: int, line: Json) -> Json | None:
        is_claimed = line["event"].replace("restart", "start") in complete
        return line if is_claimed or chance.random() < 0.9 else None

    return claiming(changed(lines, lose), complete=complete, synchronous=False)


def _coming_apart(lines: list[bytes], _seed: int) -> list[bytes]:
    """The effect of each message shows in a line of its own."""
    header, *others = map(json.loads, claiming(lines, synchronous=False))
    states: dict[int, Json] = {}
    found = [header]
    for line in others:
        server = line["server"]
        if line["event"] == "receive":
            found.append(line | {"state": states[server]})
            found.append({"event": "heartbeat_timeout", "server": server, "state": line["state"]})
        else:
            found.append(line)
        states[server] = line.get("state") or states[server]
    return encoded(found)


LOGGERS: dict[str, Callable[[list[bytes], int], list[bytes]]] = {
    "complete": lambda lines, _: lines,
    "without-bases": _without_bases,
    "apart": _coming_apart,
    "sparse": sparse,
    "lossy": _losing_lines,
}
"""Each rewrites a complete trace, given a seed. The last two may leave too little for a verdict."""
