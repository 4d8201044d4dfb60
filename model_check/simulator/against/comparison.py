"""Decides for each violation in a search whether the base shows it.

A search holds one `BaseComparison`, and each of its runs a `RunComparison`, which passes the run's
violations to `BaseComparison.is_old`. Two bugs can break the same rule under the same conditions,
so each single *occurrence* of a violation is tried on the base, by the cheapest means:

1. For a broken rule or a crash (`TOTALITY`), one server of the base gets the same `inputs`.
2. The whole run is replayed. The replay is *literal* if the base can take exactly the same moves.
3. `similar` runs are tried: with other timing, fewer moves, or other batch sizes.

An occurrence is new if no step shows it on the base. Its *kind* is its rule, with the part of that
rule which is broken.

Step 1 can mislead: a correct server may fail on a message that only a new bug sends. So it applies
only to a violation that is expected of the base (`_is_expected`). It comes first only if this kind
has already been old under the same conditions, has never been new, and is no crash. Otherwise step
2 comes first, and step 1 follows only if the replay is not literal.

Two more cases are *presumed* old. One is a violated property that old breaches of rules explain, if
the replay is not literal. The other is a stall, if the base stalls for another reason, and so never
gets far enough to show it.
"""

from collections import Counter
from collections.abc import Sequence
from typing import Any

from model_check.findings.base import OldEvidence, OldViolations, kind_of
from model_check.findings.conditions import AFTER
from model_check.findings.promises import is_promise
from model_check.findings.signature import Baseline, Signature, covering
from model_check.findings.stall import Stall
from model_check.kernel.monitor import TOTALITY
from model_check.simulator.against.build import Build
from model_check.simulator.against.inputs import FedServers, InputReplay
from model_check.simulator.against.replay import Occurrence, TolerantReplay
from model_check.simulator.against.similar import SimilarRuns, conditions_of, evidence_by
from model_check.simulator.run import Run, RunMove
from model_check.simulator.servers import Servers
from model_check.support.deadline import Deadline
from spec.observation.changed import shallow_copy


class BaseComparison:
    """Compares the ``changed`` build with its ``base``, whose releases have ``known`` bugs."""

    def __init__(self, base: Build, changed: Build, known: Baseline = ()) -> None:
        self._base = base
        self._changed = changed
        self._known = known
        self.begin(Deadline())

    def __reduce__(self) -> tuple[object, ...]:
        return BaseComparison, (self._base, self._changed, self._known)

    def begin(self, deadline: Deadline, *, presumes: bool = True) -> None:
        """Forget earlier searches, so that a result does not depend on which worker had them.
        Without ``presumes``, a violation is old only if the base has really shown it."""
        self.deadline = deadline
        self._presumes = presumes
        self.old: OldViolations = Counter()
        """The number of old occurrences, by their kind and the evidence for them."""
        self.first_old: dict[Signature, Occurrence] = {}
        """The first old occurrence of each kind."""
        self._new_kinds: set[Signature] = set()
        """The kinds of which step 3 has found an occurrence to be new."""
        self._replayed: set[Signature] = set()
        """The conditions of the old occurrences whose whole runs the base was given."""
        self._inputs = InputReplay(self._base)
        self._similar = SimilarRuns(self._replay, self._changed, deadline, presumes=presumes)
        self.new_runs = self._similar.new_runs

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
        if (is_old := self._similar.passes_over(occurrence)) is not None:
            return is_old
        evidence = self._evidence(occurrence, run, follows_old=follows_old)
        if evidence and run.is_thorough:
            self.old[kind_of(occurrence.signature), evidence] += 1
            self.first_old.setdefault(kind_of(occurrence.signature), occurrence)
        return evidence is not None

    def repeats(self, occurrence: Occurrence) -> bool:
        """Return whether a run can stop waiting for a suspected stall to end. It can if that kind
        of stall is known to be new, or if it is old and the base seems to stall here, too."""
        kind = kind_of(occurrence.signature)
        if kind in self._new_kinds:
            return True
        if kind not in self.first_old or (replay := self._replay(occurrence)) is None:
            return False
        replay.is_impatient = True
        if evidence := evidence_by(replay, presumes=self._presumes):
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
            self._replayed.add(conditions_of(signature))
        return evidence

    def _evidence_in_run(
        self, occurrence: Occurrence, run: RunComparison, *, follows_old: bool, tries_inputs: bool
    ) -> OldEvidence | None:
        """Return why ``occurrence`` is old, beginning with a replay of its whole run; None if it is
        new. With ``tries_inputs``, its server alone is tried if the base cannot follow the run."""
        if (replay := self._replay(occurrence)) is None:
            return None
        if evidence := evidence_by(replay, presumes=self._presumes):
            return evidence
        if tries_inputs and not replay.is_literal:
            if self._server_shows(occurrence, run):
                return "same inputs"
            self._inputs.release()
            # The base has failed on the inputs and was closed. Start again; step 1 is now off.
            if not self._base.is_open(replay.run.servers):
                return self._evidence(occurrence, run, follows_old=follows_old)
        if self._presumes and follows_old and not replay.is_literal:
            return "presumed"
        if self._similar.is_old_while_shortening(replay):
            return "similar run"
        kind = kind_of(occurrence.signature)
        # Step 3 is not worth its time for a violation that is already reported, or is ignored.
        is_reported = (
            kind in self._new_kinds or occurrence.checked in occurrence.servers.setup.ignored
        )
        if is_reported or not run.is_thorough:
            return None
        is_unexpected = kind not in self.first_old and not self.is_known_bug(occurrence.signature)
        evidence = self._similar.evidence(replay, is_unexpected=is_unexpected)
        if evidence is None:
            self._new_kinds.add(kind)
        return evidence

    def servers_like(self, servers: Servers[Any]) -> Servers[Any] | None:
        """Return servers of the base for a new run; see `Build.like`."""
        self._inputs.release()
        return self._base.like(servers)

    def _replay(self, occurrence: Occurrence) -> TolerantReplay | None:
        base = self.servers_like(occurrence.servers)
        return None if base is None else TolerantReplay(occurrence, base, self.deadline.check)

    def _is_expected(self, occurrence: Occurrence) -> bool:
        """Whether a server of the base can have this violation without a new bug's message: it was
        seen there, is a known bug, or breaks a rule after another was broken."""
        signature = occurrence.signature
        # A condition such as "after VOTE-ONCE" says that the run has broken that rule earlier.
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
        run.inputs = self._inputs.continued(occurrence, run.inputs)
        return run.inputs is not None and any(map(occurrence.is_like, run.inputs.found))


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
        self.inputs: FedServers | None = None
        """The servers of the base that step 1 has fed with this run's inputs so far."""
        self.last_new: Occurrence | None = None
        """The latest occurrence in this run that was not old."""
        self._new = frozenset[Signature]()
        """The signatures that were not old in this run."""
        self._repeated: Stall | None = None
        """The latest stall that `repeats` was asked about, if the answer was yes."""

    def follow(self, run: Run[Any], length: int | None = None) -> None:
        """Take ``run``, or its first ``length`` moves, as the run whose last step is asked about.
        Its list of moves is not copied, since it only grows."""
        self._servers = run.servers
        self._moves = run.moves
        self._length = length or len(run.moves)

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

    def shows_consequence(self, signature: Signature, causes: list[Signature]) -> bool:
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
        self.last_new = occurrence
        self._new = self._new | {signature}
        return False
