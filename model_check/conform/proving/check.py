"""Proves a user's Raft size by size, and searches for a real run to a bug: briefly before the
proof, beside a proof that takes long, and after the first size that fails.

A failed proof is no bug yet: the solver's example may be a state that no run reaches. So only a run
of a real cluster gives the verdict `violated`.
"""

import os
import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from math import inf

from model_check.building.errors import TargetError
from model_check.building.session import BuildSession
from model_check.building.target import Target, target_of
from model_check.conform.after_proof.runs import RunFinder
from model_check.conform.observer import CheckObserver
from model_check.conform.proving.launch import PythonLaunch, launch_of
from model_check.conform.proving.messages import WorkerResult
from model_check.conform.proving.outcome import DEFAULT_SIZES, ProofOutcome
from model_check.conform.proving.pool import WorkerPool
from model_check.conform.stepped import SteppedOutcome, outcome_of_failure
from model_check.output.rows import count
from model_check.proof.adapter.result import Refusal, SizeProof
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.self_test.fixed_size import declared_size, undeclared_size
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline, enforced
from spec.monitor.profiles import Profile

PATIENCE_SECONDS = 30.0
"""The wait for the first size, at most half the budget, after which a search begins beside it."""
MOST_SECONDS = 1_800.0
"""The wait for one size after which its proof is given up, unless the user has set a budget."""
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
        if search := finder.before_proof(outcome.sizes):
            return replace(outcome, search=search)
        with _pool(outcome, launch, options, session) as pool:
            if search := _search_beside(pool, finder, outcome.sizes):
                return replace(outcome, search=search)
            for position, servers in enumerate(outcome.sizes):
                with observer.status(_status(servers)):
                    seconds = MOST_SECONDS if deadline.left is None else inf
                    result = pool.result(servers, deadline, seconds)
                outcome, proof = _with_result(outcome, servers, result)
                if not proof.holds:
                    # The verdict can no longer be `proved`. A larger cluster has the same code, so
                    # its proof would mostly repeat this failure, but a run may need that cluster.
                    pool.close()
                    proofs = [replace(proof, servers=size) for size in outcome.sizes[position:]]
                    outcome = replace(outcome, search=finder.for_failed_goals(proofs))
                    break
    return replace(outcome, stopped_by=deadline.ended)


def _status(servers: int) -> str:
    return f"proving it for {count(servers, 'server')}"


def _search_beside(
    pool: WorkerPool, finder: RunFinder, sizes: tuple[int, ...]
) -> SteppedOutcome | None:
    """Wait for the proof of the first size. If it is slow, which a bug may cause, search for a run
    until it ends."""
    deadline = finder.deadline
    with finder.observer.status(_status(sizes[0])):
        if pool.ends(sizes[0], deadline, min(PATIENCE_SECONDS, (deadline.left or inf) / 2)):
            return None
    return finder.during_proof(sizes, lambda: pool.ends(sizes[0], deadline, 0))


def _started(
    outcome: ProofOutcome, session: BuildSession, *, may_narrow: bool
) -> tuple[ProofOutcome, PythonLaunch]:
    """Start the adapter in plain Python with each size, and note what it declares."""
    adapter = outcome.adapter
    sizes = outcome.sizes
    try:
        _try_sizes(adapter, sizes)
    except AdapterFailed as failed:
        fixed = declared_size(failed)
        if not (fixed and may_narrow):
            raise
        sizes = (fixed,)
    adapter = replace(adapter, servers=sizes[0])
    launch, init = launch_of(adapter, session.scratch())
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


def _try_sizes(adapter: Adapter, sizes: tuple[int, ...]) -> None:
    for servers in sizes:
        replace(adapter, servers=servers).start().close()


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
    run. To that search, a failure of the worker is like code that the prover has refused."""
    if result.proof:
        return replace(outcome, proofs=(*outcome.proofs, result.proof)), result.proof
    if (failure := result.failure) is None:
        raise TargetError(result.unprovable)
    refusal = Refusal(failure.reason, failure.remedy, failure.stack[-1] if failure.stack else None)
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
