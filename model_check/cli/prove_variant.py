"""``raft-ref prove`` for code of the user's that departs from Raft's rules.

`refutation` searches any variant for a violation, before its proof. If the user's file states rules
of its own, `prove_variant` proves that they imply the properties. A rule that is broken or not
proved may still be harmless. So `with_consequence` then searches for a run that breaks a property.
"""

from collections.abc import Sequence
from contextlib import nullcontext
from dataclasses import replace

from msgspec import structs

from model_check.cli.status_line import live_status
from model_check.core_check.answer import violating_run_answer
from model_check.explain.advice import advice_after_stop
from model_check.output.answer import Answer
from model_check.plan.answer.core import core_plan_answer
from model_check.plan.checking import PlanProgress, PlanSettings, check_by_plan
from model_check.plan.core import CoreSubject
from model_check.plan.features import ALL_FEATURES
from model_check.proof.answer import proof_answer, theorem_answer
from model_check.proof.core.result import CoreProof, CoreVerdict
from model_check.proof.core.subject import ProofSubject
from model_check.proof.failure import prove_or_explain
from model_check.proof.prove import ProofResult
from model_check.proof.report import ProveReport, prove_report
from model_check.proof.variant import PROPERTIES, prove_rules
from model_check.proof.variants.additions import added_classes
from model_check.proof.variants.search import SmallSearch, small_search
from model_check.raft.bounds import Bounds
from model_check.raft.setup import Setup
from model_check.support.deadline import Deadline, enforced
from spec.proof.obligations import Theory
from spec.proof.stated import REPLACEABLE
from spec.proof.variant import VariantTheory
from spec.rules import RULES_BY_ID

_GUIDE = 'see "Replace a rule" in docs/how-to/change-the-protocol.md'


def refutation(
    subject: ProofSubject, sizes: Sequence[int], deadline: Deadline, seed: int
) -> Answer | None:
    """Return the answer if a small ``raft-ref check`` of a variant, with these ``sizes``, finds a
    violation, is stopped, or shows that a proof would say nothing; otherwise None."""
    if not (subject.declares_variant or added_classes(subject)):
        return None
    found = SmallSearch()
    with deadline.interruptible(), enforced(deadline), live_status("searching short runs"):
        found = small_search(subject.named_core, sizes, deadline, seed)
    if found.violation and found.violation.counterexample:
        return violating_run_answer(found.violation.setup, found.violation.counterexample)
    undecided = f"{subject.title} is neither proved nor refuted"
    if deadline.ended:
        why = f"{undecided}: stopped by {deadline.ended}"
        return Answer(verdict="unknown", headline=why, advice=advice_after_stop(deadline.ended, ""))
    # The proof of such a variant has no features either, so it would be one of the plain core.
    if not found.has_called_mutant and added_classes(subject):
        why = f"{undecided}: without features, the core never calls {subject.mutant}"
        return Answer(verdict="unknown", headline=why, advice="raft-ref check tests the features")
    return None


def verdict_of(refuted: Answer) -> CoreVerdict:
    """Return the verdict of a report whose answer is a `refutation`."""
    return "violated" if refuted.causes else "unknown"


def prove_variant(
    core: CoreProof, jobs: int, deadline: Deadline, seed: int
) -> tuple[Answer, ProveReport]:
    """Return the answer and the report on a variant with rules or sizes. ``core`` is the proof that
    its code obeys the rules, without features."""
    stated, solvers = core.subject.stated, core.solvers
    # Raft's own proof also covers other quorums than majorities.
    theory = VariantTheory(stated=stated) if stated.has_formulas else Theory()
    proof = ProofResult((), 0, 0)
    failure = None
    if core.verdict != "violated" and deadline.ended is None:
        with live_status("proving the rules") as update:

            def on_progress(done: int, of: int) -> None:
                update(f"{done} of {of} obligations settled")

            proof, failure = (
                prove_rules(theory, solvers, deadline, seed, on_progress)
                if isinstance(theory, VariantTheory)
                else prove_or_explain(
                    (theory,), PROPERTIES, solvers, jobs, deadline, seed, on_progress
                )
            )
    refuted = failure.obligation.name if failure and failure.example else None
    report = prove_report(proof, PROPERTIES, theory, solvers, seed, None, core, refuted)
    of_rules = proof_answer(proof, PROPERTIES, theory, None, failure, deadline.ended)
    answer = theorem_answer(core, proof, of_rules)
    if failure and core.verdict == "proved":
        own = f"its own {stated.names}" if stated.rules else "the rules"
        answer = replace(
            answer,
            caveats=[],
            headline=f"the code obeys {own}, but that is not proved safe for {stated.clusters}",
            advice=f"make the rule stricter, limit the servers, or add an invariant; {_GUIDE}",
        )
    answer = with_consequence(answer, core, deadline, is_in_doubt=failure is not None)
    if answer.verdict == "violated":
        report = structs.replace(report, verdict="violated")
    return answer, report


def with_consequence(
    answer: Answer, core: CoreProof, deadline: Deadline, *, is_in_doubt: bool = False
) -> Answer:
    """Return ``answer`` with a run that breaks a property of Figure 3, or say that none was found.

    That is searched for if the user's code breaks a rule that a variant may replace, or if the
    variant's own rules are in doubt.
    """
    subject = core.subject
    broken = core.breach.rule if core.breach else None
    is_open = is_in_doubt or (broken in REPLACEABLE and not core.quorums)
    # Only the prover can combine a core with a mutant.
    can_search = subject.named_core.is_own and not (subject.core and subject.mutant)
    if not (is_open and can_search) or deadline.ended:
        return answer
    with live_status("searching for a run that breaks a property"):
        servers = max(len(core.breach.config.servers), 3) if core.breach else None
        harm = _harm(subject, servers, deadline)
    if harm:
        return replace(
            answer, verdict="violated", headline=harm.headline, causes=harm.causes[:1], advice=""
        )
    searched = "no run was found that breaks a property; that does not prove that there is none"
    if broken:
        state = f'state your own rule, by variant = Variant(rules={{"{broken}": ...}})'
        answer = replace(answer, advice=f"if the change is meant, {state}; {_GUIDE}")
    return replace(answer, caveats=[("searched", searched), *answer.caveats])


def _harm(subject: ProofSubject, servers: int | None, deadline: Deadline) -> Answer | None:
    """The answer of a short ``raft-ref check`` without features, if it breaks a property."""
    # Without rules, a run goes on after a breach, and the first finding is the harm itself.
    space = Setup(bounds=Bounds(), ignored=frozenset(RULES_BY_ID))
    checked = CoreSubject(subject.core, subject.mutant, excluded=ALL_FEATURES, space=space)
    if servers and not checked.sizes:
        checked.limit_to((servers,))
    settings = PlanSettings(depth="quick", stop_at_first=True, fail_on="safety", workers=1)
    result = check_by_plan(checked, settings, deadline, nullcontext(PlanProgress()), limit=None)
    if not (result.causes and result.causes[0].worst.names[0] in PROPERTIES):
        return None
    return core_plan_answer(result, str(subject.named_core))
