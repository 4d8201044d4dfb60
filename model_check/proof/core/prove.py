"""Runs the whole proof that the Raft core obeys the rules, for ``raft-ref prove core``.

The proof is an induction over the steps of a server, split into *cases*: a role and a kind of
event. `prove_core` proves them in worker processes (`case_proofs`), the simplest group first. The
*subject* is the code under proof: the core, or a changed form of it.

The verdict is ``proved`` if every solver has proved every goal, and the real code confirms the
formulas (`cross_check`, `real_runs`). It is ``violated`` if a real run breaks a rule, and otherwise
``unknown``.
"""

import gc
from collections.abc import Callable, Generator, Sequence
from concurrent.futures import wait
from contextlib import closing
from dataclasses import replace
from functools import partial
from time import monotonic

from model_check.proof.core import intersection
from model_check.proof.core.backlogs import breach_in_backlog
from model_check.proof.core.case_proofs import (
    AnyCase,
    CaseResult,
    Figure2Case,
    names_of,
    prove_case,
    proved_contracts,
    refusals_in,
    with_ways_settled,
)
from model_check.proof.core.declarations import unmodelled
from model_check.proof.core.effects import without_effect
from model_check.proof.core.fresh_import import other_than_imported, other_than_loaded
from model_check.proof.core.module_state import module_refusals, users_modules
from model_check.proof.core.random_runs import breach_in_cluster
from model_check.proof.core.real_runs import obstacle_in_runs, real_runs
from model_check.proof.core.result import CoreProof
from model_check.proof.core.scope import (
    ProofCase,
    cases_of,
    cases_with_changes,
    has_changes,
    without_changes,
)
from model_check.proof.core.side_cases import SideCase, crash_cases, disk_cases, initial_cases
from model_check.proof.core.stages import STAGES
from model_check.proof.core.subject import FIGURE_2, ProofSubject
from model_check.proof.interpreter.values import OutsideSubset
from model_check.proof.prove import ProofQuestion, discharge
from model_check.proof.solvers import SolverName, missing
from model_check.support.deadline import Deadline, enforced
from model_check.support.garbage import without_garbage_collection
from model_check.support.worker_processes import leaving_interrupts_to_the_parent, workers
from spec.monitor.profiles import ON_APPLY
from spec.proof.clients import client_obligations
from spec.proof.leases import lease_obligations
from spec.proof.on_apply import on_apply_obligations
from spec.proof.received import received_obligations


def in_order[C, R](
    run: Callable[[C], R], cases: Sequence[C], jobs: int, deadline: Deadline
) -> Generator[R]:
    """The result of each case, in order, from this many processes.

    Raises:
        OutOfTime: if the deadline comes first.
    """
    if jobs == 1 or not cases:
        with enforced(deadline):
            for case in cases:
                deadline.check()
                yield run(case)
        return
    with workers(jobs, gc.disable) as pool:
        with leaving_interrupts_to_the_parent():
            futures = [pool.submit(run, case) for case in cases]
        for future in futures:
            while wait([future], timeout=0.25).not_done:
                deadline.check()
            yield future.result()


