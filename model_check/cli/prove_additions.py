"""``raft-ref prove --core`` and ``--mutant``, for a variant with fields, messages or timers."""

import sys
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

import click

from model_check.cli.answers import give_answer
from model_check.cli.options.building import build_session
from model_check.cli.options.settings import completed_setup
from model_check.cli.progress import ShownProgress
from model_check.conform.proving.check import ProofOptions, prove_adapter
from model_check.conform.proving.outcome import DEFAULT_SIZES
from model_check.conform.proving.report import proof_report
from model_check.conform.proving.variant_answer import variant_answer
from model_check.proof.core.subject import ProofSubject
from model_check.proof.variants.additions import added_classes
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import STEP_TIMEOUT
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline
from spec.monitor.profiles import PAPER

_SERVER = "model_check.proof.variants.server"


def require_provable(subject: ProofSubject) -> None:
    """Refuse a variant of whose declaration a proof would have to ignore a part.

    Raises:
        click.UsageError: saying which.
    """
    if subject.variant.stored:
        raise click.UsageError(
            "no proof takes a variant that declares stored, since the proofs are about whole "
            "entries. raft-ref check tests it"
        )
    if subject.stated.has_formulas and (additions := added_classes(subject)):
        raise click.UsageError(
            f"no proof takes a variant that both adds {', '.join(additions)} and states rules or "
            "invariants. raft-ref check tests it; a proof takes either change without the other"
        )


def refuse_for_variant(additions: Sequence[str], options: Mapping[str, object]) -> None:
    """Refuse those of the ``options`` that are given, since only the proof of the core has them.

    Raises:
        click.UsageError: naming the first.
    """
    for option in (name for name, value in options.items() if value):
        raise click.UsageError(
            f"a variant that adds {', '.join(additions)} is proved as your own Raft is, and for "
            f"Figure 2 only: leave out {option}"
        )


def prove_with_additions(
    subject: ProofSubject,
    additions: Sequence[str],
    options: ProofOptions,
    deadline: Deadline,
    json_path: Path | None,
) -> int:
    """Prove a subject that has these ``additions``, give the answer, and return the exit code.

    Raises:
        click.UsageError: if it has a mutant of the catalogue, whose code that prover cannot run.
    """
    if subject.mutant and ":" not in subject.mutant:
        raise click.UsageError(
            f"a core with {additions[0]} cannot be proved with a mutant of the catalogue: write "
            "the change in a file, and give --mutant FILE.py:FUNCTION"
        )
    options = replace(options, sizes=options.sizes or subject.stated.sizes)
    adapter = Adapter(
        command=(sys.executable, "-m", _SERVER, *_arguments(subject, additions)),
        servers=(options.sizes or DEFAULT_SIZES)[0],
        step_timeout=STEP_TIMEOUT,
    )
    space = completed_setup(Setup(bounds=Bounds(), rules=True), Bounds())
    setup = AdapterSetup(adapter=adapter, space=space, profile=PAPER)
    outcome = prove_adapter(setup, options, build_session(), ShownProgress(), deadline)
    answer = variant_answer(outcome, subject, additions)
    return give_answer(answer, partial(proof_report, outcome), json_path=json_path)


def _arguments(subject: ProofSubject, additions: Sequence[str]) -> list[str]:
    """Return the arguments with which `_SERVER` serves ``subject``."""
    arguments = [subject.title, ",".join(additions), subject.named_core.place]
    arguments.append(subject.core or "raft_ref.node:step")
    place = (subject.mutant or "").rpartition(":")[0]
    for each in subject.record.substitutions if subject.record else ():
        original = each.original
        arguments.append(f"{original.__module__}:{original.__qualname__}")
        arguments.append(f"{place}:{original.__name__}")
    return arguments
