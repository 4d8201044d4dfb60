"""Running the rungs of a ladder in turn, within one budget."""

from __future__ import annotations

import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from threading import Thread
from typing import Generic, Literal, TypeVar

from model_check.kernel.deadline import INTERRUPT, Deadline, OutOfTime, enforced
from model_check.kernel.explore import COMPILING
from model_check.kernel.monitor import TOTALITY
from model_check.oracle.play.campaign import Campaign
from model_check.raft.check import CheckResult
from model_check.raft.mutants import MUTANTS
from model_check.studies.ladder.detection import Detection, detection
from model_check.studies.ladder.rungs import Rung, SubjectKind
from spec.monitor.profiles import PAPER, PROFILES, Profile

F = TypeVar("F")
"""A finding, with its run."""

OUT_OF_TIME = "its share of the budget was used up"
LEAST_SHARE = 10.0
"""A rung gets a third of the time that is left, so that a large one leaves time for the others; but
at least so many seconds."""
FALLBACKS = (PROFILES["harmless"], PROFILES["raft-rs"], PROFILES["even-quorum"])
"""Profiles that a ladder takes up by itself, where one tolerates a run that breaks a rule. Each was
explored alone, so they are never combined. None is taken from the start: a server that follows the
paper need not keep their promises."""


@dataclass(frozen=True)
class RungFault(Generic[F]):
    """A violated property, a broken rule, or a failed step."""

    names: tuple[str, ...]
    """That which the last action violates; then the rule broken first, if it is another."""
    actions: int
    finding: F


@dataclass(frozen=True, kw_only=True)
class RungResult(Generic[F]):
    """The result of one rung."""

    rung: Rung
    faults: tuple[RungFault[F], ...] = ()
    incomplete: str | None = None
    """Why the rung does not count as completed."""
    doubt: str | None = None
    """A potential violation that there was no time to confirm or refute."""
    size: int = 0
    """The states explored, or the steps played."""
    reached: Mapping[str, int] = field(default_factory=dict)
    unjudged: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    seconds: float = 0.0
    source: CheckResult | Campaign | None = None
    """The exploration of a core, or the campaign, that these figures are from."""


class Subject(ABC, Generic[F]):
    """A core or an implementation, on which rungs can be run."""

    kind: SubjectKind
    profile: Profile = PAPER
    features: frozenset[str] = frozenset()
    fallbacks: Sequence[Profile] = FALLBACKS
    tolerated: RungFault[F] | None = None
    """The fault because of which `profile` is one of the fallbacks."""

    @abstractmethod
    def search(self, rung: Rung, ignored: frozenset[str], deadline: Deadline) -> RungResult[F]:
        """Run ``rung`` up to a fault, without the ``ignored`` properties and rules."""

    @abstractmethod
    def obeys(self, finding: F, profile: Profile) -> bool:
        """Whether the run of ``finding`` is known to obey the rules as ``profile`` weakens them."""

    def shortest(self, fault: RungFault[F], deadline: Deadline) -> RungFault[F]:
        """``fault`` with the shortest run that a small search finds."""
        return fault

    def run(self, rung: Rung, ignored: frozenset[str], deadline: Deadline) -> RungResult[F]:
        """`search`, without the faults that a fallback tolerates. If there are no others, that
        fallback is in force from now on, and the search is repeated."""
        result = self.search(rung, ignored, deadline)
        usable = (each for each in self.fallbacks if each.covers(self.features))
        for profile in usable if self.profile is PAPER else ():
            others = tuple(
                each
                for each in result.faults
                if not (
                    profile.weakened.issuperset(each.names) and self.obeys(each.finding, profile)
                )
            )
            if result.faults and not others:
                self.profile, self.tolerated = profile, result.faults[0]
                return self.search(rung, ignored, deadline)
            if len(others) < len(result.faults):
                return replace(result, faults=others)
        return result

    def invisible(self) -> frozenset[str]:
        """The known bugs that the rungs may not show in this subject: a departure may excuse the
        step by which they were found."""
        weakened = self.profile.weakened
        return frozenset(each.id for each in MUTANTS.values() if each.breaks in weakened)


