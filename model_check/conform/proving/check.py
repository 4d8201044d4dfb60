"""Proves a user's Raft size by size, and searches for a real run to a bug.

The stages have a fixed order, and each but the last can end the command:

1. The worker for the smallest size looks for code that it must refuse.
2. For each size, a brief search looks for a bug, and the `controls` show that one could be seen.
3. Each size is proved.
4. If a goal fails, or the prover itself, a long search looks for a run.

Their limits are amounts of work, so the verdict does not depend on the speed of the machine.

A failed proof is no bug yet: the solver's example may be a state that no run reaches. So only a run
of a real cluster gives the verdict `violated`.
"""

import os
import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace

from model_check.building.errors import TargetError
from model_check.building.session import BuildSession
from model_check.building.target import Target, target_of
from model_check.conform.after_proof.runs import RunFinder, UnrepeatedViolation
from model_check.conform.observer import CheckObserver
from model_check.conform.proving.controls import SizeControls, controls_of, lenient_self_test
from model_check.conform.proving.launch import PythonLaunch, launch_of
from model_check.conform.proving.messages import WorkerResult
from model_check.conform.proving.outcome import DEFAULT_SIZES, ProofOutcome
from model_check.conform.proving.pool import WorkerPool
from model_check.conform.stepped import outcome_of_failure
from model_check.output.rows import count
from model_check.proof.adapter.result import Refusal, SizeProof
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.self_test.fixed_size import declared_size, undeclared_size
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline, enforced
from spec.monitor.profiles import Profile

_UNREPEATED = (
    "a run has violated {}, but a new process does not repeat it: let the adapter fix the Raft's "
    "clock and the seed of its random numbers, so that the run can be shown"
)
_NO_BYTECODE = "PYTHONDONTWRITEBYTECODE"


@dataclass(frozen=True, kw_only=True)
class ProofOptions:
    """How to prove a Raft."""

    sizes: tuple[int, ...] = ()
    """The numbers of servers, the smallest first; by default, `DEFAULT_SIZES` or the fixed one."""
    allowed: frozenset[str] = frozenset()
    """See `ProofOutcome.allowed`."""
    workers: int = 1
    seed: int = 0
    """That of the search for a real run."""
    limit: Profile | None = None
    """The profile that decides which deviations that search may allow by itself."""


def not_provable(target: Target) -> TargetError:
    """Return the error for a Raft whose source the prover cannot run."""
    check = ["conform"] if target.has_threads else ["conform", "explore"]
    command = shlex.join(["raft-ref", *check, *target.arguments])
    return TargetError(
        f"{target.title or target.description} cannot be proved: that needs a Python adapter that "
        f"passes an AdapterServer to raft_ref.adapter.serve of this release. Try {command}"
    )


def prove_adapter(
    setup: AdapterSetup,
    options: ProofOptions,
    session: BuildSession,
    observer: CheckObserver,
    deadline: Deadline,
) -> ProofOutcome:
    """Prove the Raft of ``setup``, whose profile and network apply only to the search for a run.

    Raises:
        TargetError: if its adapter is of a kind that cannot be proved.
    """
    sizes = options.sizes or DEFAULT_SIZES
    outcome = ProofOutcome(adapter=setup.adapter, sizes=sizes, allowed=options.allowed)
    with _without_bytecode(), deadline.interruptible():
        try:
            with observer.status("starting the adapter"), enforced(deadline):
                outcome, launch = _started(outcome, session, may_narrow=not options.sizes)
        except AdapterFailed as failed:
            return replace(outcome, search=outcome_of_failure(setup, failed))
        if outcome.built_in_size:
            return outcome
        finder = RunFinder(
            setup=setup,
            session=session,
            observer=observer,
            deadline=deadline,
            seed=options.seed,
            limit=options.limit,
        )
        with _pool(outcome, launch, options, session) as pool:
            for so_far in _stages(outcome, pool, finder):
                outcome = so_far
    return replace(outcome, stopped_by=deadline.ended)


