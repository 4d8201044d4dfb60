"""Replays the stored counterexample of a planted bug (a *mutant*), to show it or to guide a search.

Finding such a run takes minutes, so its actions are stored (`stored`). They are taken again on the
mutant's code each time, so a run that no longer ends in its violation is an error.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import cast

from model_check.kernel.counterexample import replay
from model_check.raft.bounds import Bounds
from model_check.raft.check import RaftReplay, Setup
from model_check.raft.mutants.mutant import Mutant
from model_check.raft.runs.stored import fixed_name, kept_actions
from model_check.raft.system import AnyDiskAction


def run_of_mutant(mutant: Mutant) -> RaftReplay | None:
    """The kept run of ``mutant``, taken again; None if it is expected to violate nothing.

    Raises:
        LookupError: if no run is kept that leads to the violation.
    """
    if not mutant.expected:
        return None
    setup = Setup(bounds=mutant.bounds, properties=mutant.violable, mutant=mutant.id)
    run = replay(setup.system(), cast("tuple[AnyDiskAction, ...]", kept_actions(mutant.id)))
    if run.violation is None or run.violation.property not in mutant.expected:
        raise stale(mutant.id)
    return run


def stale(name: str) -> LookupError:
    """The error for a mutant or rule whose stored run no longer shows what it should."""
    return LookupError(
        f"no kept run leads to the violation that is expected of {name}: run "
        f"python -m tests.regenerate kept-runs {name}"
    )


@dataclass(frozen=True)
class FixedRun:
    """For a bug of the protocol itself: the run in which the core meets the same failures.

    A fix that makes a leader wait also makes the run longer, so the mutant's run cannot show it.
    """

    mutant: str
    caption: str
    bounds: Bounds

    def taken(self) -> RaftReplay:
        """The run, with all properties checked."""
        actions = cast("tuple[AnyDiskAction, ...]", kept_actions(fixed_name(self.mutant)))
        return replay(Setup(bounds=self.bounds).system(), actions)


_OF_2015 = FixedRun(
    "change-before-own-term-commit",
    "S2 refuses its change until it has committed an entry of term 2. That takes three of the "
    "four old members, so S4 stores the entry too, and then refuses S1 its vote.",
    Bounds(servers=4, max_term=3, max_log=3, membership="single", redirects=True),
)

FIXED_RUNS: Mapping[str, FixedRun] = {_OF_2015.mutant: _OF_2015}
"""By the id of the mutant."""
