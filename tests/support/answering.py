"""Cores that answer their clients wrongly, or oddly but rightly. Each is a step function."""

from dataclasses import replace

from raft_ref import (
    Appended,
    ChangeRefused,
    ChangeRequest,
    ClientRequest,
    Entry,
    Leader,
    NotLeader,
    ReadLost,
    Transition,
    step,
)
from raft_ref.election import adopt_term as term_adopted


def _instead_of_acceptance(result, answer):
    outputs = (answer(each) if isinstance(each, Appended) else each for each in result.outputs)
    return replace(result, outputs=tuple(filter(None, outputs)))


def _own_commands(state):
    if not isinstance(state.role, Leader):
        return []
    tail = state.log.between(state.commit_index, state.log.last_index)
    numbered = enumerate(tail, start=state.commit_index + 1)
    return [at for at, it in numbered if it.term == state.current_term and it.payload]


def refuses_when_deposed(config, state, event):
    result = step(config, state, event)
    is_deposed = result.state.current_term > state.current_term
    return result.then(*(NotLeader(None) for _ in _own_commands(state) if is_deposed))


def adopt_term(state, term):
    """The same bug, for ``--mutant``."""
    refusals = (NotLeader(None) for _ in _own_commands(state) if term > state.current_term)
    return term_adopted(state, term).then(*refusals)


def names_the_index_after_its_commits(config, state, event):
    result = step(config, state, event)
    return _instead_of_acceptance(result, lambda it: replace(it, index=state.commit_index + 1))


def names_the_term_of_its_log(config, state, event):
    result = step(config, state, event)
    return _instead_of_acceptance(result, lambda it: replace(it, term=state.log.last_term or 1))


def merges_equal_commands(config, state, event):
    log, term = state.log, state.current_term
    is_taken = isinstance(event, ClientRequest) and isinstance(state.role, Leader)
    if is_taken and log.entry_at(log.last_index) == Entry(term, event.command):
        return Transition(state, (Appended(log.last_index, term),))
    return step(config, state, event)


def refuses_too_late_when_busy(config, state, event):
    result = step(config, state, event)
    refusal = ChangeRefused("busy") if isinstance(event, ChangeRequest) else NotLeader(None)
    return _instead_of_acceptance(result, lambda it: refusal if _own_commands(state) else it)


def accepts_a_change_that_it_drops(config, state, event):
    result = step(config, state, event)
    if ChangeRefused("change_pending") not in result.outputs:
        return result
    index = state.log.configuration_index(state.log.last_index)
    return Transition(state, (Appended(index, state.log.term_at(index)),))


# --- right ---------------------------------------------------------------------------------------


def refuses_what_is_lost(config, state, event):
    result = step(config, state, event)
    after, term = result.state, state.current_term
    committed = (at for at in _own_commands(state) if at <= after.commit_index)
    lost = [at for at in committed if after.log.term_at(at) not in (None, term)]
    return result.then(*(NotLeader(None) for _ in lost))


def accepts_once_committed(config, state, event):
    result = _instead_of_acceptance(step(config, state, event), lambda _: None)
    after = result.state
    done = [at for at in _own_commands(state) if at <= after.commit_index]
    return result.then(*(Appended(at, state.current_term) for at in done))


def redirects_readers(config, state, event):
    result = step(config, state, event)
    return result.then(*(NotLeader(None) for it in result.outputs if isinstance(it, ReadLost)))
