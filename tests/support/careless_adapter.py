"""The Python skeleton, with the mistake that ``--option mistake=NAME`` selects.

``--option lacks=METHOD`` leaves out a method, too.
"""

import json
import os
import random
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from typing import TYPE_CHECKING

from raft_ref.adapter import Json, Unsupported, serve

if TYPE_CHECKING:
    from model_check.adapters.skeletons.python.adapter import ExampleServer
else:  # without importing the checker, which takes longer than the test
    SKELETON = Path(__file__).parents[2] / "adapters/skeletons/python/adapter.py"
    SPEC = spec_from_file_location("skeleton", SKELETON)
    SPEC.loader.exec_module(skeleton := module_from_spec(SPEC))
    ExampleServer = skeleton.ExampleServer

LOGS: dict[int, list[Json]] = {}
SENT: list[int] = []
TOKEN = random.random()  # noqa: S311 - no secret
"""It differs each time the adapter is started."""


class CarelessServer(ExampleServer):
    def __init__(self, node: int, nodes: list[int], options: dict[str, str]) -> None:
        self.mistake, self.lacks = options["mistake"], options.get("lacks")
        self.declares = options.get("declares", "").split()
        self.heartbeats = self.restarts = 0
        super().__init__(node, nodes, options)
        SENT.clear()
        if self.mistake == "only-three" and len(nodes) != 3:
            raise Unsupported("three servers only")
        if self.mistake == "keeps-disk":
            self.log = LOGS.setdefault(node, [])
        if self.mistake == "prints":
            print("from Python")
            os.write(1, b"from C\n")

    def restart(self) -> list[Json]:
        self.restarts += self.mistake in ("counts-restarts", "restart-tokens")
        return super().restart()

    def election_timeout(self) -> list[Json]:
        if self.mistake == "random-term-at-five" and self.id == 5:
            self.term += random.randrange(1 << 30)  # noqa: S311 - no secret
        return super().election_timeout()

    def heartbeat_timeout(self) -> list[Json]:
        self.heartbeats += self.mistake in ("counts", "heartbeat-tokens")
        if self.mistake == "raises":
            raise RuntimeError("no heartbeat")
        return [] if self.mistake == "never-replicates" else super().heartbeat_timeout()

    def propose(self, command: str) -> list[Json]:
        if self.mistake == "answers-early" and self.role == "leader":
            index = len(self.log) + 1
            self.answers.append({"command": command, "outcome": "committed", "index": index})
        if self.mistake == "only-refuses" and self.role != "leader":
            self.answers.append({"command": command, "outcome": "refused"})
        return super().propose(command)

    def write_answers(self) -> list[Json]:
        answers = super().write_answers()
        return [it for it in answers if self.mistake != "only-refuses" or "index" not in it]

    def deliver(self, source: int, payload: str) -> list[Json]:
        return [] if self.mistake == "deaf" else super().deliver(source, payload.split("#")[0])

    def _message(self, to: int, kind: str, **fields: object) -> Json:
        message = super()._message(to, kind, **fields)
        SENT.append(to)
        token = {"random-token": TOKEN, "shared-counter": len(SENT)}.get(self.mistake)
        if self.mistake == "random-at-five" and to == 5:
            token = TOKEN
        if self.mistake.endswith("-tokens"):
            token = self.heartbeats + self.restarts
        if self.mistake == "own-kinds":
            message["kind"] = f"My{kind}"
        return message | {"payload": f"{message['payload']}#{token}"}

    def state(self) -> Json:
        if self.mistake == "state-raises" and self.log:
            raise KeyError("log")
        return {key: each for key, each in super().state().items() if self.provides(key)}

    def provides(self, method: str) -> bool:
        return method not in ("redirect", self.lacks) and self.mistake != f"no-{method}"

    def progress_capabilities(self) -> list[str]:
        return self.declares

    def fingerprint(self) -> str:
        fields = {key: each for key, each in vars(self).items() if self.mistake != f"omits-{key}"}
        return json.dumps([fields, self.mistake == "address" and TOKEN])


class SlowDiskServer(ExampleServer):
    """No mistake: its messages about votes wait for an asynchronous disk."""

    def __init__(self, node: int, nodes: list[int], options: dict[str, str]) -> None:
        self.durable: Json = {"current_term": 0, "voted_for": None, "log": []}
        super().__init__(node, nodes, options)

    def restart(self) -> list[Json]:
        self.writes: list[Json] = []
        self.term, self.vote = self.durable["current_term"], self.durable["voted_for"]
        return super().restart()

    def election_timeout(self) -> list[Json]:
        return self._submit(super().election_timeout())

    def deliver(self, source: int, payload: str) -> list[Json]:
        return self._submit(super().deliver(source, payload))

    def _submit(self, messages: list[Json]) -> list[Json]:
        stored = {"current_term": self.term, "voted_for": self.vote, "log": [*self.log]}
        self.writes.append({"durable": stored, "messages": messages})
        return []

    def persist(self) -> list[Json]:
        write = self.writes.pop(0)
        self.durable = write["durable"]
        return [*write["messages"]]

    def state(self) -> Json:
        return super().state() | {"disk": {"durable": self.durable, "writes": self.writes}}


class OldServer(ExampleServer):
    """It begins in any term, but for its mistake ``old-NAME``."""

    def __init__(self, node: int, nodes: list[int], options: dict[str, str]) -> None:
        self.mistake, self.is_volatile = options["mistake"].removeprefix("old-"), False
        super().__init__(node, nodes, options)
        self.rounding = node if self.mistake == "uneven" else 0

    def initial_snapshot(self, index: int, term: int) -> None:
        if self.mistake == "limited" and term > 1000:
            raise Unsupported("too old")
        self.term = {"ignored": 0, "wrapped": term % 256}.get(self.mistake, term - self.rounding)
        self.is_volatile = self.mistake == "volatile"
        if self.mistake == "eager" and term > 1000:
            self.election_timeout()

    def restart(self) -> list[Json]:
        if self.is_volatile:
            self.term = 0
        return super().restart()


def start(node: int, nodes: list[int], options: dict[str, str]) -> ExampleServer:
    if options["mistake"].startswith("old-"):
        return OldServer(node, nodes, options)
    kind = SlowDiskServer if options["mistake"] == "slow-disk" else CarelessServer
    return kind(node, nodes, options)


if __name__ == "__main__":
    serve("careless", start)
