"""``raft-ref prove --core`` and ``--mutant``, for a variant with fields, messages or timers."""

import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

import click
from msgspec import structs

from model_check.cli.answers import give_answer
from model_check.cli.options.building import build_session
from model_check.cli.options.settings import completed_setup
from model_check.cli.progress import ShownProgress
from model_check.cli.prove_variant import refutation, verdict_of
from model_check.conform.after_proof.runs import RunFinder, UnrepeatedViolation
from model_check.conform.proving.check import ProofOptions, prove_adapter
from model_check.conform.proving.outcome import DEFAULT_SIZES, ProofOutcome
from model_check.conform.proving.report import proof_report
from model_check.conform.proving.variant_answer import (
    other_ids_answer,
    refusal_answer,
    variant_answer,
)
from model_check.proof.core.subject import ProofSubject
from model_check.proof.variants.additions import added_classes
from model_check.proof.variants.source import source_refusal
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import STEP_TIMEOUT, AdapterFailed
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline
from spec.monitor.profiles import PAPER

_SERVER = "model_check.proof.variants.server"
_WITH_OTHER_IDS = "model_check.proof.variants.other_ids"


def require_provable(subject: ProofSubject) -> None:
    """Refuse a variant of whose declaration a proof would have to ignore a part.

    Raises:
        click.UsageError: saying which.
    """
    if subject.core and subject.mutant and (added_classes(subject) or _declares_any(subject)):
        raise click.UsageError(
            "a variant cannot be proved with both --core and --mutant, since raft-ref check could "
            "not test that system: put the changed functions into the core, and leave out --mutant"
        )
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


def _declares_any(subject: ProofSubject) -> bool:
    return subject.declares_variant or replace(subject, core=None).declares_variant


def require_stated_scope(
    subject: ProofSubject, sizes: Sequence[int], extensions: Mapping[str, object]
) -> None:
    """Refuse ``sizes`` for which a variant is not meant, and those options among ``extensions``
    that are given, if it states rules.

    Raises:
        click.UsageError: naming the option.
    """
    stated = subject.stated
    if stated.sizes and not {*sizes} <= {*stated.sizes}:
        raise click.UsageError(
            f"the variant is declared for {stated.clusters}: leave out --servers, or change that"
        )
    for option in (name for name, value in extensions.items() if value and stated.has_formulas):
        raise click.UsageError(
            f"a variant's own rules are proved safe for Figure 2 only: leave out {option}"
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
    html_path: Path | None,
) -> int:
    """Prove a subject that has these ``additions``, give the answer, and return the exit code."""
    options = replace(options, sizes=options.sizes or subject.stated.sizes)
    adapter = Adapter(
        command=(sys.executable, "-m", _SERVER, *_arguments(subject)),
        servers=(options.sizes or DEFAULT_SIZES)[0],
        step_timeout=STEP_TIMEOUT,
    )
    sizes = options.sizes or DEFAULT_SIZES
    untried = ProofOutcome(adapter=adapter, name=subject.title, sizes=sizes)
    refuted = refutation(subject, sizes, deadline, options.seed)
    if not refuted and (refusal := source_refusal(subject)):
        refuted = refusal_answer(subject, refusal)
    if refuted:
        report = structs.replace(proof_report(untried), verdict=verdict_of(refuted))
        return give_answer(refuted, report, json_path=json_path, html_path=html_path)
    space = completed_setup(Setup(bounds=Bounds(), rules=True), Bounds())
    setup = AdapterSetup(adapter=adapter, space=space, profile=PAPER)
    session = build_session()
    renamed = replace(
        adapter, command=(sys.executable, "-m", _WITH_OTHER_IDS, *adapter.command[3:])
    )
    finder = RunFinder(
        setup=replace(setup, adapter=renamed),
        session=session,
        observer=ShownProgress(),
        deadline=deadline,
        seed=options.seed,
    )
    search = None
    # A step that is no pure function is reported by the proof, whose first stage is this search.
    with deadline.interruptible(), suppress(AdapterFailed, UnrepeatedViolation):
        search = finder.before_proof(sizes[0], is_smallest=False)
    found = replace(untried, adapter=renamed, search=search)
    if answer := other_ids_answer(found):
        return give_answer(
            answer, partial(proof_report, found), json_path=json_path, html_path=html_path
        )
    outcome = prove_adapter(setup, options, session, ShownProgress(), deadline)
    answer = variant_answer(outcome, subject, additions)
    if answer.verdict != "violated" and outcome.verdict == "violated":
        outcome = replace(outcome, search=None)
    return give_answer(
        answer, partial(proof_report, outcome), json_path=json_path, html_path=html_path
    )


def _arguments(subject: ProofSubject) -> list[str]:
    """Return the arguments with which `_SERVER` serves ``subject``."""
    place = subject.named_core.place
    arguments = [subject.title, place, subject.core or "raft_ref.node:step"]
    for each in subject.record.substitutions if subject.record else ():
        original = each.original
        arguments.append(f"{original.__module__}:{original.__qualname__}")
        arguments.append(f"{place}:{original.__name__}")
    return arguments
