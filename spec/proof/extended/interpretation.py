"""Translates a concrete step with a disk and changing members into values for the proof's symbols.

The rules on disks and members exist twice: in Python, on an `ObservedStep`, and as formulas on the
symbolic step `ANY_EXTENDED_STEP`. With these values, tests evaluate the formulas on concrete steps,
and so check that the two forms agree.

It adds to `spec.proof.interpretation`. A value of the sort `Quorum` is any set of servers, and one
of the sort `Members` is a configuration.
"""

from raft_ref.messages import Message
from raft_ref.types import Index, Members, NodeId, PersistentState
from spec.extensions.membership.rules import are_adjacent, is_direct_change
from spec.observation.extensions.disk import last_common_index
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import ObservedStep
from spec.proof.interpretation import Undefined, entry_and_set_symbols, message_symbols
from spec.proof.vocabulary import KINDS


def rigid_symbols(
    undefined: Undefined, servers: frozenset[NodeId], initial: Members
) -> dict[str, object]:
    """The symbols whose values are the same in all steps of a cluster, except the switches."""
    return {
        **message_symbols(undefined, servers),
        **entry_and_set_symbols(undefined),
        "initial_members": initial,
        "is_configuration": lambda entry: entry.members is not None,
        "entry_members": lambda entry: entry.members or undefined_members(undefined),
        "sent_members": lambda message: getattr(message, "members", None) or initial,
        "voters_of": lambda members: Members(*members.halves),
        "is_quorum_of": lambda some, members: members.is_quorum(some),
        "are_adjacent": are_adjacent,
        "is_direct_change": is_direct_change,
    }


def undefined_members(undefined: Undefined) -> Members:
    """The members of an entry that is no configuration."""
    return Members(frozenset({undefined.server}))


def effective_index(server: MonitorState) -> Index:
    """The index of its log as of which members are in force, if that is on apply."""
    return min(server.settled_index, server.state.log.last_index)


def leaving_messages(step: ObservedStep) -> list[tuple[Message, PersistentState]]:
    """All messages of `ObservedStep.leaving`, of the kinds that the proof has."""
    found: list[tuple[Message, PersistentState]] = []
    for kind in KINDS:
        found += step.leaving(kind)
    return found


def release_symbols(
    server: MonitorState, message: Message, made_in: PersistentState
) -> dict[str, object]:
    """The constants of a message that leaves a server, and was made in a state."""
    members = made_in.log.members_at(made_in.log.last_index)
    return {
        "leaving_message": message,
        "was_no_voter": members is not None and not members.is_voter(server.id),
        "first_unwritten": last_common_index(made_in.log, server.durable.log) + 1,
    }
