"""Reconstructs a run of the system itself, with its losses, to a step that the search has found.

The search keeps no distances. So a few control states are searched again, breadth-first, and the
run is read backwards from the layers of that search.
"""

from collections.abc import Mapping, Sequence

from model_check.kernel.actions import Action
from model_check.kernel.symbolic.control import ControlGraph, ControlState, ControlStep
from model_check.kernel.symbolic.diagrams import ALL_IDLE, NO_VECTORS, DecisionDiagrams, Vectors

type StateSets = Mapping[ControlState, Vectors]


def run_within(
    graph: ControlGraph, region: StateSets, end: ControlState, last: ControlStep
) -> list[Action[int, int]] | None:
    """A run whose last step is ``last``, from ``end``; None if the steps of ``region`` give none.

    Of such runs, it has the fewest steps of nodes, and the fewest losses for these steps.
    """
    diagrams = graph.diagrams
    steps = {
        control: [
            step
            for step in graph.steps(control, vectors)
            if step.violation is None and step.target in region
        ]
        for control, vectors in region.items()
    }
    # Layer n has the sets that grew by the n-th step, with all that was in them before.
    seen = {graph.initial: diagrams.image(graph.initial_relation, ALL_IDLE)}
    layers = [dict(seen)]
    while not _allows(diagrams, seen.get(end, NO_VECTORS), [last]):
        grown = {}
        for control, vectors in layers[-1].items():
            for step in steps[control]:
                known = seen.get(step.target, NO_VECTORS)
                more = diagrams.union(known, diagrams.image(step.relation, vectors))
                if more != known:
                    grown[step.target] = seen[step.target] = more
        if not grown:
            return None
        layers.append(grown)
    # No earlier layer allows the rest of the run. So a vector that does is new in its layer, and
    # has a predecessor in the layer before.
    run = [last]
    for layer in reversed(layers[:-1]):
        end, run = next(
            (control, [step, *run])
            for control, vectors in layer.items()
            for step in steps[control]
            if step.target == end and _allows(diagrams, vectors, [step, *run])
        )
    return _with_losses(graph, run)


def _allows(diagrams: DecisionDiagrams, vectors: Vectors, run: Sequence[ControlStep]) -> bool:
    for step in run:
        vectors = diagrams.image(step.relation, vectors)
    return vectors != NO_VECTORS


def _with_losses(graph: ControlGraph, run: Sequence[ControlStep]) -> list[Action[int, int]]:
    """The actions of ``run``, with the losses that each link needs for them."""
    relations = [graph.initial_relation, *(step.relation for step in run)]
    by_link = zip(*map(graph.diagrams.changes, relations), strict=True)
    losses = [
        link.losses_between(changes)
        for link, changes in zip(graph.diagrams.links, by_link, strict=True)
    ]
    actions: list[Action[int, int]] = []
    for position, step in enumerate(run, start=1):
        actions += [*(lose for of_link in losses for lose in of_link[position]), step.action]
    return actions
