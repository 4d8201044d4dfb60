
from dataclasses import replace
from raft_ref import AppendEntries, Follower, Receive, RequestVote, step as core

def step(config, state, event):
    request = event.message if isinstance(event, Receive) else None
    if isinstance(request, RequestVote):
        blind = replace(request, last_log_term=request.term - 1, last_log_index=request.term - 1)
        return core(config, state, Receive(blind))
    if isinstance(request, AppendEntries) and request.term < state.current_term:
        later = replace(state.persistent, current_term=state.current_term + 1, voted_for=None)
        return core(config, replace(state, persistent=later, role=Follower()), event)
    return core(config, state, event)
