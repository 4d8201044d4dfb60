"""The cluster under a simulated clock, network and disk: the seed determines the whole run.

The servers and their drivers are the same as in a live cluster. All random numbers come from one
generator, and nothing else varies. So the same seed gives the same run, to the byte.

Who calls whom: `run` creates the parts, and an `event_queue` calls them in the order of simulated
time. A `host` plays the role of `io.node`: it passes inputs to its server, and carries out batches
with a `disk` that takes time. Frames travel through the `network`. `faults` crashes and suspends
hosts, cuts links, and cuts the power of their snapshot `files`. `clients` send commands and record
the replies, and an `operator` changes the members. `outcome` is what
remains of the run, to be checked.

>>> from raft_ref.cluster.simulation import simulate
>>> once, again = simulate(7), simulate(7)
>>> once.traces == again.traces and once.history == again.history
True
"""

from raft_ref.cluster.simulation.network import NetworkConditions
from raft_ref.cluster.simulation.outcome import SimulationOutcome
from raft_ref.cluster.simulation.run import SETTLE_TIME, SimulationScale, simulate

__all__ = [
    "SETTLE_TIME",
    "NetworkConditions",
    "SimulationOutcome",
    "SimulationScale",
    "simulate",
]
