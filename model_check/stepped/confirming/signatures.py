"""Computes the signatures of a finished run, by which baselines and known bugs identify it.

A *signature* is the name of a violation with the conditions under which it occurred, such as a
restart. `signatures_of` feeds the run's steps to a `BaselineMonitor`, which tracks the conditions.
It returns a signature for each broken rule on the way, and those of the finding itself.
"""

from model_check.findings.monitor import BaselineMonitor
from model_check.findings.promises import PromiseViolation
from model_check.findings.signature import RunSignatures, Signature
from model_check.findings.stall import Stall
from model_check.kernel.monitor import TOTALITY, Violation
from model_check.simulator.consequences.dependence import earlier_corruption
from model_check.stepped.confirming.failures import failure_label
from model_check.stepped.confirming.finding import ReplayedViolation, monitored_steps, taken_steps
from model_check.stepped.protocol.observed import AdapterReplay
from spec.monitor.checker import RuleChecker
from spec.monitor.run import RuleViolation, RunMonitor


def signatures_at_end(monitor: BaselineMonitor, violation: Violation) -> list[Signature]:
    """The signatures of a failure, a stall or a violated property after the last step."""
    if isinstance(violation, Stall):
        return [monitor.of_stall(violation)]
    if isinstance(violation, PromiseViolation):
        return [monitor.of_promise(violation.promise)]
    if violation.property == TOTALITY:
        return [monitor.of_failure(failure_label(violation.explanation))]
    return monitor.of_property(violation.property)


def signatures_in(
    run: AdapterReplay, checker: RuleChecker, corruption: tuple[int, str] | None = None
) -> RunSignatures:
    """The signatures of a run that ends with a violation.

    ``corruption`` is an earlier action's number and the property it breaks. The finding then counts
    as a result of that violation, and gets its signatures.
    """
    assert run.violation is not None
    rules = RunMonitor(run.initial, checker)
    monitor = BaselineMonitor((), len(run.initial))
    breaches = []
    own = list[Signature]()
    for number, step, has_failed in taken_steps(run):
        monitor.add(step)
        for rule, how in () if has_failed else rules.observe(step):
            breach = RuleViolation(number, step.node, rule, how)
            breaches.append((breach, monitor.of_breach(rule, how)))
        if corruption is not None and number == corruption[0]:
            own = monitor.of_property(corruption[1])
    own = own or [each for _, each in breaches if each.violates == run.violation.property][-1:]
    return RunSignatures((*(own or signatures_at_end(monitor, run.violation)),), (*breaches,))


def signatures_of(finding: ReplayedViolation, checker: RuleChecker) -> RunSignatures:
    """Return the signatures of ``finding``. If its run has violated a property earlier
    (`earlier_corruption`), they are the signatures of that violation's cause."""
    run = finding.run
    return signatures_in(
        run, checker, earlier_corruption(run.initial, [*monitored_steps(run)], checker)
    )
