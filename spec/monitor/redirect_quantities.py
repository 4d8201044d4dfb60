"""Facts about the server to which a step redirects a client, for libraries that may name an old
leader.

A library's *profile* allows its safe deviations from the rules under conditions that name these
facts; `quantities` registers them.
"""

from collections.abc import Iterator

from spec.observation.observed_step import ObservedStep


def have_led(step: ObservedStep) -> Iterator[bool]:
    """For each redirect, whether the named server is known to have led this or an earlier term."""
    evidence = step.after.evidence
    known = evidence.leaders.union(evidence.earlier_leaders or ())
    return (each.leader is None or each.leader in known for each in step.redirected)


def informed(step: ObservedStep) -> Iterator[bool]:
    """For each redirect, whether the server may know a leader of its term of which the monitor has
    no name."""
    evidence = step.after.evidence
    term = step.after.state.current_term
    is_informed = term in (evidence.informed_terms or ()) and not evidence.leaders
    return (is_informed for _ in step.redirected)
