"""An adapter for raft-ref; `raft-ref adapter protocol` prints the protocol.

ExampleServer is a small Raft. Replace the bodies of its public methods with calls of yours.
Delete heartbeat_timeout, restart, applied or election_timer_was_reset if you cannot provide them.
"""

import json

from raft_ref.adapter import AdapterServer, Json, sent, serve


class ExampleServer(AdapterServer):
    """One server. A new instance has an empty disk."""

    def __init__(self, node: int, nodes: list[int], options: dict[str, str]) -> None:
        self.id, self.peers = node, [each for each in nodes if each != node]
        self.term = 0
        self.vote: int | None = None
        self.log: list[Json] = []
        self.restart()

    def restart(self) -> list[Json]:
        """Keep only what is on the disk."""
        self.role, self.commit, self.last_applied = "follower", 0, 0
        self.votes: list[int] = []
        self.timer_was_reset = False
        self.match = dict.fromkeys(self.peers, 0)
        return []

    def election_timeout(self) -> list[Json]:
        """Let the election timer fire."""
        if self.role == "leader":
            return []
        self.term, self.vote, self.role, self.votes = self.term + 1, self.id, "candidate", []
        self.timer_was_reset = True
        self._count_vote(self.id)
        last = {"last_log_index": len(self.log), "last_log_term": self._term_at(len(self.log))}
        return [self._message(peer, "RequestVote", **last) for peer in self.peers]

    def heartbeat_timeout(self) -> list[Json]:
        """Let the heartbeat timer fire."""
        return [
            self._message(
                peer,
                "AppendEntries",
                prev_log_index=prev,
                prev_log_term=self._term_at(prev),
                entries=self.log[prev:],
                leader_commit=self.commit,
            )
            for peer, prev in self.match.items()
            if self.role == "leader"
        ]

    def propose(self, command: str) -> list[Json]:
        """Pass a client's command to the server."""
        if self.role == "leader":
            self.log.append({"term": self.term, "command": command})
            self._advance_commit()
        return self.heartbeat_timeout()

    def deliver(self, source: int, payload: str) -> list[Json]:
        """Decode a message, and pass it to the server."""
        kind, m = json.loads(payload)
        if m["term"] < self.term:
            return []
        if m["term"] > self.term:
            self.term, self.vote, self.role = m["term"], None, "follower"
        match kind:
            case "RequestVote":
                return [self._request_vote(source, m)]
            case "AppendEntries":
                return [self._append_entries(source, m)]
            case "RequestVoteReply" if self.role == "candidate" and m["vote_granted"]:
                self._count_vote(source)
            case "AppendEntriesReply" if self.role == "leader":
                self.match[source] = max(self.match[source], m["match_index"])
                self._advance_commit()
            case _:
                pass
        return []

    def applied(self) -> list[Json]:
        """The entries that the state machine got since the last call."""
        first, self.last_applied = self.last_applied, self.commit
        return [{"index": at + 1, **self.log[at]} for at in range(first, self.commit)]

    def election_timer_was_reset(self) -> bool | None:
        """Whether your server has reset its election timer since the last call."""
        was_reset, self.timer_was_reset = self.timer_was_reset, False
        return was_reset

    def state(self) -> Json:
        """Leave out the fields that you cannot observe."""
        return {
            "current_term": self.term,
            "voted_for": self.vote,
            "role": self.role,
            "log": self.log,
            "commit_index": self.commit,
        }

    def fingerprint(self) -> str:
        """Everything that influences later steps; no addresses, times or statistics."""
        return json.dumps(vars(self))

    def _message(self, to: int, kind: str, **fields: object) -> Json:
        """The payload is your own encoding. Kind and fields have the names of Figure 2."""
        fields["term"] = self.term
        return sent(to, kind, json.dumps([kind, fields]), **fields)

    # --- the rest of the example: delete it ---

    def _term_at(self, index: int) -> int:
        return int(self.log[index - 1]["term"]) if index else 0

    def _count_vote(self, voter: int) -> None:
        self.votes = sorted({*self.votes, voter})
        if 2 * len(self.votes) > len(self.peers) + 1:
            self.role, self.match = "leader", dict.fromkeys(self.peers, 0)

    def _advance_commit(self) -> None:
        for index in range(self.commit + 1, len(self.log) + 1):
            holders = 1 + sum(each >= index for each in self.match.values())
            if 2 * holders > len(self.peers) + 1 and self._term_at(index) == self.term:
                self.commit = index

    def _request_vote(self, source: int, m: Json) -> Json:
        own = self._term_at(len(self.log)), len(self.log)
        granted = self.vote in (None, source) and (m["last_log_term"], m["last_log_index"]) >= own
        if granted:
            self.vote = source
            self.timer_was_reset = True
        return self._message(source, "RequestVoteReply", vote_granted=granted)

    def _append_entries(self, source: int, m: Json) -> Json:
        self.role, index = "follower", m["prev_log_index"]
        self.timer_was_reset = True
        if index > len(self.log) or self._term_at(index) != m["prev_log_term"]:
            return self._message(source, "AppendEntriesReply", success=False, match_index=0)
        for entry in m["entries"]:
            if self.log[index : index + 1] != [entry]:
                self.log[index:] = [entry]
            index += 1
        self.commit = max(self.commit, min(m["leader_commit"], index))
        return self._message(source, "AppendEntriesReply", success=True, match_index=index)


if __name__ == "__main__":
    serve("example in Python", ExampleServer)
