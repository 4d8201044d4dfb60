"""Traces from which random lines and fields are left out."""

import json
import random
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

from tests.support.trace_lines import LACKS_SENDS, Json

SHARES = (0.0, 0.0, 0.3, 1.0)
"""The possible shares in which a logger leaves out lines or fields of one kind."""


@dataclass
class Logger:
    """A logger that leaves out some lines and fields."""

    chance: random.Random
    servers: frozenset[int]
    """The servers whose lines it keeps."""
    shares: dict[str, float] = field(default_factory=dict)

    def leaves_out(self, what: str) -> bool:
        """Whether to leave out the next line or field of this kind."""
        share = self.shares.setdefault(what, self.chance.choice(SHARES))
        return self.chance.random() < share

    def header(self, header: Json) -> Json:
        """The first line."""
        self.leaves_out("send")
        is_complete = set(header["servers"]) == self.servers and not self.shares["send"]
        return header if is_complete else header | LACKS_SENDS

    def lines(self, lines: Iterable[Json]) -> Iterator[Json]:
        """The other lines."""
        for line in lines:
            kind = line["event"]
            if line["server"] in self.servers and not (kind == "send" and self.leaves_out("send")):
                if kind != "start":
                    self._thin_out(line)
                yield line

    def _thin_out(self, line: Json) -> None:
        if "state" in line:
            self._thin_out_state(line["state"])
            if self.leaves_out("state"):
                del line["state"]
        if line["event"] == "apply" and self.leaves_out("apply"):
            line.pop("entry", None)
        message = line.get("message", {"kind": None})
        if message["kind"] == "AppendEntries" and self.leaves_out(line["event"] + " entries"):
            message["fields"]["entry_count"] = len(message["fields"].pop("entries"))

    def _thin_out_state(self, state: Json) -> None:
        log = state["log"]
        for name in tuple(state):
            if self.leaves_out(name):
                del state[name]
        if "log" not in state and self.leaves_out("end of the log"):
            state["last_log_index"] = log["from"] - 1 + len(log["entries"])


def sparse(lines: Iterable[bytes], seed: int) -> list[bytes]:
    """The trace in ``lines`` as an incomplete logger would have written it."""
    chance = random.Random(seed)  # noqa: S311
    header, *others = map(json.loads, lines)
    everyone = frozenset(header["servers"])
    unknown = {chance.choice(header["servers"])} if chance.random() < 0.25 else set[int]()
    logger = Logger(chance, everyone - unknown)
    kept = [logger.header(header), *logger.lines(others)]
    return [json.dumps(line).encode() + b"\n" for line in kept]
