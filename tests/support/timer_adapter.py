"""The example Raft with other habits of resetting its election timer.

``--option adds=CAUSE`` and ``omits=CAUSE`` change what resets it. With ``writes=before`` or
``after``, each message waits for a write, and the reset comes before or after that.
"""

import json

from model_check.adapters.skeletons.python.adapter import ExampleServer
from raft_ref.adapter import serve

TIMEOUTS = {
    "none": lambda node: [],
    "constant": lambda node: [150] * 20,
    "constant-at-two": lambda node: [min(node, 2)] * 20,
    "by-server": lambda node: [0.1 * node] * 20,
    "drawn": lambda node: [150] * 19 + [151],
    "few": lambda node: [150, 150],
}


class TimerServer(ExampleServer):
    def __init__(self, node, nodes, options):
        self.options = options
        super().__init__(node, nodes, options)

    def restart(self):
        self.writes = []
        return super().restart()

    def election_timeout(self):
        return self._after("election", super().election_timeout())

    def propose(self, command):
        return self._after("client", super().propose(command))

    def deliver(self, source, payload):
        (kind, fields), term, vote = json.loads(payload), self.term, self.vote
        sent = super().deliver(source, payload)
        if kind.endswith("Reply"):
            cause = "reply"
        elif fields["term"] < term:
            cause = f"stale-{kind}"
        elif kind == "AppendEntries":
            cause = "append" if fields["entries"] else "heartbeat"
        elif sent[0]["fields"]["vote_granted"]:
            cause = "repeated-vote" if (term, vote) == (self.term, self.vote) else "vote"
        else:
            cause = "refusal" if term == self.term else "refusal-in-new-term"
        return self._after(cause, sent)

    def _after(self, cause, sent):
        if cause == self.options.get("adds"):
            self.timer_was_reset = True
        if cause == self.options.get("omits"):
            self.timer_was_reset = False
        if cause == self.options.get("hides"):
            self.timer_was_reset = None
        if "writes" not in self.options:
            return sent
        is_late = self.options["writes"] == "after"
        self.writes.append((sent, is_late and self.election_timer_was_reset()))
        return []

    def persist(self):
        sent, self.timer_was_reset = self.writes.pop(0)
        return sent

    def state(self):
        if "writes" not in self.options:
            return super().state()
        durable = {"current_term": self.term, "voted_for": self.vote, "log": self.log}
        writes = [{"durable": durable, "messages": sent} for sent, _ in self.writes]
        return super().state() | {"disk": {"durable": durable, "writes": writes}}

    def sample_election_timeouts(self):
        return TIMEOUTS[self.options.get("timeouts", "none")](self.id)


if __name__ == "__main__":
    serve("timers", TimerServer)
