"""Words on the work of an exploration, which visits all states of a cluster within some bounds.

A *milestone* is an event, such as a commit, that shows how far the runs got. A property is
*vacuous* if no run has reached a milestone without which it cannot fail; `warnings` names those.
"""

from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping

from model_check.explain.notes import Note, UntestedNote
from model_check.kernel.explore import Exploration
from model_check.output.rows import count
from spec.milestones import MILESTONES, RaftMilestone


def describe_figures[E: Hashable, M: Hashable](found: Exploration[E, M]) -> str:
    """Return the states, transitions, depth and speed of an exploration, in one line."""
    return (
        f"{found.states:,} states, {found.transitions:,} transitions, depth {found.depth}, "
        f"in {found.seconds:.1f} s ({found.states / max(found.seconds, 1e-9):,.0f} states/s)"
    )


def describe_engine[E: Hashable, M: Hashable](
    engine: str, found: Exploration[E, M], *work: str
) -> str:
    """Return how the states were explored: the ``engine``, its workers, each technique by which it
    merged or skipped states, the phrases on its ``work``, and its use of memory."""
    parts = [f"{engine} engine", count(found.workers, "worker")]
    if found.renamings > 1:
        parts.append(f"{found.orbits:,} states stored, up to {found.renamings} renamings each")
    if found.is_reduced:
        parts.append("reduced (so are the figures)")
    if found.control_states is not None:
        vertices = found.orbits - found.control_states
        stored = f"{found.control_states:,} control states and {vertices:,} diagram vertices stored"
        parts += [stored, "depths in changes of control state"]
    if found.beam is not None:
        parts.append(f"a beam of width {found.beam.width}, seed {found.beam.seed}")
    parts += work
    if found.state_bytes is not None and found.orbits:
        parts.append(f"{found.state_bytes / found.orbits:.0f} bytes a stored state")
    return ", ".join(parts)


def describe_length[E: Hashable, M: Hashable](found: Exploration[E, M]) -> str:
    """Return the number of actions to the violation, after "≤" if a shorter run may exist."""
    if found.violation is None:
        return ""
    return f"{'' if found.is_shortest else '≤ '}{found.depth}"


def reached_rows(
    reached: Mapping[str, int], milestones: Iterable[RaftMilestone] = MILESTONES
) -> Iterator[tuple[str, str]]:
    """Yield a row of the milestones that were reached, each with the fewest actions that led to it,
    and a row of the other milestones."""
    names = [milestone.name for milestone in milestones]
    by_depth = sorted((name for name in names if name in reached), key=reached.__getitem__)
    yield "reached", ", ".join(f"{name} ({reached[name]})" for name in by_depth)
    yield "not reached", ", ".join(name for name in names if name not in reached)


def describe_stop[E: Hashable, M: Hashable](found: Exploration[E, M]) -> str:
    """Return why an exploration ended early, and how many states it left unexpanded."""
    if not found.states:
        return f"stopped by {found.stopped_by}; nothing was explored"
    return (
        f"stopped by {found.stopped_by}, with {found.frontier:,} states still to expand; "
        "no violation in what was explored"
    )


def warnings[E: Hashable, M: Hashable](
    found: Exploration[E, M], vacuous: Mapping[str, Iterable[str]]
) -> Iterator[Note]:
    """Yield the engine's notes on an exploration, and warnings on the ``vacuous`` properties."""
    yield from map(Note, found.notes)
    if found.states:  # before the first state, a warning for each property would say nothing
        where = "these bounds" if found.stopped_by is None else "what was explored so far"
        yield from describe_vacuous(vacuous, where)


def describe_vacuous(vacuous: Mapping[str, Iterable[str]], where: str) -> Iterator[Note]:
    """Yield warnings on the properties that could not have failed, grouped by the reason.

    ``vacuous`` maps each property to the milestones that it lacked. ``where`` names what was
    searched, such as "these runs".
    """
    by_lacking: dict[str, list[str]] = {}
    for name, lacking in vacuous.items():
        by_lacking.setdefault(" or ".join(lacking), []).append(name)
    for milestones, names in by_lacking.items():
        text = f"nothing could have broken {', '.join(names)}: {where} never reached {milestones}"
        yield UntestedNote(text, "warning", names=names)


def notes_on_limits(features: Collection[str]) -> Iterator[Note]:
    """Yield the known weaknesses of servers with these features, which a pass does not rule out."""
    if "members_on_apply" in features:
        yield Note(
            "elections after a leader removes itself, which can stall if changes take effect "
            "on apply",
            label="not judged",
        )
