"""Decides for each violation in a search whether the *base*, the build before a change, shows it.

A violation that the base shows too is *old*. Its *signature* consists of its *kind* (the rule, and
the part of it that is broken) and the *conditions* of its run, such as a restart. Two bugs can have
one signature, so each single *occurrence* is tried on the base, by the cheapest means:

1. A broken rule or a crash (`TOTALITY`) depends on one server. So only that server of the base gets
   the same events and messages, which works however the builds differ in timing.
2. The whole run is replayed. The replay is *literal* if the base can take exactly the same moves.
3. A few runs *near* it are tried: the same requests and faults, with deliveries, writes or
   heartbeats added, or messages lost. Then the run is shortened, and many runs near the result are
   tried. If the builds end a batch differently, so are other values of the base's limits.

Step 1 can mislead, since the base might never send those messages. A correct server may fail on a
message that only a new bug sends, so step 1 needs a violation that is expected of the base
(`_is_expected`). In three cases, step 2 comes first, and step 1 counts only if the replay is not
literal: for a crash, for a kind that has been new before, and for conditions that no old occurrence
has had.

An occurrence that passes all three steps without showing on the base is new. Step 3 takes seconds,
so its shortening is sampled. If the base cannot follow a run move by move, and step 3 has already
found an occurrence with the same conditions to be old, only the 1st, 2nd, 4th, 8th... repetition is
shortened. The others are *presumed* old, and the verdict says so. Without a literal replay, a
violated property is also presumed old if old breaches of rules explain it. So is a violation after
a crash that the change has fixed, or a batch that it has resized, if the base shows it in a shorter
run.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, NamedTuple, Protocol, cast

from model_check.drive.against.batches import BatchComparison
from model_check.drive.against.nearby import NearbySearch
from model_check.drive.against.replay import (
    Occurrence,
    TolerantReplay,
    listing_run,
    possible_event,
    violations_by,
)
from model_check.drive.healing.phase import with_phase_of
from model_check.drive.run import Run, RunMove
from model_check.drive.servers import Servers
from model_check.drive.shorten import shortened_within
from model_check.findings.base import OldEvidence, OldViolations, kind_of
from model_check.findings.conditions import AFTER, essential
from model_check.findings.promises import is_promise
from model_check.findings.signature import Baseline, Signature, covering
from model_check.findings.stall import Stall
from model_check.kernel.deadline import Deadline
from model_check.kernel.monitor import TOTALITY
from model_check.kernel.node import ExternalFailure
from raft_ref import NodeId
from spec.observation.changed import shallow_copy

FIRST_STEPS, NEARBY_STEPS = 600, 12_000
"""The step budgets of the search near a run, before and after the run is shortened. A run that the
base takes literally has few variations, and gets all steps at once."""


class Build(Protocol):
    """A build of an implementation, in a process that no search uses."""

    def like(self, servers: Servers[Any]) -> Servers[Any] | None:
        """Return servers of this build with the number, settings and initial term and index of
        ``servers``; None if the build refuses these."""

    def is_open(self, servers: Servers[Any]) -> bool:
        """Return whether servers that `like` has returned can still be used."""

    def close(self) -> None:
        """End the build's process. The next call of `like` starts another."""


class _Inputs(NamedTuple):
    """The base's servers after each was given the events and messages that its counterpart got in
    the first moves of a run of the changed build."""

    run: Run[Any]
    taken: dict[NodeId, int]
    """For each server, the number of the run's moves from which it has got its inputs."""
    found: Sequence[Signature]
    """The violations by the last input."""