def _stages(outcome: ProofOutcome, pool: WorkerPool, finder: RunFinder) -> Iterator[ProofOutcome]:
    """Do the work, and yield the outcome whenever more is known."""
    deadline, sizes = finder.deadline, outcome.sizes
    with finder.observer.status("reading its code"):
        early = pool.early_result(sizes[0], deadline)
    if early and (early.unprovable or (early.proof and early.proof.is_refused)):
        yield _with_result(outcome, sizes[0], early)[0]
        return
    outcome = _with_controls(outcome, finder)
    yield outcome
    if outcome.search or outcome.shortfalls:
        return
    for position, servers in enumerate(sizes):
        with finder.observer.status(f"proving it for {count(servers, 'server')}"):
            result = pool.result(servers, deadline)
        outcome, proof = _with_result(outcome, servers, result)
        yield outcome
        if proof.holds:
            continue
        # The verdict can no longer be `proved`. A larger cluster has the same code, so its proof
        # would mostly repeat this failure, but a run may need that cluster.
        pool.close()
        if not (proof.is_refused or (result.failure and result.failure.is_overdue)):
            proofs = [replace(proof, servers=size) for size in sizes[position:]]
            yield replace(outcome, search=finder.for_failed_goals(proofs))
        return


def _with_controls(outcome: ProofOutcome, finder: RunFinder) -> ProofOutcome:
    """Return ``outcome`` with the brief search and the controls, up to the first size that has a
    finding or a shortfall."""
    deadline, setup = finder.deadline, finder.setup
    tested = None
    try:
        for size in outcome.sizes:
            try:
                search = finder.before_proof(size, is_smallest=size == outcome.sizes[0])
            except UnrepeatedViolation as violation:
                unrepeated = SizeControls(servers=size, shortfalls=(_UNREPEATED.format(violation),))
                return replace(outcome, controls=(*outcome.controls, unrepeated))
            if search:
                return replace(outcome, search=search)
            with finder.observer.status("testing the adapter"), enforced(deadline):
                deadline.check()
                tested = tested or lenient_self_test(replace(outcome.adapter, servers=size))
                controls = controls_of(setup, size, tested, deadline)
            outcome = replace(outcome, controls=(*outcome.controls, controls))
            if controls.shortfalls:
                break
    except AdapterFailed as failed:
        return replace(outcome, search=outcome_of_failure(setup, failed))
    return outcome


def _started(
    outcome: ProofOutcome, session: BuildSession, *, may_narrow: bool
) -> tuple[ProofOutcome, PythonLaunch]:
    """Start the adapter in plain Python, and note what it declares."""
    sizes = outcome.sizes
    adapter = replace(outcome.adapter, servers=sizes[0])
    try:
        launch, init = launch_of(adapter, session.scratch())
    except AdapterFailed as failed:
        fixed = declared_size(failed)
        if not (fixed and may_narrow):
            raise
        adapter = replace(adapter, servers=fixed)
        launch, init = launch_of(adapter, session.scratch())
    if init.fixed_servers and may_narrow:
        sizes = (init.fixed_servers,)
    elif init.fixed_servers and sizes[1:]:
        replace(adapter, servers=sizes[1]).start().close()  # for the adapter's own error
    if launch is None:
        raise not_provable(target_of(adapter))
    built_in_size = undeclared_size(adapter, init)
    outcome = replace(
        outcome,
        name=init.name,
        directory=launch.directory,
        sizes=sizes,
        is_fixed=bool(init.fixed_servers),
        built_in_size=None if sizes == (built_in_size,) else built_in_size,
    )
    return outcome, launch


def _pool(
    outcome: ProofOutcome, launch: PythonLaunch, options: ProofOptions, session: BuildSession
) -> WorkerPool:
    return WorkerPool(
        launch,
        outcome.sizes,
        outcome.adapter.all_options,
        count=options.workers,
        step_timeout=outcome.adapter.step_timeout,
        scratch=session.scratch(),
    )


def _with_result(
    outcome: ProofOutcome, servers: int, result: WorkerResult
) -> tuple[ProofOutcome, SizeProof]:
    """Return ``outcome`` with a worker's ``result``, and the proof that guides the search for a
    run. To that search, a failure of the worker is like a step that the prover has misread."""
    if result.proof:
        return replace(outcome, proofs=(*outcome.proofs, result.proof)), result.proof
    if (failure := result.failure) is None:
        raise TargetError(result.unprovable)
    line = failure.stack[-1] if failure.stack else None
    refusal = Refusal(failure.reason, failure.remedy, line, is_of_code=False)
    refused = SizeProof(outcome.name, servers, refusals=(refusal,))
    return replace(outcome, failures={**outcome.failures, servers: failure}), refused


@contextmanager
def _without_bytecode() -> Iterator[None]:
    """Keep the adapters that start in this context from writing ``__pycache__``."""
    if os.environ.get(_NO_BYTECODE):
        yield
        return
    os.environ[_NO_BYTECODE] = "1"
    try:
        yield
    finally:
        del os.environ[_NO_BYTECODE]
