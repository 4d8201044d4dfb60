"""Replays a saved run, and continues past the violations that the user has accepted.

A *baseline* is the user's list of known findings, which should not fail a check. But a replay stops
at the first violated property, and an accepted one would hide whatever follows it. So
``raft-ref conform`` has `ReplayBaseline` play the run again with that property ignored.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace

from model_check.findings.signature import Baseline, covering
from model_check.stepped.confirming.finding import ReplayedViolation, cut_after, monitored_steps
from model_check.stepped.confirming.promises import promise_findings
from model_check.stepped.confirming.result import ReplayResult
from model_check.stepped.confirming.signatures import signatures_of
from model_check.stepped.setup import AdapterSetup
from spec.monitor.run import rule_violations
from spec.properties import PROPERTY_NAMES


class ReplayBaseline:
    """Applies the ``entries`` of a baseline to one saved run."""

    def __init__(self, entries: Baseline) -> None:
        self.entries = entries
        self.seen: set[int] = set()
        """The indexes of the entries that have accepted a violation."""

    def played_on[R](
        self, play: Callable[[AdapterSetup], R], first: R, replayed: Callable[[R], ReplayResult]
    ) -> R:
        """Return the result of a replay that goes on past accepted violations of properties.

        ``first`` is the result of ``play`` with all checks, and ``replayed`` extracts the run from
        a result. While the run ends at an accepted violation, it is played again with that property
        ignored.
        """
        result = replayed(first)
        violation = result.uncut.violation
        setup = result.setup
        if violation is None or violation.property not in {*PROPERTY_NAMES} - setup.space.ignored:
            return first
        entries = self._covering_entries(ReplayedViolation(result.uncut, None), result)
        self.seen.update(*entries)
        if not all(entries):
            return first
        space = replace(setup.space, ignored=setup.space.ignored | {violation.property})
        return self.played_on(play, play(replace(setup, space=space)), replayed)

    def without_accepted(self, result: ReplayResult, saved: str) -> ReplayResult:
        """Return ``result`` with a finding that is not accepted, if its run has any: preferably a
        violation of ``saved``, the name for which the run was saved."""
        new = []
        for found in _all_findings(result):
            entries = self._covering_entries(found, result)
            self.seen.update(*entries)
            if not all(entries):
                new.append(found)
        result = replace(result, setup=replace(result.setup, baseline=self.entries))
        if not new:
            return replace(
                result, findings=(), breach=None, run=replace(result.uncut, violation=None)
            )
        shown = max(new, key=lambda finding: saved in (finding.label, finding.violation.property))
        if shown.run is result.uncut:
            shown = replace(
                shown, breach=next(filter(None, (finding.breach for finding in new)), None)
            )
        return replace(result, findings=(shown,), breach=shown.breach, run=shown.run)

    def _covering_entries(
        self, finding: ReplayedViolation, result: ReplayResult
    ) -> list[frozenset[int]]:
        """Return, for each signature of ``finding``, the indexes of the entries that cover it. The
        finding is accepted if none of these sets is empty."""
        signatures = signatures_of(finding, result.setup.checker(result.hidden)).of_finding
        return [covering(self.entries, signature) for signature in signatures]


def _all_findings(result: ReplayResult) -> Iterator[ReplayedViolation]:
    """Yield the violation that ends a run, and each breach of a rule or promise in it."""
    run = result.uncut
    setup = result.setup
    if run.violation is not None:
        yield ReplayedViolation(run, None)
    if setup.space.rules:
        for breach in rule_violations(
            run.initial, monitored_steps(run), setup.checker(result.hidden)
        ):
            yield ReplayedViolation(cut_after(run, breach), breach)
    yield from promise_findings(run, setup)