class BaseComparison:
    """Compares the ``changed`` build with its ``base``, whose releases have ``known`` bugs."""

    def __init__(self, base: Build, changed: Build, known: Baseline = ()) -> None:
        self._base, self._changed, self._known = base, changed, known
        self.begin(Deadline())

    def __reduce__(self) -> tuple[object, ...]:
        return BaseComparison, (self._base, self._changed, self._known)

    def begin(self, deadline: Deadline, *, presumes: bool = True) -> None:
        """Forget earlier searches, so that a result does not depend on which worker had them.
        Without ``presumes``, a violation is old only if the base has really shown it."""
        self.deadline, self._presumes = deadline, presumes
        self.old: OldViolations = Counter()
        self.first_old: dict[Signature, Occurrence] = {}
        """The first old occurrence of each kind."""
        self.new_runs: dict[str, tuple[Run[Any], bool]] = {}
        """The shortened runs to new violations, each with whether it is minimal, by the violation's
        name."""
        self._new_kinds: set[Signature] = set()
        self._found_nearby = Counter[Signature]()
        """The conditions of the occurrences that were old once shortened, each with the number of
        later occurrences that had them."""
        self._replayed: set[Signature] = set()
        """The conditions of the old occurrences whose whole runs the base was given."""
        self._takes_inputs = True
        """Whether step 1 is possible: the base has not failed to read the other build's
        messages."""
        self._is_suspended = False
        """Whether every violation counts as new, so that a run is shortened as without a base."""
        self._varies_all = False
        """Whether step 3 begins even for the violations that shortening meets."""
        self._sought: Signature | None = None
        """If set, shortening passes over the violations that it does not cover."""
        self._live: Run[Any] | None = None
        """The `_Inputs.run` whose states the base's process still holds, so that it can go on
        without a replay."""

    def close(self) -> None:
        """End the processes, until they are needed again."""
        self._base.close()
        self._changed.close()

    def is_known_bug(self, signature: Signature) -> bool:
        """Return whether a known bug of the base's releases has this signature."""
        return bool(covering(self._known, signature))

    def of_new_run(self) -> RunComparison:
        """Return an object that compares the violations of a new run with the base."""
        return RunComparison(self)

    def is_old(self, occurrence: Occurrence, run: RunComparison, *, follows_old: bool) -> bool:
        """Return whether the base shows ``occurrence``. ``follows_old`` says that it violates a
        property, and that old violations of rules earlier in its run explain that."""
        if self._is_suspended:
            return False
        if self._sought and not self._sought.covers(occurrence.signature):
            return True
        evidence = self._evidence(occurrence, run, follows_old=follows_old)
        if evidence and run.is_thorough:
            self.old[kind_of(occurrence.signature), evidence] += 1
            self.first_old.setdefault(kind_of(occurrence.signature), occurrence)
        return evidence is not None

    def repeats(self, occurrence: Occurrence) -> bool:
        """Return whether a suspected stall, a lack of progress, needs no further waiting: its kind
        is known to be new, or is old and the base seems to stall in this run, too."""
        kind = kind_of(occurrence.signature)
        if kind in self._new_kinds:
            return True
        if kind not in self.first_old or (replay := self._replay(occurrence)) is None:
            return False
        replay.is_impatient = True
        if evidence := self._evidence_by(replay):
            self.old[kind, evidence] += 1
        return evidence is not None

    def _evidence(
        self, occurrence: Occurrence, run: RunComparison, *, follows_old: bool
    ) -> OldEvidence | None:
        """Return why ``occurrence`` is old; None if it is new.

        For example, the first double vote after a restart is replayed as a whole run. If it is old,
        later ones after a restart try step 1 first. One without a restart is again replayed first.
        """
        signature = occurrence.signature
        trusts_inputs = (
            signature.violates != TOTALITY
            and kind_of(signature) not in self._new_kinds
            and bool(covering(self._replayed, signature))
        )
        if trusts_inputs and self._server_shows(occurrence, run):
            return "same inputs"
        evidence = self._evidence_in_run(
            occurrence, run, follows_old=follows_old, tries_inputs=not trusts_inputs
        )
        if evidence:
            self._replayed.add(_conditions_of(signature))
        return evidence

    def _evidence_in_run(
        self, occurrence: Occurrence, run: RunComparison, *, follows_old: bool, tries_inputs: bool
    ) -> OldEvidence | None:
        """Return why ``occurrence`` is old, beginning with a replay of its whole run; None if it is
        new. With ``tries_inputs``, its server alone is tried if the base cannot follow the run."""
        if (replay := self._replay(occurrence)) is None:
            return None
        if evidence := self._evidence_by(replay):
            return evidence
        if tries_inputs and not replay.is_literal:
            if self._server_shows(occurrence, run):
                return "same inputs"
            self._live = None
            # The base has failed on the inputs and was closed. Start again; step 1 is now off.
            if not self._base.is_open(replay.run.servers):
                return self._evidence(occurrence, run, follows_old=follows_old)
        if self._presumes and follows_old and not replay.is_literal:
            return "presumed"
        # This leaves the changed build at the end of the same moves, so the run can go on.
        if self._varies_all and self._is_found_near(replay, FIRST_STEPS):
            return "similar run"
        kind = kind_of(occurrence.signature)
        # Step 3 is not worth its time for a violation that is already reported, or is ignored.
        is_reported = (
            kind in self._new_kinds or occurrence.checked in occurrence.servers.setup.ignored
        )
        if is_reported or not run.is_thorough:
            return None
        evidence = self._evidence_nearby(replay)
        if evidence is None:
            self._new_kinds.add(kind)
        return evidence

    def _evidence_by(self, replay: TolerantReplay) -> OldEvidence | None:
        """Run ``replay``, and return why its violation is old; None if the base does not show it.
        If the base stalls with another symptom, the stall is at most presumed old."""
        if not replay.shows_violation():
            return None
        if (stall := replay.occurrence.stall) and stall.label != replay.run.label:
            return "presumed" if self._presumes else None
        return "same run"

    def servers_like(self, servers: Servers[Any]) -> Servers[Any] | None:
        """Return servers of the base for a new run; see `Build.like`."""
        self._live = None
        return self._base.like(servers)

    def _replay(self, occurrence: Occurrence) -> TolerantReplay | None:
        base = self.servers_like(occurrence.servers)
        return None if base is None else TolerantReplay(occurrence, base, self.deadline.check)

    # --- one server ------------------------------------------------------------------------------

    def _is_expected(self, occurrence: Occurrence) -> bool:
        """Whether a server of the base can have this violation without a new bug's message: it was
        seen there, is a known bug, or breaks a rule after another was broken."""
        signature = occurrence.signature
        is_later = any(condition.startswith(AFTER) for condition in signature.needs)
        return occurrence.is_of_one_server and (
            kind_of(signature) in self.first_old
            or self.is_known_bug(signature)
            or (is_later and signature.violates != TOTALITY)
        )

    def _server_shows(self, occurrence: Occurrence, run: RunComparison) -> bool:
        """Whether the base's server has an expected violation when it gets the same inputs."""
        if not self._is_expected(occurrence):
            return False
        try:
            run.inputs = self._fed(occurrence, run.inputs) if self._takes_inputs else None
        except ExternalFailure:  # another version may not read these messages
            self._takes_inputs, run.inputs = False, None
            self._base.close()
        return run.inputs is not None and any(map(occurrence.is_like, run.inputs.found))

    def _fed(self, occurrence: Occurrence, inputs: _Inputs | None) -> _Inputs | None:
        """Bring the violating server in ``inputs`` up to date with its events and messages, and
        return the result; None if the base refuses the run's setup."""
        moves, node = occurrence.moves, occurrence.moves[-1].node
        live, self._live = self._live, None
        if inputs and inputs.run.failure is None and self._base.is_open(inputs.run.servers):
            run = inputs.run.copy() if inputs.run is live else inputs.run.resume()
        elif base := self._base.like(occurrence.servers):
            inputs = _Inputs(run := listing_run(base), {}, ())
        else:
            return None
        found = inputs.found
        own = [move for move in moves[inputs.taken.get(node, 0) :] if move.node == node]
        run.prefetch(move.action for move in (own[:-1] if occurrence.checked == TOTALITY else own))
        for move in own:
            possible = move if move.sent_message else possible_event(run, move)
            found = violations_by(run, [possible] if possible else [])
            run.links.discard(run.sent)
        self._live = run
        return _Inputs(run, inputs.taken | {node: len(moves)}, found)

    # --- near the run ----------------------------------------------------------------------------

    def _evidence_nearby(self, replay: TolerantReplay) -> OldEvidence | None:
        """Return why a violation is old although its ``replay`` has not shown it, after varying and
        shortening the run; None if it is new."""
        occurrence = replay.occurrence
        if self._is_found_near(replay, NEARBY_STEPS if replay.is_literal else FIRST_STEPS):
            return "similar run"
        earlier = self._found_nearby
        alike = [old for old in earlier if old.covers(occurrence.signature)]
        if alike and self._presumes and not replay.is_literal:
            earlier[alike[0]] += 1
            # Shorten only if the count of repetitions is a power of two.
            if earlier[alike[0]].bit_count() > 1:
                return "presumed"
        if (run := self._repeated(occurrence)) is None:
            # The changed build does not repeat its own run. That is reported as a fault of the
            # adapter when the finding is confirmed.
            return None
        # The run may have ended at an earlier violation, which only a variation shows on the base.
        is_whole = len(run.moves) >= len(occurrence.moves)
        # Shortening accepts a shorter run only if a replay on the base still misses the violation.
        past_earlier = None if is_whole else self._shortened_whole(occurrence)
        is_whole |= past_earlier is not None
        run, is_minimal = past_earlier or shortened_within(run, self.deadline)
        short = _last_new_in(run)
        evidence = self._evidence_when_short(short) if short else None
        if short and evidence and (is_whole or self._presumes):
            # Adding 0 enters these conditions in the counter, and keeps a count that they have.
            earlier[replace(_conditions_of(short.signature), step=_event_of(occurrence))] += 0
            return evidence if is_whole else "presumed"
        self.new_runs.setdefault(run.label, (run, is_minimal))
        return None

    def _shortened_whole(self, occurrence: Occurrence) -> tuple[Run[Any], bool] | None:
        """Shorten the run to ``occurrence`` past the earlier violations that only variations show
        on the base; None if it still ends at one.

        Those with another key or on another kind of event are simply passed over. To tell the
        others from the occurrence, each attempt needs a search on the base.
        """
        self._sought = replace(kind_of(occurrence.signature), step=_event_of(occurrence))
        try:
            for self._varies_all in False, True:
                run = self._repeated(occurrence)
                if run is not None and len(run.moves) >= len(occurrence.moves):
                    return shortened_within(run, self.deadline, is_hasty=self._varies_all)
            return None
        finally:
            self._sought, self._varies_all = None, False

    def _evidence_when_short(self, short: Occurrence) -> OldEvidence | None:
        """Return why the violation of a shortened run is old; None if it is new."""
        if (replay := self._replay(short)) is None:
            return None
        if (evidence := self._evidence_by(replay)) or self._is_found_near(replay, NEARBY_STEPS):
            return "presumed" if evidence == "presumed" else "similar run"
        may_be_masked = replay.run.failure is not None
        if changed := self._changed.like(short.servers):
            batches = BatchComparison(short, replay.run.servers, changed, self.deadline.check)
            if batches.is_shown_with_other_limit():
                return "similar run"
            may_be_masked |= batches.differs
        return "presumed" if self._presumes and may_be_masked and self._is_masked(short) else None

    def _is_masked(self, short: Occurrence) -> bool:
        """Return whether the base has the violation in a shorter run.

        Shortening has kept the moves that crash the base or overfill a batch, even if the violation
        does not need them, since it is old without them. So it is repeated without the base.
        """
        self._is_suspended = True
        try:
            run = self._repeated(short)
            if run is None or len(run.moves) < len(short.moves):
                return False  # it ends at an earlier, old violation, which says nothing of this one
            shorter = _last_new_in(shortened_within(run, self.deadline)[0])
        finally:
            self._is_suspended = False
        replay = self._replay(shorter) if shorter and short.is_like(shorter.signature) else None
        return replay is not None and replay.shows_violation()

    def _is_found_near(self, replay: TolerantReplay, steps: int) -> bool:
        if (changed := self._changed.like(replay.occurrence.servers)) is None:
            return False
        search = NearbySearch(replay.occurrence, changed, self.deadline.check)
        return search.finds(replay.run.servers, steps, is_literal=replay.is_literal)

    def _repeated(self, occurrence: Occurrence) -> Run[Any] | None:
        """Return the run on a second process of the changed build, if it has the violation."""
        if (servers := self._changed.like(occurrence.servers)) is None:
            return None
        stall, name = occurrence.stall, occurrence.checked
        run = Run.of(servers, [move.action for move in occurrence.moves], name)
        run = with_phase_of(stall, run, self.deadline.check)
        return None if run.violated is None or run.is_known() else run


