"""The runs of ``raft-ref lab`` that follow a fixed script, in place of random faults.

That command checks a student's Raft for MIT's 6.5840, and its Go code in ``hook/scenes.go`` carries
the scripts out. The *scenes* test that any majority commits. The *control run* tests the checks
themselves: it gives servers empty persisters, and the checks must notice the damage; see
`model_check.findings.controls`.
"""

from collections.abc import Collection
from dataclasses import dataclass

from model_check.findings.controls import Control, ControlResult, results_of
from model_check.world.runner.process import RunSpec

SCENES = "a silent minority", "a minority that is down", "a crash of all servers"
"""The situations in which the servers must commit a command, as the hook names them."""
_NO_VOTE = "no recorded vote was understood as granted; name the reply's field with --fields"
_NO_ENTRY = "no follower has acknowledged an entry; "


@dataclass(frozen=True, kw_only=True)
class ScriptedSpec(RunSpec):
    """A run that follows a script, with this number of ``servers``."""

    script: str
    servers: int = 3

    @property
    def name(self) -> str:
        """The stem of the run's file names, such as ``scenes-of-3-seed-7``."""
        return f"{self.script}-of-{self.servers}-seed-{self.seed}"


def control_results(noticed: Collection[Control], *, is_test: bool) -> list[ControlResult]:
    """Return the result of each control that applies. The lab's Raft offers no reads."""
    add = "check a test that calls Start, or omit --test" if is_test else "write log replication"
    remedies = {Control.FORGOTTEN_VOTE: _NO_VOTE, Control.LOST_ENTRY: _NO_ENTRY + add}
    return results_of(remedies, noticed)
