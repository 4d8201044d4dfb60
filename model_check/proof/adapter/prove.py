"""Proves a user's Python adapter for some sizes of cluster. It needs a process of its own."""

import gc
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace

from model_check.proof.adapter import cases
from model_check.proof.adapter.doubling import refuse_doubling
from model_check.proof.adapter.failures import (
    Failures,
    code_line,
    error_text,
    refusal_of,
    thresholds,
    traceback_of,
)
from model_check.proof.adapter.goals import RULES
from model_check.proof.adapter.induction import Induction
from model_check.proof.adapter.loading import Subject, fixed_servers, served_adapter, subject_of
from model_check.proof.adapter.proved_paths import ProvedPaths
from model_check.proof.adapter.real_runs import RealRuns
from model_check.proof.adapter.replay import Replayer
from model_check.proof.adapter.result import FailedGoal, Refusal, SizeProof
from model_check.proof.adapter.survey import Obstructed, surveyed
from model_check.proof.adapter.views import KIND_NUMBERS, ROLE_NAMES
from model_check.proof.adapter.words import in_words
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.paths import Path, Refused
from model_check.proof.symbolic.prover import Prover
from model_check.proof.symbolic.shared_state import SharedState


def prove_sizes(
    arguments: Sequence[str],
    sizes: Sequence[int],
    options: Mapping[str, str],
    *,
    constants: Sequence[Mapping[str, str]] = (),
    after_survey: Callable[[], None] = lambda: None,
) -> Iterator[SizeProof]:
    """The proof of the adapter that ``python ARGUMENTS`` serves, for each size. ``constants`` are
    as for `served_adapter`. ``after_survey`` is called if the `survey` has found no obstacle.

    Raises:
        NotAnAdapterServer: if that command serves no plain `AdapterServer`.
    """
    gc.set_threshold(
        200_000, 50, 1_000
    )  # most objects are terms, which live as long as the process
    adapter = served_adapter(arguments, constants)
    for size in sizes:
        start = time.process_time()
        result = SizeProof(adapter.name, size, fixed_servers(adapter))
        if result.fixed_servers in (None, size):
            RUN.prover = Prover()
            result = _proved(subject_of(adapter, size, options), result, after_survey)
        yield replace(result, processor_seconds=time.process_time() - start)


def _proved(subject: Subject, result: SizeProof, after_survey: Callable[[], None]) -> SizeProof:
    result = replace(result, uncovered=subject.uncovered, rules=RULES)
    starts = {node: cases.start_paths(subject, node) for node in subject.nodes}
    failing = [path for paths in starts.values() for path in paths if path.error]
    if failing and not any(isinstance(each.error, Refused) for each in failing):
        return _with_error(result, failing[0])
    shared = SharedState()
    try:
        induction = surveyed(subject, starts)
        after_survey()
        induction.run()
        refuse_doubling(induction)
    except Obstructed as obstructed:
        return replace(result, refusals=tuple(dict.fromkeys(map(refusal_of, obstructed.refusals))))
    except Refused as refused:
        return replace(result, refusals=(refusal_of(refused),))
    failures = Failures(induction)
    failed = tuple(failures.failed_goals())
    result = replace(
        _with_hints(result, subject),
        failed=failed,
        refusals=tuple(_of_kinds(induction, failed)),
        assumptions=tuple(sorted(RUN.assumptions)),
        unshown=subject.unshown,
        inputs=subject.inputs,
        suspects=failures.suspects(),
        invariants=tuple(_invariants(induction)),
        paths=len(induction.transitions),
        goals=failures.goals,
    )
    return _compared(induction, result, shared)


def _compared(induction: Induction, result: SizeProof, shared: SharedState) -> SizeProof:
    """The result, after the comparison of the proof with plain Python."""
    paths = ProvedPaths(induction)
    runs = RealRuns(paths)
    replayer = Replayer(paths, runs.seen)
    try:
        if result.failed:  # then it only matters whether an exception is real
            replayer.replay_errors()
            return result
        runs.run()
        replayer.replay_all()
        shared.require_unchanged()
    except Refused as refused:
        difference = replace(refusal_of(refused), is_of_code=False)
        return replace(result, refusals=(difference, *result.refusals))
    return replace(
        result,
        paths=result.paths - replayer.impossible,
        replayed=replayer.replayed,
        real_steps=runs.steps,
        highest_term=runs.highest_term,
        longest_log=runs.longest_log,
    )


def _with_hints(result: SizeProof, subject: Subject) -> SizeProof:
    """The result, with the numbers and texts that may guide the search for a real run."""
    return replace(result, thresholds=thresholds(subject.nodes), commands=tuple(RUN.texts))


def _with_error(result: SizeProof, path: Path) -> SizeProof:
    """The result for a server whose constructor may raise."""
    assert path.error is not None
    lines = tuple(map(code_line, path.places))
    failed = FailedGoal(None, error_text(path.error), None, lines, traceback_of(path.error))
    return replace(result, failed=(failed,))


def _of_kinds(induction: Induction, failed: Sequence[FailedGoal]) -> Iterator[Refusal]:
    """The refusal of a message that the rules cannot read, if a rule may fail for that reason."""
    harmless = induction.subject.declared.get("harmless_kinds", ())
    for transition in induction.transitions if any(each.rule for each in failed) else ():
        arrival = transition.case.arrival
        if arrival and arrival.kind not in (*KIND_NUMBERS, *harmless):
            yield Refusal(
                f"a message of the kind {arrival.kind!r}, which the rules cannot read",
                "Describe it by a kind of Figure 2, or name it in `harmless_kinds`.",
                next(map(code_line, transition.path.places), None),
                is_of_code=False,
            )
            return


def _invariants(induction: Induction) -> Iterator[str]:
    """The invariants of the first server, each after the role of its shape."""
    node = induction.subject.nodes[0]
    lines: dict[str, None] = {}
    for shape in induction.shapes[node]:
        view = induction.abstraction.shown(node, shape).view
        role = ROLE_NAMES[view.role.data] if view and view.role.op == "number" else "server"
        for candidate in induction.abstraction.invariant(shape, node).candidates:
            lines[f"{role}: {in_words(candidate.formula, induction.names.by_rank(node))}"] = None
    yield from lines
