"""A core whose followers fail at their third entry, however many messages have brought them."""

from raft_ref import Follower
from raft_ref import step as correct_step


def step(*arguments):
    transition = correct_step(*arguments)
    if isinstance(transition.state.role, Follower) and transition.state.log.last_index >= 3:
        raise RuntimeError("the log is full")
    return transition
