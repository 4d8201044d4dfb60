"""A search that takes only the scripted changes of the leader, with drawn settings.

Random runs seldom deliver a reply from a leader's earlier term, but these scripts do. Long guided
searches end with them too. At ``quick``, though, an adapter that simulates or whose members can
change gets no long guided search on five voters.
"""

from collections.abc import Iterator
from itertools import cycle

from model_check.simulator.choosers.rivals import returning_leader, rival_elections
from model_check.simulator.guided.continuing import ContinuingSearch
from model_check.simulator.guided.search import NextRun
from model_check.simulator.servers import RoutedMessage


class RivalSearch[MessageT: RoutedMessage](ContinuingSearch[MessageT]):
    """Follows the scripts of `model_check.simulator.choosers.rivals` in turn. All servers must
    vote."""

    def _ordinary_runs(self, steps: int) -> Iterator[NextRun[MessageT]]:
        voters = len(self._servers.initial)
        taken = -1
        returning = [returning_leader] * 2 if voters >= 5 else []
        scripts = cycle([*returning, rival_elections])
        while taken < self.coverage.steps < steps:  # an adapter may lack the scripts' events
            taken = self.coverage.steps
            yield NextRun(self._rivals(voters, next(scripts)), 0, steps)
