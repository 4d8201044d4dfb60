"""Decides which parts of a finding are accepted: in the baseline, or shown by the base too.

``raft-ref conform`` does not report a violation that the user has listed in the *baseline*, a file
of known findings. Nor does it report an *old* one, which the *base*, the build before the user's
change, has too. A *breach* is a step that breaks one of Raft's rules.

A run may break several rules before its final violation, and `with_accepted_breaches` checks each
breach by itself. For example, if a run breaks an accepted rule and later a new one, the finding
names the new rule.

A new breach may also be irrelevant to an old consequence, such as a lost commit. To find that out,
`AdapterSubject` checks whether the breach survives `shortest_run_to_consequence`.
"""

from contextlib import closing
from dataclasses import replace
from typing import Any

from model_check.findings.promises import is_promise
from model_check.findings.signature import covering
from model_check.plan.adapter.results import search_finding
from model_check.plan.adapter.setups import setup_like
from model_check.plan.results import SearchFinding
from model_check.simulator.run import Run
from model_check.simulator.shorten import shortened
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.confirming.signatures import signatures_of
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.servers.against import ComparedFinding, compare_finding
from model_check.stepped.servers.confirmation import repeated_on
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline
from spec.monitor.checker import RuleChecker


def with_accepted_breaches(
    finding: SearchFinding[ReplayedViolation], setup: AdapterSetup, checker: RuleChecker
) -> SearchFinding[ReplayedViolation]:
    """Return ``finding`` with its signatures, `is_old` and `accepted_breaches` filled in from the
    baseline and the base of ``setup``. It then names the first broken rule that is not accepted."""
    found = finding.counterexample
    signatures = signatures_of(found, checker)
    compared = ComparedFinding(finding.is_old, ())
    if setup.base and not finding.is_old:
        with setup.base.deadline.finishing():
            like_run = setup_like(setup, found.run.initial)
            compared = compare_finding(like_run, found, checker, is_thorough=False)
    accepted = tuple(
        breach
        for breach, signature in signatures.breaches
        if covering(setup.baseline, signature) or breach in compared.old_breaches
    )
    if (setup.baseline or accepted) and found.breach is not None:
        new = (breach for breach, _ in signatures.breaches if breach not in accepted)
        finding = search_finding(
            replace(found, breach=next(new, None)), is_shortened=finding.is_shortened
        )
    return replace(
        finding, signatures=signatures, is_old=compared.is_old, accepted_breaches=accepted
    )


def has_new_breach(finding: SearchFinding[ReplayedViolation]) -> bool:
    """Return whether the run of ``finding`` has a breach that is not accepted."""
    return len(finding.accepted_breaches) < len(finding.signatures.breaches)


def shortest_run_to_consequence(
    finding: SearchFinding[ReplayedViolation], setup: AdapterSetup, deadline: Deadline
) -> Run[Any] | None:
    """Return the run of ``finding``, shortened without regard to the base and the baseline. Return
    None if it only breaks a rule or a promise, or does not recur.

    Ordinary shortening rejects accepted runs, so it keeps a breach that only makes a run look new.
    """
    found = finding.counterexample
    if found.is_broken_rule or is_promise(finding.names[0]):
        return None
    with deadline.finishing():
        servers = AdapterServers(
            replace(setup_like(setup, found.run.initial), baseline=(), base=None)
        )
    with closing(servers):
        with deadline.finishing():
            run = repeated_on(servers, found)
        return shortened(run, deadline) if run else None