@dataclass(frozen=True, kw_only=True)
class Climb(Generic[F]):
    """The result of a ladder, so far."""

    subject: Subject[F]
    planned: Sequence[Rung]
    results: tuple[RungResult[F], ...] = ()
    stopped_by: str | None = None

    @property
    def faults(self) -> tuple[RungFault[F], ...]:
        """All faults, in the order in which they were found."""
        return tuple(fault for each in self.results for fault in each.faults)

    @property
    def completed(self) -> tuple[RungResult[F], ...]:
        """The rungs that were run to their end."""
        return tuple(each for each in self.results if each.incomplete is None)

    @property
    def reached(self) -> frozenset[str]:
        """The milestones of the completed rungs."""
        return frozenset(name for each in self.completed for name in each.reached)

    @property
    def unjudged(self) -> dict[str, tuple[str, ...]]:
        """The properties and rules that some rung could not check, with what it did not observe."""
        return {name: why for each in self.results for name, why in each.unjudged.items()}

    @property
    def detection(self) -> Detection:
        """The known bugs that the completed rungs find."""
        rungs = {each.rung.name: each.unjudged.keys() for each in self.completed}
        return detection(self.subject.kind, rungs, self.subject.invisible(), self.subject.features)

    @property
    def doubt(self) -> str | None:
        """Why finding no fault means nothing; None if it means something."""
        if self.stopped_by == INTERRUPT:
            return f"stopped by {INTERRUPT}"
        for each in self.results:
            if each.doubt is not None:
                return f"rung {each.rung.name}: {each.doubt}"
        if {"election", "commit"} <= self.reached and self.detection.found:
            return None
        reasons = (
            f"{each.rung.name}: {each.incomplete}" for each in self.results if each.incomplete
        )
        reason = next(reasons, self.stopped_by and f"stopped by {self.stopped_by}")
        return "too little was completed to find a bug" + (f" ({reason})" if reason else "")

    @property
    def outcome(self) -> Literal["passed", "failed", "inconclusive"]:
        """The verdict, whatever the subject."""
        if self.faults:
            return "failed"
        return "passed" if self.doubt is None else "inconclusive"


def climb(
    subject: Subject[F],
    rungs: Sequence[Rung],
    deadline: Deadline,
    *,
    stop_at_first: bool = False,
    on_rung: Callable[[Climb[F]], None] = lambda _: None,
) -> Climb[F]:
    """Run ``rungs`` until the deadline or an interrupt; ``on_rung`` is called after each."""
    so_far = Climb(subject=subject, planned=rungs)
    try:
        with _compiling(deadline) as wait_for_explorer:
            while len(so_far.results) < len(rungs):
                rung, profile = so_far.planned[len(so_far.results)], subject.profile
                deadline.check()
                if rung.plan is None and rung.stage != "plain":
                    wait_for_explorer()
                known = frozenset(name for each in so_far.faults for name in each.names)
                result = _run_rung(subject, rung, known, deadline, stop_at_first=stop_at_first)
                if subject.profile is not profile and not so_far.faults:
                    # The earlier rungs have not checked the promises of the new profile.
                    others = (each for each in rungs if each is not rung)
                    so_far = Climb(subject=subject, planned=(rung, *others))
                so_far = replace(so_far, results=(*so_far.results, result))
                on_rung(so_far)
                if stop_at_first and result.faults:
                    break
    except KeyboardInterrupt as interrupt:
        deadline.interrupted(interrupt)
    return replace(so_far, stopped_by=deadline.ended)


def _run_rung(
    subject: Subject[F], rung: Rung, known: frozenset[str], whole: Deadline, *, stop_at_first: bool
) -> RungResult[F]:
    """Search again after each fault, without what it violates, so that it hides no other."""
    started, left = time.monotonic(), whole.left
    share = Deadline(None if left is None else min(left, max(left / 3, LEAST_SHARE)))
    last: RungResult[F] = RungResult(rung=rung)
    faults: list[RungFault[F]] = []
    try:
        with enforced(share):
            while True:
                last = subject.run(rung, known, share)
                new = [each for each in last.faults if not known.issuperset(each.names)]
                faults += new
                known = known.union(*(each.names for each in new))
                if stop_at_first or not new:
                    break
                share.check()
            faults = [subject.shortest(each, share) for each in faults]
    except KeyboardInterrupt as interrupt:
        share.interrupted(interrupt)
    incomplete = last.incomplete
    if share.ended == INTERRUPT:
        incomplete = f"stopped by {whole.interrupted(KeyboardInterrupt())}"
    elif share.ended is not None:
        incomplete = OUT_OF_TIME
    elif last.faults:
        is_failure = last.faults[0].names[0] == TOTALITY
        incomplete = "a server failed on a step" if is_failure else "stopped at the first finding"
    return replace(
        last, faults=tuple(faults), incomplete=incomplete, seconds=time.monotonic() - started
    )


@contextmanager
def _compiling(deadline: Deadline) -> Iterator[Callable[[], None]]:
    """Have the explorer compiled while the first rungs run; gives a function that waits for it."""
    # Imported here, since it takes a second that other commands need not spend.
    from model_check.kernel.engine.prepared import is_prepared, prepare

    needed = Deadline()

    def compile_while_needed() -> None:
        with suppress(OutOfTime):
            prepare(needed)

    def wait() -> None:
        if thread.is_alive() and not is_prepared():
            with deadline.phase(COMPILING):
                thread.join(deadline.left)
                deadline.check()

    thread = Thread(target=compile_while_needed)
    thread.start()
    try:
        yield wait
    finally:
        needed.interrupted(KeyboardInterrupt())
        thread.join()
