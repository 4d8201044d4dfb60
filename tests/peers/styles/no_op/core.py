"""A pure Raft: every function maps a node and an input to a new node and the messages to send."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Literal


@dataclass(frozen=True)
class Entry:
    term: int
    command: str | None


Log = tuple[Entry, ...]


@dataclass(frozen=True)
class RequestVote:
    term: int
    last_log_index: int
    last_log_term: int


@dataclass(frozen=True)
class RequestVoteReply:
    term: int
    vote_granted: bool


@dataclass(frozen=True)
class AppendEntries:
    term: int
    prev_log_index: int
    prev_log_term: int
    entries: Log
    leader_commit: int


@dataclass(frozen=True)
class AppendEntriesReply:
    term: int
    success: bool
    match_index: int = 0
    retry_after: int = 0


Message = RequestVote | RequestVoteReply | AppendEntries | AppendEntriesReply


@dataclass(frozen=True)
class Durable:
    term: int = 0
    vote: int | None = None
    log: Log = ()


@dataclass(frozen=True)
class Cursor:
    peer: int
    sent_after: int
    matched: int = 0


@dataclass(frozen=True)
class Node:
    me: int
    members: tuple[int, ...]
    term: int
    vote: int | None
    log: Log
    role: Literal["follower", "candidate", "leader"] = "follower"
    commit: int = 0
    supporters: frozenset[int] = frozenset()
    cursors: tuple[Cursor, ...] = ()


Step = tuple[Node, list[tuple[int, Message]]]


def boot(me: int, members: tuple[int, ...], disk: Durable) -> Node:
    return Node(me, members, disk.term, disk.vote, disk.log)


def durable(node: Node) -> Durable:
    return Durable(node.term, node.vote, node.log)


def newly_committed(before: Node, after: Node) -> list[tuple[int, Entry]]:
    return list(enumerate(after.log[before.commit : after.commit], before.commit + 1))


def term_of(log: Log, index: int) -> int:
    return log[index - 1].term if index else 0


def freshness(log: Log) -> tuple[int, int]:
    return term_of(log, len(log)), len(log)


def others(node: Node) -> list[int]:
    return [m for m in node.members if m != node.me]


def merge(log: Log, after: int, entries: Log) -> Log:
    """The log with `entries` placed behind position `after`."""
    overlap = zip(log[after:], entries, strict=False)
    if len(log) >= after + len(entries) and all(a.term == b.term for a, b in overlap):
        return log
    return log[:after] + entries


def campaign(node: Node) -> Step:
    if node.role == "leader":
        return node, []
    node = replace(
        node, role="candidate", term=node.term + 1, vote=node.me, supporters=frozenset({node.me})
    )
    last_term, last_index = freshness(node.log)
    ballots = [(peer, RequestVote(node.term, last_index, last_term)) for peer in others(node)]
    node, greetings = tally(node)
    return node, ballots + greetings


def tally(node: Node) -> Step:
    if 2 * len(node.supporters) <= len(node.members):
        return node, []
    cursors = tuple(Cursor(peer, len(node.log)) for peer in others(node))
    return propose(replace(node, role="leader", supporters=frozenset(), cursors=cursors), None)


def propose(node: Node, command: str | None) -> Step:
    if node.role != "leader":
        return node, []
    return heartbeat(settle(replace(node, log=(*node.log, Entry(node.term, command)))))


def heartbeat(node: Node) -> Step:
    return node, [append_for(node, cursor) for cursor in node.cursors]


def append_for(node: Node, cursor: Cursor) -> tuple[int, Message]:
    prev = cursor.sent_after
    request = AppendEntries(node.term, prev, term_of(node.log, prev), node.log[prev:], node.commit)
    return cursor.peer, request


def settle(node: Node) -> Node:
    """Commit what a majority holds."""
    held = sorted([len(node.log), *(c.matched for c in node.cursors)], reverse=True)
    agreed = held[len(held) // 2]
    if agreed > node.commit and term_of(node.log, agreed) == node.term:
        return replace(node, commit=agreed)
    return node


def moved(node: Node, cursor: Cursor) -> Node:
    return replace(
        node, cursors=tuple(cursor if c.peer == cursor.peer else c for c in node.cursors)
    )


def receive(node: Node, sender: int, message: Message) -> Step:
    if message.term > node.term:
        node = replace(
            node, term=message.term, vote=None, role="follower", supporters=frozenset(), cursors=()
        )
    current = message.term == node.term

    match message:
        case RequestVote(_, last_index, last_term):
            free = node.vote is None or node.vote == sender
            if current and free and (last_term, last_index) >= freshness(node.log):
                return replace(node, vote=sender), [(sender, RequestVoteReply(node.term, True))]
            return node, [(sender, RequestVoteReply(node.term, False))]

        case RequestVoteReply(vote_granted=True) if current and node.role == "candidate":
            return tally(replace(node, supporters=node.supporters | {sender}))

        case AppendEntries() if not current:
            return node, [(sender, AppendEntriesReply(node.term, False))]

        case AppendEntries(_, prev, prev_term, entries, leader_commit):
            node = replace(node, role="follower", supporters=frozenset())
            if prev > len(node.log) or term_of(node.log, prev) != prev_term:
                hint = min(prev - 1, len(node.log))
                return node, [(sender, AppendEntriesReply(node.term, False, retry_after=hint))]
            end = prev + len(entries)
            commit = max(node.commit, min(leader_commit, end))
            node = replace(node, log=merge(node.log, prev, entries), commit=commit)
            return node, [(sender, AppendEntriesReply(node.term, True, end))]

        case AppendEntriesReply(_, success, match_index, hint) if current and node.role == "leader":
            cursor = next(c for c in node.cursors if c.peer == sender)
            if success:
                matched = max(cursor.matched, match_index)
                return settle(moved(node, Cursor(sender, matched, matched))), []
            if cursor.matched <= hint < cursor.sent_after:
                cursor = replace(cursor, sent_after=hint)
                return moved(node, cursor), [append_for(node, cursor)]

    return node, []
