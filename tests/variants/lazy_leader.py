"""An unsafe variant: a leader sends entries before it writes them, and counts itself at once."""

from dataclasses import dataclass, replace

from raft_ref import ClientRequest, Leader, NodeState, Restart, Transition
from raft_ref import figure_2 as raft
from spec import Variant


@dataclass(frozen=True)
class State(NodeState):
    unwritten: int = 0  # entries at the end of a leader's log that a crash takes


@dataclass(frozen=True)
class Flush:
    pass


def step(config, state, event):
    match event:
        case Flush():
            return Transition(replace(state, unwritten=0))
        case Restart():
            log = state.log.truncate_from(state.log.last_index - state.unwritten + 1)
            return Transition(State(replace(state.persistent, log=log)))
        case ClientRequest() if isinstance(state.role, Leader):
            appended = raft.append_command(replace(state, unwritten=state.unwritten + 1), event)
            return appended.followed_by(raft.send_to_all(config, appended.state, state.role))
    usual = raft.step(config, state, event)
    if isinstance(usual.state.role, Leader):
        return usual
    return Transition(replace(usual.state, unwritten=0), usual.outputs)


variant = Variant(initial=State(), timers=[Flush()])
