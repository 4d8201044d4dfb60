#!/usr/bin/env python3
"""An adapter for the reference core. The core must be explored in the same way behind it."""

from __future__ import annotations

from dataclasses import asdict
from functools import cached_property, lru_cache
from typing import Any, cast

from raft_ref import (
    Appended,
    Apply,
    ChangeRefused,
    ChangeRequest,
    ClientRequest,
    Compact,
    Config,
    ContactLost,
    ElectionTimeout,
    Event,
    Follower,
    HeartbeatTimeout,
    Leader,
    LeaseExpired,
    Log,
    Members,
    NodeState,
    NotLeader,
    QuorumCheck,
    ReadReady,
    ReadRequest,
    Receive,
    Restart,
    Restore,
    Send,
    TransferRequest,
    TransferTimeout,
    Transition,
    role_name,
    step,
)
from raft_ref.adapter import AdapterServer, Json, Unsupported, serve
from raft_ref.codec import decode_message, dumps, encode, parse
from raft_ref.features import events_of, features_of
from raft_ref.members import members
from raft_ref.tracing import message_part
from raft_ref.types import Reads

ELECTION_SWITCHES = ("noop", "pre_vote", "sticky", "check_quorum", "transfer")
CHANGE_SWITCHES = ("single_server_changes", "joint_consensus", "auto_leave", "members_on_apply")
SWITCHES = (*ELECTION_SWITCHES, "snapshots", "read_index", "lease_reads", *CHANGE_SWITCHES)
EVENTS = events_of(SWITCHES)

# A checker repeats histories to return to a state.
_dumps = lru_cache(maxsize=1 << 12)(dumps)


@lru_cache(maxsize=1 << 12)
def _arrival(payload: str) -> Receive:
    return Receive(decode_message(parse(payload)))


class ReferenceServer(AdapterServer):
    """A server of the core."""

    def __init__(self, node: int, nodes: list[int], options: dict[str, str]) -> None:
        for name in options.keys() - {"max_entries", *SWITCHES}:
            raise Unsupported(f"no option {name}; there are max_entries, {', '.join(SWITCHES)}")
        if not {options.get(name, "false") for name in SWITCHES} <= {"true", "false"}:
            raise Unsupported(f"{', '.join(SWITCHES)} are true or false")
        switches: dict[str, Any] = {name: options.get(name) == "true" for name in SWITCHES}
        self._config = Config(
            id=node,
            servers=frozenset(nodes),
            max_entries_per_append=int(options.get("max_entries", "1")),
            **switches,
        )
        self._state = NodeState()
        self._applied: list[Json] = []
        self._redirect: int | None = None
        self._restored: Json | None = None
        self._answers: list[Json] = []
        self._told: list[Json] = []
        self.bootstrap(nodes)

    def bootstrap(self, voters: list[int]) -> None:
        if self._config.changes_members:
            self._state = NodeState().with_log(Log(snapshot_members=Members.all_voting(voters)))

    def election_timeout(self) -> list[Json]:
        return self._step(ElectionTimeout())

    def heartbeat_timeout(self) -> list[Json]:
        return self._step(HeartbeatTimeout())

    def propose(self, command: str) -> list[Json]:
        return self._step(ClientRequest(command))

    def deliver(self, source: int, payload: str) -> list[Json]:
        return self._step(_arrival(payload))

    def restart(self) -> list[Json]:
        return self._step(Restart())

    def contact_lost(self) -> list[Json]:
        return self._step(ContactLost())

    def quorum_check(self) -> list[Json]:
        return self._step(QuorumCheck())

    def transfer(self, target: int) -> list[Json]:
        return self._step(TransferRequest(target))

    def transfer_timeout(self) -> list[Json]:
        return self._step(TransferTimeout())

    def compact(self, index: int) -> list[Json]:
        return self._step(Compact(index))

    def read(self, read: int) -> list[Json]:
        return self._step(ReadRequest(read))

    def lease_expired(self, number: int) -> list[Json]:
        return self._step(LeaseExpired(number))

    def change(self, members: Json) -> list[Json]:
        groups = {name: frozenset(servers) for name, servers in members.items()}
        return self._step(ChangeRequest(Members(**groups)))

    def features(self) -> list[str]:
        return features_of(self._config)

    @cached_property
    def _events(self) -> frozenset[str]:
        return frozenset(events_of(self.features()))

    def provides(self, method: str) -> bool:
        if method == "change":
            return self._config.changes_members
        if method == "compact":
            return self._config.snapshots
        if method not in EVENTS:
            return super().provides(method)
        is_for_pre_votes = method == "contact_lost" and self._config.pre_vote
        return is_for_pre_votes or method in self._events

    def state(self) -> Json:
        state = self._state
        shown: Json = {
            "current_term": state.current_term,
            "voted_for": state.voted_for,
            "role": role_name(state.role),
            "log": [encode(entry) for entry in state.log.entries],
            "snapshot_index": state.log.snapshot_index,
            "snapshot_term": state.log.snapshot_term,
            "commit_index": state.commit_index,
            "in_contact": isinstance(state.role, Follower) and state.role.in_contact,
            "transferee": state.role.transferee if isinstance(state.role, Leader) else None,
        }
        if self._config.changes_members and state.log.snapshot_members:
            shown["snapshot_members"] = encode(state.log.snapshot_members)
            shown["members"] = encode(members(self._config, state))
        if self.provides("read"):
            reads = state.role.reads if isinstance(state.role, Leader) else Reads()
            pending = [each.id for each in reads.waiting]
            if state.forwarding:
                pending += [each.id for each in state.forwarding.waiting]
            shown["reads"] = {"pending": pending, "round": reads.round, "expired": reads.expired}
        return shown

    def fingerprint(self) -> str:
        return _dumps(self._state)

    def applied(self) -> list[Json]:
        applied, self._applied = self._applied, []
        return applied

    def redirect(self) -> int | None:
        return self._redirect

    def restored(self) -> Json | None:
        restored, self._restored = self._restored, None
        return restored

    def read_ready(self) -> list[Json]:
        answers, self._answers = self._answers, []
        return answers

    def _transition(self, event: Event) -> Transition:
        return step(self._config, self._state, event)

    def write_answers(self) -> list[Json]:
        told, self._told = self._told, []
        return told

    def _step(self, event: Event) -> list[Json]:
        transition = self._transition(event)
        self._state = transition.state
        self._redirect = None
        messages = []
        for output in transition.outputs:
            if isinstance(output, Apply):
                entry = cast(Json, encode(output.entry))
                self._applied.append({"index": output.index, **entry})
            if isinstance(output, Restore):
                self._restored = {"index": output.index, "term": output.term}
            if isinstance(output, ReadReady):
                self._answers.append({"read": output.id, "index": output.index})
            if isinstance(output, NotLeader):
                self._redirect = output.leader
                self._told.append({"outcome": "refused"})
            if isinstance(output, ChangeRefused):
                self._told.append({"outcome": "refused"})
            if isinstance(output, Appended):
                self._told.append({"outcome": "accepted", **asdict(output)})
            if isinstance(output, Send):
                messages.append({**message_part(output.message), "payload": _dumps(output.message)})
        return messages


if __name__ == "__main__":
    serve("raft-ref's reference core", ReferenceServer)