def prove_core(
    subject: ProofSubject,
    features: frozenset[str],
    solvers: tuple[SolverName, ...] = ("z3",),
    *,
    is_asynchronous: bool = False,
    may_narrow: bool = False,
    jobs: int = 2,
    deadline: Deadline | None = None,
    seed: int = 0,
    on_progress: Callable[[int, int], None] = lambda done, total: None,
) -> CoreProof:
    """Prove a subject, until a violation is found. What is not done by the deadline, or when an
    interrupt comes, is unknown. If it ``may_narrow``, it leaves out features that need majorities.

    Raises:
        ValueError: if the subject cannot be loaded.
    """
    start = monotonic()
    deadline = deadline or Deadline()
    obstacle = subject.obstacle(features, is_asynchronous=is_asynchronous)
    refusals = tuple(module_refusals(subject.modules))
    obstacle = refusals[0].reason if refusals else unmodelled(features) or obstacle
    if obstacle is None and missing(("z3",)):
        obstacle = "z3 is not installed, and no other solver gives the examples for its branches"
    proof = CoreProof(
        subject,
        features,
        solvers,
        obstacle=obstacle,
        is_asynchronous=is_asynchronous,
        refusals=refusals,
    )
    run = _ProofRun(proof, jobs, deadline, seed, on_progress)
    try:
        # Terms are never freed, so the collector would only walk them again and again.
        with deadline.phase("proving the core"), without_garbage_collection():
            with enforced(deadline):
                # A variant's own rules are proved for majorities.
                reason = obstacle or ("majorities" if subject.stated.has_formulas else None)
                needing = reason or intersection.needing_majorities(subject, solvers[0], seed)
            # A set means that the subject has its own quorums, and that these meet. It names the
            # features which need majorities. A text says why the rules count by majorities.
            if isinstance(needing, frozenset):
                proof = _with_own_quorums(proof, needing & features, may_narrow=may_narrow)
                run = _ProofRun(proof, jobs, deadline, seed, on_progress)
            run.prove()
            if needing == "may be disjoint":
                run.show_harm_of_quorums()
    except OutsideSubset as refusal:
        run.proof = replace(run.proof, obstacle=f"the proof cannot model {refusal}")
    except KeyboardInterrupt as interrupt:
        stopped_by = deadline.interrupted(interrupt)
        run.proof = replace(run.proof, obstacle=f"stopped by {stopped_by}", stopped_by=stopped_by)
    real_runs.cache_clear()  # the same names may stand for other code in the next proof
    cases = (*run.proof.cases, *run.results.values())
    left_out = run.total - len(run.results)
    return replace(run.proof, cases=cases, left_out=left_out, seconds=monotonic() - start)


def _with_own_quorums(proof: CoreProof, needing: frozenset[str], *, may_narrow: bool) -> CoreProof:
    names = ", ".join(sorted(needing))
    known = "its own quorums meet" + f", but majorities are needed for {names}" * bool(needing)
    subject = replace(proof.subject, has_own_quorums=True)
    proof = replace(proof, subject=subject, quorums=known, needing_majorities=needing)
    if needing and not (may_narrow and needing.isdisjoint(subject.needed_features)):
        return replace(proof, obstacle=known)
    return replace(proof, features=proof.features - needing)


