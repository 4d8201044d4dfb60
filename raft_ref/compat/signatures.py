"""The classes and functions of `raft_ref` that have changed, and their old forms.

The core is imported after this module, so the old forms import it when they are called.
"""

from __future__ import annotations

from functools import total_ordering
from typing import TYPE_CHECKING

from raft_ref.compat.changes import (
    Adaptation,
    all_of,
    on_override,
    other_call,
    renamed_fields,
    renamed_keywords,
    renamed_methods,
    with_members,
)
from raft_ref.compat.deprecation import deprecated

if TYPE_CHECKING:
    from raft_ref.config import Config
    from raft_ref.events import Send, Transition
    from raft_ref.messages import Message
    from raft_ref.types import Index, Leader, NodeId, NodeState


@deprecated("Config.is_majority", "Members.all_voting(config.servers).is_quorum")
def _is_majority(self: Config, servers: frozenset[NodeId]) -> bool:
    from raft_ref.types import Members

    return Members.all_voting(self.servers).is_quorum(servers)


def _ask_for_majorities() -> None:
    from raft_ref.compat.majorities import ask_configs

    ask_configs()


@deprecated("has_majority(config, leader, index)", "has_majority(config, state, leader, index)")
def _has_majority(config: Config, leader: Leader, index: Index) -> bool:
    from raft_ref.commit import has_majority
    from raft_ref.types import NodeState

    return has_majority(config, NodeState(role=leader), leader, index)


@deprecated("back_off(config, state, leader, peer)", "back_off(config, state, leader, reply)")
def _back_off(config: Config, state: NodeState, leader: Leader, peer: NodeId) -> Transition:
    from raft_ref.messages import AppendEntriesReply
    from raft_ref.replication import back_off

    rejection = AppendEntriesReply(
        source=peer, destination=config.id, term=state.current_term, success=False, match_index=0
    )
    return back_off(config, state, leader, rejection)


@deprecated("check_message(config, message)", "check_message(message, receiver=, known=)")
def _check_message(config: Config, message: Message) -> None:
    from raft_ref.wellformed import check_message

    check_message(message, receiver=config.id, known=config.known)


@deprecated("sends_to_all", "Send(request) for each of raft_ref.replication.requests_to_all")
def sends_to_all(config: Config, state: NodeState, leader: Leader) -> tuple[Send, ...]:
    """A request to every peer, in ascending order."""
    from raft_ref.events import Send
    from raft_ref.replication import requests_to_all

    return tuple(map(Send, requests_to_all(config, state, leader)))


CHANGED: dict[str, Adaptation] = {
    # --- after d06e224 ---
    "raft_ref.config:Config": all_of(
        with_members(is_majority=_is_majority), on_override("is_majority", _ask_for_majorities)
    ),
    "raft_ref.types:Entry": all_of(renamed_fields(command="payload"), total_ordering),
    "raft_ref.types:Log": total_ordering,
    "raft_ref.commit:has_majority": other_call(
        lambda *args, **kwargs: len(args) + len(kwargs) == 3, _has_majority
    ),
    "raft_ref.replication:back_off": other_call(
        lambda *args, **kwargs: "peer" in kwargs or (len(args) == 4 and isinstance(args[3], int)),
        _back_off,
    ),
    "raft_ref.wellformed:check_message": other_call(
        lambda *_, **kwargs: "receiver" not in kwargs, _check_message
    ),
    "raft_ref.cluster.io.local_cluster:Member": renamed_methods(last_words="last_log_message"),
    "raft_ref.cluster.io.local_cluster:wait_for": renamed_keywords({"look": "poll"}),
    "raft_ref.cluster.simulation.outcome:SimulationOutcome": renamed_fields(
        recorded="recordings", given_up="errors"
    ),
    "raft_ref.cluster.simulation.run:SimulationRun": all_of(
        renamed_fields(agenda="queue"), renamed_methods(play="run")
    ),
    "raft_ref.cluster.simulation.run:SimulationScale": renamed_fields(weather="network"),
}