def _last_new_in(run: Run[Any]) -> Occurrence | None:
    return cast(RunComparison, run.checker.known.base).last_new


def _conditions_of(signature: Signature) -> Signature:
    """Return the rule and the key of ``signature``, with the conditions that tell causes apart."""
    return replace(kind_of(signature), needs=essential(signature.needs))


def _event_of(occurrence: Occurrence) -> frozenset[tuple[str, str]]:
    """Return the kind of event on which one server has a violation, as a `Signature.step`."""
    events = occurrence.signature.values("event") if occurrence.is_of_one_server else ()
    return frozenset(("event", event) for event in events)


class RunComparison:
    """Tells for each violation of one run whether it is old; implements
    `model_check.findings.base.BaseOfRun`. Step 3 is taken only if the caller sets
    ``is_thorough``."""

    _servers: Servers[Any]
    _moves: Sequence[RunMove[Any]]
    _length: int

    def __init__(self, comparison: BaseComparison) -> None:
        self._comparison = comparison
        self.is_thorough = self.has_old = False
        self.inputs: _Inputs | None = None
        self.last_new: Occurrence | None = None
        self._new = frozenset[Signature]()
        self._repeated: Stall | None = None

    def follow(self, run: Run[Any], length: int | None = None) -> None:
        """Take ``run``, or its first ``length`` moves, as the run whose last step is asked about.
        Its list of moves is not copied, since it only grows."""
        self._servers, self._moves, self._length = run.servers, run.moves, length or len(run.moves)

    def copy(self) -> RunComparison:
        """Return a copy for another continuation of the run."""
        return shallow_copy(self)

    def shows(self, signature: Signature, stall: Stall | None = None) -> bool:
        """Return whether this violation by the last step, or this ``stall``, is old."""
        return signature not in self._new and self._is_old(signature, stall, follows_old=False)

    def repeats(self, signature: Signature, stall: Stall) -> bool:
        """Return whether the suspected ``stall`` needs no further waiting; see
        `BaseComparison.repeats`."""
        if stall is not self._repeated:
            occurrence = Occurrence(self._servers, self._moves[: stall.begins], signature, stall)
            self._repeated = stall if self._comparison.repeats(occurrence) else None
        return stall is self._repeated

    def shows_harm(self, signature: Signature, causes: list[Signature]) -> bool:
        """Return whether a violated property is old. ``causes`` are the run's earlier violations of
        rules that may explain it; if any of them is new, so is this violation."""
        has_new_cause = not self._new.isdisjoint(causes)
        return not has_new_cause and self._is_old(signature, None, follows_old=bool(causes))

    def _is_old(self, signature: Signature, stall: Stall | None, *, follows_old: bool) -> bool:
        moves = self._moves[: stall.begins if stall else self._length]
        occurrence = Occurrence(self._servers, moves, signature, stall)
        if self._comparison.is_old(occurrence, self, follows_old=follows_old):
            # A broken promise of the library's documentation does not corrupt Raft's state.
            self.has_old |= not is_promise(signature.violates)
            return True
        self.last_new, self._new = occurrence, self._new | {signature}
        return False
