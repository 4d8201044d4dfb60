"""Puts Raft's values into words, for the messages about a broken rule or property.

For example, an entry becomes "'v1' of term 2", and server 1 becomes "S1". A message often sets an
expected value beside an observed one, so different values must have different texts.
"""

from collections.abc import Collection, Iterable

from raft_ref.types import NOOP, Entry, Index, Log, Members, NodeId, Term

NO_ENTRY = "no entry"


def servers_text(servers: Iterable[NodeId]) -> str:
    """The names of servers, in ascending order."""
    return ", ".join(f"S{server}" for server in sorted(servers)) or "no server"


def members_text(members: Members) -> str:
    """A configuration."""
    others = {"outgoing voters": members.outgoing, "learners": members.learners}
    named = (f"; {name} {servers_text(each)}" for name, each in others.items() if each)
    voters = f"voters {servers_text(members.voters)}" if members.voters else "no voters"
    return voters + "".join(named)


def entry_text(entry: Entry | None) -> str:
    """An entry, or that there is none. The command is quoted, so that it takes one line."""
    if entry is None:
        return NO_ENTRY
    if entry.members is not None:
        command = "" if entry.payload is NOOP else f" {entry.payload!r}"
        return f"the configuration{command} ({members_text(entry.members)}) of term {entry.term}"
    return f"{'a no-op' if entry.payload is NOOP else repr(entry.payload)} of term {entry.term}"


def indexed_entry(index: Index, entry: Entry | None) -> str:
    """An entry and its index, or that there is no entry at the index."""
    return f"{'nothing' if entry is None else entry_text(entry)} at index {index}"


def entry_in_log(log: Log, index: Index) -> str:
    """The entry that a log holds at an index, and the index; or the snapshot that covers it.

    >>> entry_in_log(Log(snapshot_index=1, snapshot_term=2), 1)
    'a snapshot up to index 1 of term 2'
    """
    if 0 < index <= log.snapshot_index:
        return f"a snapshot {base_text(log)}"
    return indexed_entry(index, log.entry_at(index))


def entry_at(log: Log, index: Index) -> str:
    """The entry that a log holds at an index, or that a snapshot has replaced it."""
    if index <= log.snapshot_index:
        return f"no entry, but a snapshot {base_text(log)}"
    return entry_text(log.entry_at(index))


def base_text(log: Log) -> str:
    """The index and term of the last entry that a snapshot has replaced."""
    members = f" ({members_text(log.snapshot_members)})" if log.snapshot_members else ""
    return f"up to index {log.snapshot_index} of term {log.snapshot_term}{members}"


def position_text(term: Term, index: Index) -> str:
    """The index and term of a log's last entry; both are 0 if the log is empty."""
    if (term, index) == (0, 0):
        return "index 0 (an empty log)"
    return f"index {index} of term {term}"


def term_text(term: Term | None) -> str:
    """The term of an entry, or that there is no such entry."""
    return NO_ENTRY if term is None else str(term)


DISCARDED = "discarded entries"
"""Among the things that an observer cannot see: the entries before a log's base."""


def unknown_kinds(unobserved: Iterable[str], fields: Collection[str]) -> list[str]:
    """The names in ``unobserved`` that are kinds of messages, and not hidden ``fields``."""
    return [name for name in unobserved if name not in fields and name != DISCARDED]


def describe_undecidable(unobserved: Collection[str], fields: Collection[str]) -> str:
    """Why a rule or property could not be checked.

    ``unobserved`` names ``fields`` of a server's observation that are hidden, and kinds of messages
    that are unknown and may have allowed the step.
    """
    kinds = unknown_kinds(unobserved, fields)
    hidden = [name for name in unobserved if name not in kinds]
    reasons = [f"{', '.join(hidden)} cannot be observed"] if hidden else []
    if kinds:
        noun = "kind" if len(kinds) == 1 else "kinds"
        reasons.append(
            f"messages of the unknown {noun} {', '.join(kinds)} may have allowed the step"
        )
    return ", and ".join(reasons)
