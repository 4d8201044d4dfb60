"""Scripts with changes of the leader that random runs seldom reach.

A random run mostly lets one candidate win undisturbed. In `rival_elections`, a candidate meets the
winner of its term (§5.2). Then a leader is cut off, appends entries, and is replaced. It learns of
that by a snapshot (§7), or campaigns with its longer but older log (§5.4.1).

Each ``Do`` action applies to the leader unless it names a server. `FIRST` is the server that wins
the first election, and `LAGGING` is its rival. Messages are delivered after each action, unless it
has ``stabilize=False``. `Do.SYNC` replicates and commits the leader's log.
"""

from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.choosers.actions import ActionScript, Do, ScriptPart
from model_check.simulator.choosers.scripted import ScriptedEnvironment
from model_check.simulator.servers import RoutedMessage
from raft_ref import Candidate, Compact


def rival_elections[MessageT: RoutedMessage](
    environment: ScriptedEnvironment[MessageT],
) -> ChosenMoves[MessageT]:
    """Yield the moves of the script, for a new cluster of at least three voters."""
    run = environment.run
    perform = environment.perform
    loser = environment.parts.lagging[0]
    old, new = ScriptPart.FIRST, ScriptPart.LAGGING
    yield from perform((Do.TIME_OUT(new, stabilize=False),))
    yield from environment.exchange(until=lambda: isinstance(run.states[loser - 1].role, Candidate))
    yield from perform((Do.ISOLATE(new), Do.ELECT(old), Do.PROPOSE(), Do.CONNECT(), Do.SYNC()))
    if Compact in run.servers.events:
        yield from perform((*_replacing(old, new), Do.COMPACT(), Do.CONNECT(), Do.SYNC()))
        old, new = new, old
    yield from perform(_replacing(old, new))
    yield from perform((Do.RESTART(old), Do.TIME_OUT(old), Do.CONNECT(), Do.TIME_OUT(old)))


def returning_leader[MessageT: RoutedMessage](
    environment: ScriptedEnvironment[MessageT],
) -> ChosenMoves[MessageT]:
    """Yield moves in which a leader gets an acknowledgement from its earlier term, for entries that
    it has lost since. It must not count that (§5.1). Losing them takes at least five voters."""
    run = environment.run
    perform = environment.perform
    parts = environment.parts
    old = ScriptPart.FIRST
    new = ScriptPart.LAGGING
    witness = ScriptPart.HELPER

    def is_replicated() -> bool:
        return run.states[parts.helpers[0] - 1].log == run.states[parts.first - 1].log

    # The isolated leader appends five entries. They reach only a minority, with the witness.
    yield from perform((Do.ELECT(old), Do.SYNC(), Do.ISOLATE(old), *[Do.PROPOSE(old)] * 5))
    yield from perform((Do.SPLIT_MINORITY(), Do.HEARTBEAT(old, stabilize=False)))
    yield from environment.exchange(until=is_replicated)
    environment.requests_time_out = False
    environment.parts = parts._replace(helpers=parts.helpers[::-1])  # the witness has the entries
    # A rival overwrites them. The old leader wins again, and then gets the witness's replies.
    yield from perform((Do.ISOLATE(witness), Do.ELECT(new), Do.PROPOSE(new), Do.SYNC()))
    yield from perform((Do.ELECT(old), Do.SPLIT_MINORITY(), Do.PROPOSE(old), Do.HEARTBEAT(old)))
    yield from perform((Do.CONNECT(), Do.RELEASE_ALL(witness), Do.HEARTBEAT(old)))


def _replacing(old: ScriptPart, new: ScriptPart) -> ActionScript:
    """Return a script in which the leader ``old`` is cut off, appends, and loses to ``new``."""
    return Do.ISOLATE(old), *[Do.PROPOSE(old)] * 3, Do.ELECT(new), Do.PROPOSE(new)
