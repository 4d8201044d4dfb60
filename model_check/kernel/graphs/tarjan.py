"""Tarjan's algorithm for strongly connected components, compiled, and without recursion."""

import numpy as np

from model_check.kernel.graphs.graph import IntVector
from model_check.kernel.numba_cache import cached_njit


@cached_njit
def roots(offsets: IntVector, targets: IntVector) -> IntVector:
    """For each state, the first state of its component that the depth-first search visits."""
    size = len(offsets) - 1
    root = np.full(size, -1, np.int64)  # a visited state without a root is on `stack`
    index = np.full(size, -1, np.int64)
    lowlink = np.full(size, -1, np.int64)
    parent = np.full(size, -1, np.int64)
    stack = np.full(size, -1, np.int64)
    next_edge = offsets.copy()
    visited = height = 0
    for start in range(size):
        state = start if index[start] < 0 else -1
        while state >= 0:
            if index[state] < 0:
                index[state] = lowlink[state] = visited
                stack[height] = state
                visited += 1
                height += 1
            # All its edges are done. If it is the root of a component, pop that; then return.
            if next_edge[state] == offsets[state + 1]:
                while lowlink[state] == index[state] and root[state] < 0:
                    height -= 1
                    root[stack[height]] = state
                state = parent[state]
                continue
            target = targets[next_edge[state]]
            if index[target] < 0:  # the edge is looked at again when the search returns
                parent[target] = state
                state = target
                continue
            if root[target] < 0:
                lowlink[state] = min(lowlink[state], lowlink[target])
            next_edge[state] += 1
    return root
