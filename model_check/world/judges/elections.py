"""Lists the elections of a simulated run for its story, from both the states and the messages.

Either may show a leader that the other does not. The states of a program are *polled*, so they show
a leader late, and not at all if it is soon deposed. And a term may have two leaders.
"""

from collections.abc import Iterable

from model_check.wire.calls import TappedRequest
from model_check.world.judges.notes import StateNote
from model_check.world.sources import Moment


def elections_of(
    samples: dict[int, StateNote], first_requests: Iterable[TappedRequest], *, is_polled: bool
) -> list[Moment]:
    """Return the first sign of each leader of a term. ``samples`` has the first state that shows a
    leader, by term, and ``first_requests`` the first request of each leader."""
    moments = {
        (term, it.server): Moment(
            it.t, it.line, it.server, f"server {it.server} becomes leader of term {term}"
        )
        for term, it in samples.items()
    }
    # If states show every leader, a sender that they do not show has had another role.
    does = "sends entries in" if samples and not is_polled else "becomes leader of"
    for request in first_requests:
        server = int(request.sender)
        text = f"server {server} {does} term {request.term}"
        sampled = moments.get((request.term, server))
        if sampled is None or (is_polled and request.line <= sampled.line):
            moments[request.term, server] = Moment(request.time or 0, request.line, server, text)
    return [*moments.values()]
