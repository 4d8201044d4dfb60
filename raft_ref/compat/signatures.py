"""The decorators by which three functions of the core also accept the parameters of d06e224.

Each passes a present call on unchanged. It translates an old call into a present one, and warns.

``raft-ref prove`` interprets them like the rest of the core, so the path of a present call must
stay within its subset of Python.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

from raft_ref.compat.changes import in_place_of
from raft_ref.compat.deprecation import warn
from raft_ref.config import Config
from raft_ref.messages import AppendEntriesReply, Message
from raft_ref.types import Index, Leader, NodeId, NodeState

F = TypeVar("F", bound=Callable[..., object])


def also_without_state(has_majority: F) -> F:
    """Let `has_majority` be called without a state; all servers of the `Config` then vote."""

    def old(config: Config, leader: Leader, index: Index) -> object:
        warn("has_majority(config, leader, index)", "has_majority(config, state, leader, index)")
        return has_majority(config, NodeState(role=leader), leader, index)

    def dispatch(*args: Any, **kwargs: Any) -> object:
        is_old = len(args) + len(kwargs) == 3
        return (old if is_old else has_majority)(*args, **kwargs)

    return in_place_of(has_majority, dispatch, old)


def also_with_peer(back_off: F) -> F:
    """Let `back_off` be called with a peer, which stands for its rejection without a hint."""

    def old(config: Config, state: NodeState, leader: Leader, peer: NodeId) -> object:
        warn("back_off(config, state, leader, peer)", "back_off(config, state, leader, reply)")
        rejection = AppendEntriesReply(
            source=peer,
            destination=config.id,
            term=state.current_term,
            success=False,
            match_index=0,
        )
        return back_off(config, state, leader, rejection)

    def dispatch(*args: Any, **kwargs: Any) -> object:
        is_old = "peer" in kwargs or (len(args) == 4 and isinstance(args[3], int))
        return (old if is_old else back_off)(*args, **kwargs)

    return in_place_of(back_off, dispatch, old)


def also_with_config(check_message: F) -> F:
    """Let `check_message` be called with the `Config` of the receiver."""

    def old(config: Config, message: Message) -> object:
        warn("check_message(config, message)", "check_message(message, receiver=, known=)")
        return check_message(message, receiver=config.id, known=config.known)

    def dispatch(*args: Any, **kwargs: Any) -> object:
        is_old = "receiver" not in kwargs
        return (old if is_old else check_message)(*args, **kwargs)

    return in_place_of(check_message, dispatch, old)
