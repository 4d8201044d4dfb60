"""The example Raft, whose handlers wait before they begin and before they reply.

``--option omits=FIELD`` leaves a field of the protocol out, and ``bug=forgets-vote`` plants a bug.
"""

import json

from model_check.adapters.skeletons.python.adapter import ExampleServer
from raft_ref.adapter import sent, serve


class WaitingServer(ExampleServer):
    def __init__(self, node, nodes, options):
        self.options, self.requests, self.replies, self.handled = options, [], [], None
        super().__init__(node, nodes, options)

    def provides(self, method):
        return method != "election_timer_was_reset" and super().provides(method)

    def restart(self):
        assert not self.requests + self.replies, "a busy server has crashed"
        return super().restart()

    def deliver(self, source, payload):
        kind, fields = json.loads(payload)
        if kind.endswith("Reply"):
            return super().deliver(source, payload)
        self.requests.append({"from": source} | sent(self.id, kind, payload, **fields))
        return self.custom_event() if self.options.get("omits") == "due" else []

    def custom_events(self):
        return [{"name": "Resume", "description": "A handler goes on.", "listed_only": True}]

    def custom_event(self, *_):
        if self.requests:
            self.handled = request = self.requests.pop(0)
            if self.options.get("bug") == "forgets-vote":
                self.vote = None
            self.replies += super().deliver(request["from"], request["payload"])
            return []
        replies, self.replies = self.replies, []
        return [reply | {"late": self.options.get("omits") != "late"} for reply in replies]

    def continues(self):
        request, self.handled = self.handled, None
        is_named = request and self.options.get("omits") != "continues"
        return {"type": "deliver", "message": request} if is_named else None

    def state(self):
        waits = {"due": [{"name": "Resume"}], "busy": self.options.get("omits") != "busy"}
        return super().state() | (waits if self.requests or self.replies else {})

    def fingerprint(self):
        return json.dumps(vars(self) | {"handled": None})


if __name__ == "__main__":
    serve("waiting", WaitingServer)
