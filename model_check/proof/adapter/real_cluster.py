"""`RealCluster`: an adapter's servers in plain Python, behind the host that `serve` gives them."""

import copy
import json
from collections.abc import Mapping
from typing import Any

from model_check.proof.adapter.loading import Subject
from model_check.proof.adapter.random_events import Call
from model_check.proof.adapter.steps import reported

type Message = Mapping[str, Any]
"""A result of `raft_ref.adapter.sent`."""


class RealCluster:
    """New servers, which take their events as in the adapter's own process."""

    def __init__(self, subject: Subject) -> None:
        adapter = subject.adapter
        self._host = adapter.library["_AdapterHost"](adapter.name, adapter.start, adapter.settings)
        self._host._init(copy.deepcopy(subject.init))
        self.servers: Mapping[int, Any] = self._host._servers
        if "election_timer" in subject.declared["reports"]:  # as the host does at a first event
            for node, server in self.servers.items():
                server.election_timer_was_reset()
                self._host._started.add(node)

    def take(self, call: Call[Message]) -> tuple[Any, ...]:
        """Take a step, and return what it has `reported`."""
        request: dict[str, Any] = {"type": call.event, "node": call.node}
        if call.message:
            request |= {"from": call.arguments[0], "payload": call.message["payload"]}
        elif call.event == "custom_event":
            named = zip(("name", "argument", "like"), call.arguments, strict=True)
            request |= {"type": "custom", **dict(named)}
        elif call.arguments:
            (request["argument"],) = call.arguments
        reply = self._host._event(json.loads(json.dumps(request)))
        for message in reply["messages"]:
            del message["from"]
        return reported(reply["messages"], reply)

    def shown(self, node: int) -> Mapping[str, Any]:
        """Call all that the host calls after a step, and return `AdapterServer.state`."""
        state: Mapping[str, Any] = self._host._view(node)["state"]
        return state
