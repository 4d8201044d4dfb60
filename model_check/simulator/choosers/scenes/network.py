"""The way to the scene in which connections swallow all data."""

from model_check.simulator.choosers.actions import Do
from model_check.simulator.choosers.scenes.logs import each_leads
from model_check.simulator.choosers.scenes.play import Moves, ScenePlay
from model_check.simulator.kit_events import DEAD_CONNECTIONS


def dead_connections(play: ScenePlay, *, has_silent_peer: bool = False) -> Moves:
    """All connections die, both idle ones and those with calls. A silent peer then accepts new
    connections, and never answers."""
    yield from each_leads(play)
    if has_silent_peer:
        play.down = frozenset(play.order[-1:])
    for node in () if has_silent_peer else play.order:
        yield from play.act(Do.HEARTBEAT if play.leads(node) else Do.TIME_OUT, node)
    for node in play.order:
        yield from play.cause(play.run.servers.custom_events[DEAD_CONNECTIONS].event(), node)
