"""Tells which branches a step of a Go program has taken, from the blocks that it has executed.

A block is a branch. So is the absence of one: a bug often skips a statement, and an ``if`` without
an ``else`` has no block for that. A step has skipped the body of an ``if`` if it has executed the
block with the condition, and not the body.
"""

import re
from collections.abc import Iterable, Set
from itertools import pairwise
from typing import NamedTuple

from model_check.building.probes.table import ProbeTable
from model_check.building.source_code import code_lines

_LEAVES = re.compile(r"(?m)^(?:return|continue|break|goto|panic\()")
"""Matches a body that the next block does not follow, so that this block shows it was skipped."""
_HEAD = re.compile(r"(?:\}else)?(if|for|switch|select)|.*func\(")
_ERROR = re.compile(r"(?m)^return(?:(?:.*[,.])?[eE]rr[A-Z]\w*$|.*(?:errors\.New|Errorf)\()")
_PASSES_ERROR_ON = re.compile(r"return(?:.*,)?(?:err|\w+\.Err\(\))")


class Branch(NamedTuple):
    """A block that is executed, or the body of an ``if`` that is skipped."""

    block: int
    is_skipped: bool = False


class Branches:
    """The branches of one build."""

    def __init__(self, table: ProbeTable) -> None:
        self._table = table
        self._bodies = dict[int, int]()
        """The body that each block guards with its last statement."""
        probes = table.probes
        order = sorted(range(len(probes)), key=lambda it: (*probes[it][:2], probes[it].column))
        for block, following in pairwise(order):
            lines = self._lines(block)
            heads = [head[1] for head in map(_HEAD.match, lines) if head]
            is_condition = heads[-1:] == ["if"] and lines[-1].endswith("{")
            # To skip the work after an error only passes that error on.
            is_condition = is_condition and not lines[-1].endswith("err==nil{")
            if is_condition and not _LEAVES.search("\n".join(self._lines(following))):
                self._bodies[block] = following

    def of_step(self, blocks: Set[int]) -> set[Branch]:
        """Return the branches of a step that executes these blocks."""
        bodies = (self._bodies[block] for block in blocks if block in self._bodies)
        skipped = {Branch(body, is_skipped=True) for body in bodies if body not in blocks}
        return {*map(Branch, blocks), *skipped}

    def of_run(self, steps: Iterable[Set[int]]) -> set[Branch]:
        """Return the branches of all ``steps``."""
        return set[Branch]().union(*map(self.of_step, steps))

    def makes_error(self, branch: Branch) -> bool:
        """Return whether a branch returns a new or a named error."""
        return not branch.is_skipped and bool(_ERROR.search("\n".join(self._lines(branch.block))))

    def passes_error_on(self, branch: Branch) -> bool:
        """Return whether a branch does nothing but return the error of a call."""
        own = [line for line in self._lines(branch.block) if not line.endswith("{")]
        return not branch.is_skipped and len(own) == 1 and bool(_PASSES_ERROR_ON.fullmatch(own[0]))

    def only_returns(self, branch: Branch) -> bool:
        """Return whether a branch leaves its function without a result."""
        return not branch.is_skipped and self._lines(branch.block) in (["return"], ["returnnil"])

    def _lines(self, block: int) -> list[str]:
        """Return the lines of a block without white space, and without those of mere brackets."""
        probe = self._table.probes[block]
        lines = code_lines(probe.file, self._table.sources.get(probe.file, ""))
        return [line for line in lines[probe.line - 1 : probe.last_line] if line.strip("(){},")]
