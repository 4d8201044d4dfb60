"""An adapter for the core with the features of elections. ``--option breaks=RULE`` breaks a rule of
one, and ``--option lacks=EVENT`` withholds an event."""

from dataclasses import replace

from raft_ref import (
    ClientRequest,
    ContactLost,
    ElectionTimeout,
    Event,
    PreVote,
    Receive,
    TimeoutNow,
    TransferTimeout,
    Transition,
    election,
    step,
)
from raft_ref.adapter import serve
from tests.peers.reference.adapter import ELECTION_SWITCHES, ReferenceServer


class BrokenServer(ReferenceServer):
    def __init__(self, node: int, nodes: list[int], options: dict[str, str]) -> None:
        super().__init__(node, nodes, {it: options.get(it, "true") for it in ELECTION_SWITCHES})
        self._breaks, self._lacks = options.get("breaks"), options.get("lacks")

    def provides(self, method: str) -> bool:
        return method != self._lacks and super().provides(method)

    def _transition(self, event: Event) -> Transition:
        config, state = self._config, self._state
        match self._breaks, event:
            case _, Receive(PreVote() as request):
                return self._answer(request)
            case "PREVOTE-QUORUM", ElectionTimeout():
                config = replace(config, pre_vote=False)
            case "CONTACT-VOTE", _:
                config = replace(config, sticky=False)
            case "QUORUM-CHECK", _:
                config = replace(config, check_quorum=False)
            case "REJOIN", Receive(message) if message.term < state.current_term:
                return Transition(state)
            case "TRANSFER-TARGET", ClientRequest():
                state = step(config, state, TransferTimeout()).state
            case "TRANSFER-STANDS", Receive(TimeoutNow(term=term)) if term == state.current_term:
                event = ElectionTimeout()
            case _:
                pass
        return step(config, state, event)

    def _answer(self, request: PreVote) -> Transition:
        config, state = self._config, self._state
        match self._breaks:
            case "PREVOTE-NO-EFFECT":
                state = election.adopt_term(state, request.term).state
            case "PREVOTE-TRUTHFUL":
                request = replace(request, term=request.term + 1)
            case "PREVOTE-CONTACT":
                state = step(config, state, ContactLost()).state
            case "PREVOTE-UP-TO-DATE":
                request = replace(request, last_log_index=9, last_log_term=request.term)
            case _:
                pass
        return step(config, state, Receive(request))


if __name__ == "__main__":
    serve("the core with a bug in a feature", BrokenServer)
