"""Chooses the known safe departures from Raft's rules that a check of an implementation must allow.

Such a departure is a *deviation*, and a *profile* is a set of them. A *fallback* is a built-in
deviation that a check enables automatically. It *clears* a run if that run then obeys the rule.

A check begins with the rules of the paper, or with the user's profile. If a run breaks a rule in a
way that a built-in deviation tolerates, the check adds that deviation and begins again. None is
enabled from the start: it would hide bugs of other implementations, and a server that follows the
paper need not meet its side conditions, which the code calls *promises*. Deviations that concern
safety may be combined only if they were *explored* together: a search found no violation with them.
"""

from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from spec.monitor.deviations import Deviation
from spec.monitor.profiles import DEFAULT_DEVIATIONS, DEVIATIONS, PROFILES, Profile, extended
from spec.rules import RULES_BY_ID
from spec.rules.restart import restart_vote
from spec.rules.vote import vote_once

type Fallbacks = Sequence[Deviation]
type _Added = frozenset[Deviation]
"""Deviations and borrowed promises, to add to a profile."""

FALLBACKS: Fallbacks = tuple(
    each
    for each in DEVIATIONS.values()
    if not each.answers_from_applied and "reported_commit" not in each.keeps.evidence
)
"""A read at the applied index, or a commit by an outdated request, looks the same where it is a
bug. So the user must ask for those."""
_CONDITIONAL: Fallbacks = tuple(each for each in DEVIATIONS.values() if each.answers_from_applied)
"""Safe only on a condition that no check can confirm."""


def fallbacks_for(given: Profile | None) -> Fallbacks:
    """Those that may be added to the user's profile. One with deviations settles the rules of
    safety, one without all but the default deviations, and a strict one everything."""
    if given is None:
        return FALLBACKS
    if given.is_strict:
        return ()
    unexplored = tuple(each for each in FALLBACKS if not each.concerns_safety)
    return unexplored if given.deviations else DEFAULT_DEVIATIONS


def with_conditional(fallbacks: Fallbacks) -> Fallbacks:
    """``fallbacks``, for a check that is inconclusive if it has an `open_question`. Such a check
    need not report a design that may be safe."""
    return (*fallbacks, *_CONDITIONAL) if fallbacks == FALLBACKS else fallbacks


def open_question(start: Profile, reached: Profile) -> str:
    """The reason for ``inconclusive`` if ``reached`` adds a deviation to ``start`` that is only
    safe on a condition; otherwise empty."""
    if {*reached.deviations}.difference(start.deviations).isdisjoint(_CONDITIONAL):
        return ""
    return (
        "a leader answers reads at its applied index, below its commit index: make reads wait "
        "for the commit index, or, if a write is only ever answered by the server that appended "
        "it, after applying it, give --profile applied-reads"
    )


class ViolatingRun(NamedTuple):
    """A run that violates a rule or a property."""

    name: str
    is_cleared_by: Callable[[Profile], bool]
    """Whether a profile fits the servers, and the run obeys the `rules_behind` the name with it."""
    causes: frozenset[str] = frozenset()
    """The ids of other rules, from which a deviation may only seem to violate this."""


def rules_behind(name: str, profile: Profile) -> frozenset[str]:
    """The ids of the rules that a run must obey for ``profile`` to clear it of ``name``.

    It may break others: an implementation with a bug still has its harmless deviations. But it
    must keep the promises, which are judged with the rules of their deviations.
    """
    if name in RULES_BY_ID:
        return profile.promised | {name}
    if name == "VoteOncePerTerm" and name in profile.replaced_properties:
        return profile.promised | {vote_once.id, restart_vote.id}
    return profile.weakened | profile.promised | {name}


def fits(profile: Profile, features: frozenset[str], hidden: frozenset[str] = frozenset()) -> bool:
    """Whether it is for servers with these features, and reads none of their ``hidden`` fields."""
    checked = *profile.deviations, *profile.borrowed
    return profile.covers(features) and not any(it.observes & hidden for it in checked)


