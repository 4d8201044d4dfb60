"""Beam search: on each level of a breadth-first search, only some states are expanded.

It reaches any depth, at the price of skipping most states. The choice of states matters. Whether a
state is a violation depends only on what properties see of it: the views of its nodes and the
memory. So states are grouped by that, and a few of each group are chosen at random. That way,
common behaviour does not crowd out rare behaviour.

(Beam search goes back to B. T. Lowerre, "The HARPY Speech Recognition System", 1976. To prefer what
is new over what seems close to the goal is the idea of J. Lehman and K. O. Stanley, "Abandoning
Objectives", 2011.)
"""

import numpy as np

from model_check.kernel.engine.compiled import Int32s, Int64s


def chosen(views: Int32s, width: int, random: np.random.Generator) -> Int64s:
    """The numbers of the rows to expand, in ascending order: ``width`` random ones of each group of
    equal rows in ``views``, or all of a smaller group."""
    order = np.lexsort((random.random(len(views)), *views.T))
    begins = np.r_[True, (views[order][1:] != views[order][:-1]).any(axis=1)]
    starts = np.maximum.accumulate(np.where(begins, np.arange(len(order)), 0))
    return np.sort(order[np.arange(len(order)) - starts < width])