class _ProofRun:
    """A proof in progress. Its groups of cases: fixed members, changes on append and on apply,
    the disk, `FIGURE_2`."""

    def __init__(
        self,
        proof: CoreProof,
        jobs: int,
        deadline: Deadline,
        seed: int,
        on_progress: Callable[[int, int], None],
    ) -> None:
        self.proof = proof
        self._jobs = jobs
        self._deadline = deadline
        self._seed = seed
        features = proof.features
        self._on_progress = on_progress
        self._of_disk = [*(disk_cases if proof.is_asynchronous else crash_cases)(features)]
        self._with_changes = [*filter(self._occurs, cases_with_changes(features))]
        self._on_apply = [each for each in self._with_changes if each.is_on_apply]
        on_append = [each for each in self._with_changes if not each.is_on_apply]
        meet = [SideCase("the quorums", intersection.intersection_goals, features)]
        meet = meet if proof.subject.has_own_quorums else []
        fixed = filter(self._occurs, cases_of(without_changes(features)))
        groups: list[Sequence[AnyCase]] = [[*meet, *fixed]]
        # A group that a mutant is about comes first, so that its bug shows soon.
        needed = proof.subject.needed_features
        for group, is_first in (
            (on_append, has_changes(needed)),
            (self._on_apply, ON_APPLY in needed),
            (self._of_disk, proof.subject.is_of_disk),
        ):
            groups.insert(0 if is_first else len(groups), group)
        # The unchanged core has a second step function, which must agree with the first.
        if proof.subject == ProofSubject():
            plain: list[ProofCase | SideCase] = [*cases_of(frozenset()), *crash_cases(frozenset())]
            groups.append([Figure2Case(each) for each in (*meet, *plain)])
        self._groups = {each: number for number, group in enumerate(groups) for each in group}
        self._contracts: dict[str, CaseResult] = {}
        self.total = len(self._groups)
        self.results: dict[AnyCase, CaseResult] = {}

    def _occurs(self, case: ProofCase) -> bool:
        """Whether the subject may get the event of ``case``. A stage has none."""
        return case.stage in STAGES or self.proof.subject.gets(case.event, case.features)

    def prove(self) -> None:
        """Settle all cases, unless one decides the verdict."""
        proof = self.proof
        subject = self.proof.subject
        if proof.obstacle:
            # A user is told at once. Random runs still show a planted bug that cannot be read.
            if proof.obstacle == subject.unreadable and not subject.named_core.is_own:
                self._test(is_asynchronous=subject.is_of_disk)
            return
        with enforced(self._deadline):
            self._contracts = proved_contracts(subject, proof.features, proof.solvers, self._seed)
        # The cases that call a mutant come first: they show a bug in it.
        if subject.mutant:
            is_settled = self._settle(only_if_mutated=True)
            if not is_settled:
                return
        called = {name for each in self._contracts.values() for name in each.functions}
        if (
            subject.mutant
            and not self.results
            and called.isdisjoint(names_of(subject.replacements))
        ):
            unused = f"with these features, the core never calls {subject.mutant}"
            self.proof = replace(proof, obstacle=unused)
        elif subject.is_of_other_features(proof.features):
            self.proof = replace(proof, obstacle="it is about a feature that is not proved")
        else:
            is_settled = self._settle(only_if_mutated=False)
            if is_settled:
                self._begin()

    def show_harm_of_quorums(self) -> None:
        """Say how the quorums lose safety, and prefer that run to another with no majority."""
        breach = next((it.breach for it in self.results.values() if it.breach), self.proof.breach)
        with enforced(self._deadline):
            found = intersection.harm_of_quorums(self.proof.subject)
        harm, known = found or (None, "not proved to meet")
        is_better = harm and (breach is None or breach.rule in ("ELECT-QUORUM", "COMMIT-QUORUM"))
        self.proof = replace(self.proof, random_breach=harm if is_better else breach, quorums=known)

    def _settle(self, *, only_if_mutated: bool) -> bool:
        """Settle the cases, and return whether no goal is open. An open goal ends the proof after
        its group."""
        proof = self.proof
        rest = [each for each in self._groups if each not in self.results]
        run = partial(prove_case, subject=proof.subject, solvers=proof.solvers, seed=self._seed)
        run = partial(run, only_if_mutated=only_if_mutated, contracts=tuple(self._contracts))
        failed: AnyCase | None = None
        with closing(in_order(run, rest, self._jobs, self._deadline)) as found:
            for case in rest:
                if failed is not None and self._groups[case] != self._groups[failed]:
                    break
                if (result := next(found)) is not None:
                    self.results[case] = result
                    failed = case if result.open_goals else failed
                self._on_progress(len(self.results), self.total)
                if result and (result.breach or self._is_unreadable(result)):
                    break
        if failed is None:
            return True
        if proof.subject.named_core.is_own and self._is_unreadable(self.results[failed]):
            if not self.results[failed].breach:
                self._list_refusals(self._groups[failed])
            return False
        if isinstance(failed, Figure2Case):
            self.proof = replace(proof, subject=FIGURE_2, features=frozenset())
        # The steps of a refused mutant were already tested, on the paths of the core.
        is_tested = proof.subject != ProofSubject() and failed not in self._with_changes
        is_tested &= all(it.kind == "subset" for it in self.results[failed].open_goals)
        if not self.results[failed].breach and (not is_tested or failed in self._of_disk):
            self._test(
                is_asynchronous=proof.is_asynchronous and failed in self._of_disk,
                on_apply=failed in self._on_apply,
            )
        return False

    def _is_unreadable(self, result: CaseResult) -> bool:
        """Whether a refusal ends the proof. For a planted bug, further cases test it on the paths
        of the core."""
        subject = self.proof.subject
        is_refused = any(each.kind == "subset" for each in result.open_goals)
        return is_refused and (subject == ProofSubject() or subject.named_core.is_own)

    def _list_refusals(self, group: int) -> None:
        """Add the other unreadable lines that a group of cases may reach."""
        given = self.proof.subject, self.proof.solvers[0], self._seed, tuple(self._contracts)
        rest = [it for it, own in self._groups.items() if own == group and it not in self.results]
        with enforced(self._deadline):
            for case in (each for each in rest if isinstance(each, ProofCase)):
                known = {goal for each in self.results.values() for goal in each.open_goals}
                if (result := refusals_in(case, *given, known)).open_goals:
                    self.results[case] = result

    def _test(self, *, is_asynchronous: bool, on_apply: bool = False) -> None:
        """Search random runs for a broken rule, and record the result in the proof."""
        subject = self.proof.subject
        features = self.proof.features
        with enforced(self._deadline):
            found = breach_in_cluster(
                subject, features, is_asynchronous=is_asynchronous, on_apply=on_apply
            )
            found = found or (breach_in_backlog(subject) if is_asynchronous else None)
        self.proof = replace(self.proof, random_breach=found)

    def _begin(self) -> None:
        """Add the base of the induction, the facts from the invariants, and the last checks."""
        proof = self.proof
        seed = self._seed
        obligations = [*received_obligations()]
        obligations += client_obligations(with_changes=has_changes(proof.features))
        if "lease_reads" in proof.features:
            obligations += lease_obligations(with_changes=has_changes(proof.features))
        if ON_APPLY in proof.features:
            obligations += on_apply_obligations()
        questions = map(ProofQuestion.of, obligations)
        received = tuple(
            discharge(it, solver, seed) for it in questions for solver in proof.solvers
        )
        initial = (
            prove_case(it, proof.subject, proof.solvers, seed)
            for it in initial_cases(proof.features)
        )
        cases = (*filter(None, initial), *self._contracts.values())
        with enforced(self._deadline):
            obstacle = without_effect(proof.subject, proof.features) or self._obstacle_in_runs()
            obstacle = obstacle or other_than_imported()
            own = [(each.place, each.namespace) for each in users_modules(proof.subject.modules)]
            obstacle = obstacle or other_than_loaded(own)
            if obstacle is None:
                self._settle_ways()
        self.proof = replace(proof, cases=cases, received=received, obstacle=obstacle)

    def _obstacle_in_runs(self) -> str | None:
        subject = self.proof.subject
        groups = dict.fromkeys(it.features for it in self._groups if isinstance(it, ProofCase))
        obstacle = obstacle_in_runs(subject, groups, self._seed)
        if any(isinstance(each, Figure2Case) for each in self._groups):
            plain = replace(FIGURE_2, has_own_quorums=subject.has_own_quorums)
            return obstacle or obstacle_in_runs(plain, [frozenset()], self._seed)
        return obstacle

    def _settle_ways(self) -> None:
        """Replay or rule out each side of a branch of the core that no case has replayed yet."""
        proof = self.proof
        replayed = {way for each in self.results.values() for way in each.check.replayed}
        given = proof.subject, proof.solvers[0], self._seed, tuple(self._contracts)
        for case, result in self.results.items():
            if ways := result.check.unsettled - replayed:
                assert not isinstance(case, SideCase)
                self.results[case] = settled = with_ways_settled(result, case, ways, *given)
                replayed |= settled.check.replayed
                if settled.open_goals:
                    return