def clearing(start: Profile, fallbacks: Fallbacks, runs: Sequence[ViolatingRun]) -> Profile | None:
    """``start`` with those of ``fallbacks`` that clear all ``runs``, and that were explored
    together; None if there are none.

    Each run first gets a single deviation. One step may need several, so whole profiles are
    tried next, and lose the deviations that no run needs.
    """

    def clears(added: _Added, run: ViolatingRun) -> bool:
        name, is_cleared_by, causes = run
        if (profile := extended(start, added)) is None:
            return False
        # A rule may also be broken by a promise, which another choice does not make.
        may_clear = name in RULES_BY_ID or profile.weakened & {name, *causes}
        return bool(may_clear) and is_cleared_by(profile)

    # A depth-first search: yield the supersets of ``added`` that clear each run ``left``.
    def extensions(added: _Added, left: Sequence[ViolatingRun], *, whole: bool) -> Iterator[_Added]:
        if not left:
            yield added
            return
        names = left[0].name, *sorted(left[0].causes)
        # A stale read that no broken rule explains may be any server's, and stays a violation.
        usable = [it for it in fallbacks if it not in _CONDITIONAL or it.rule.id == left[0].name]
        more = (it for each in names for it in _with_one_more(added, each, usable, whole=whole))
        for wider in dict.fromkeys((added, *more)):
            if clears(wider, left[0]):
                yield from extensions(wider, left[1:], whole=whole)
                if wider is added:
                    return

    for added in extensions(frozenset(), runs, whole=False):
        return extended(start, added)
    for added in extensions(frozenset(), runs, whole=True):
        needed = _needed(added, lambda fewer: all(clears(fewer, each) for each in runs))
        return extended(start, needed)
    return None


def _with_one_more(added: _Added, name: str, fallbacks: Fallbacks, *, whole: bool) -> list[_Added]:
    """``added`` with a deviation that weakens ``name``, first without promises.

    A deviation may have been explored only beside the promises of others. Then those promises come
    with it, or with ``whole`` its entire profile; the smallest profile first.
    """
    found = []
    for each in fallbacks:
        if name in Profile("", (each,)).weakened:
            found.append(added | {each})
            wanted = {it for it in found[-1] if it.concerns_safety}
            for profile in sorted(PROFILES.values(), key=lambda it: len(it.safety_deviations)):
                if each in profile.safety_deviations and not profile.includes(wanted):
                    promises = (it.only_promises for it in profile.promising if it.concerns_safety)
                    choice = added.union([each], profile.deviations if whole else promises)
                    found += [choice] if profile.includes(choice) else []
    others = (each for each in dict.fromkeys(found) if each != added)
    return sorted(others, key=lambda each: any(it.promises.parts for it in each - added))


def _needed(added: _Added, suffices: Callable[[_Added], bool]) -> _Added:
    """``added`` without the deviations that are not needed; their promises may stay."""
    for each in sorted(added, key=lambda it: it.id):
        without = added - {each}
        choices = [without, without | {each.only_promises}] if each.promises.parts else [without]
        added = next(filter(suffices, choices), added)
    return added


class FallbackChoice:
    """The profile of a check that goes on until no finding can be cleared."""

    def __init__(self, start: Profile, fallbacks: Fallbacks) -> None:
        self.profile = start
        """The one in force."""
        self._start = start
        self._fallbacks = fallbacks
        self._cleared: tuple[ViolatingRun, ...] = ()

    @property
    def open_question(self) -> str:
        """The `open_question` of the profile in force."""
        return open_question(self._start, self.profile)

    def clears(self, run: ViolatingRun) -> bool:
        """Put a profile in force that also clears ``run``, if there is one."""
        found = clearing(self._start, self._fallbacks, [*self._cleared, run])
        if found is not None:
            self.profile = found
            self._cleared += (run,)
        return found is not None
