"""Writes the result of a plan as JUnit XML, with a test case for each search.

A case fails if one of its causes fails the check, and is skipped if its search was not completed.
Further cases list the baseline and the base. If nothing fails, a last case gives the verdict.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from typing import Any
from xml.etree.ElementTree import Element, SubElement, indent, tostring

from model_check.findings.grouping import ViolationGroup
from model_check.output.rows import as_rows
from model_check.plan.notes import profile_notes
from model_check.plan.results import CounterexampleT, SearchFinding
from model_check.plan.verdict import PlanResult
from model_check.present.json.against import AgainstPart
from model_check.present.text.against import against_rows
from model_check.present.text.baseline import baseline_rows

_TOLERATED = "passed: no finding of this search is bad enough for --fail-on"
_NOT_XML = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]")
"""Matches the characters that XML cannot hold, which the tested implementation may print."""


def as_junit(
    result: PlanResult[CounterexampleT],
    describe: Callable[[CounterexampleT, ViolationGroup[Any]], str],
    error: str | None = None,
    against: AgainstPart | None = None,
) -> str:
    """Return the XML for ``result``. ``describe`` gives the text of a finding, and ``error`` is a
    failure of the adapter that drives the implementation."""
    suite = Element("testsuite", name="raft-ref")
    SubElement(
        SubElement(suite, "properties"), "property", name="detection", value=str(result.detection)
    )

    def case(name: str, seconds: float = 0) -> Element:
        return SubElement(suite, "testcase", classname="raft-ref", name=name, time=f"{seconds:.3f}")

    for search_result in result.results:
        element = case(search_result.search.name, search_result.seconds)
        if search_result.findings:
            findings = _with_consequences(result, search_result.findings)
            text = "\n".join(describe(found.counterexample, cause) for found, cause in findings)
            if any(cause.fails for _, cause in findings):
                _add_outcome(element, "failure", text)
            else:
                SubElement(element, "system-out").text = f"{_TOLERATED}\n{text}"
        elif search_result.incomplete is not None:
            _add_outcome(element, "skipped", search_result.incomplete)
    for search in result.planned[len(result.results) :]:
        _add_outcome(case(search.name), "skipped", "not begun")
    known = baseline_rows(
        result.subject.baseline, result.accepted, is_complete=not result.unfinished_searches
    )
    if rows := [*as_rows(known)]:
        SubElement(case("baseline"), "system-out").text = "\n".join(rows)
    _add_base(suite, against)
    if not result.search_findings or result.is_tolerated:
        verdict = case("verdict")
        if (reason := error or result.why_worse_may_be_missed) is not None:
            _add_outcome(verdict, "error", error or f"inconclusive: {reason}")
        SubElement(verdict, "system-out").text = "\n".join(
            [str(result.detection), *map(str, profile_notes(result))]
        )
    return _serialized(suite)


def _with_consequences(
    result: PlanResult[CounterexampleT], findings: Sequence[SearchFinding[CounterexampleT]]
) -> list[tuple[SearchFinding[CounterexampleT], ViolationGroup[Any]]]:
    """Return the later findings that show the consequences of a search's ``findings``, followed by
    ``findings`` themselves; each with its cause."""
    reported = [(finding, cause) for cause in result.causes for finding in cause.findings]
    own = [
        (finding, cause)
        for finding, cause in reported
        if any(finding.counterexample is found.counterexample for found in findings)
    ]
    numbers = {cause.number for _, cause in own}
    consequences = [
        (finding, cause)
        for finding, cause in reported
        if cause.number in numbers and not result.is_found_by_search(finding)
    ]
    return [*consequences, *own]


def error_as_junit(error: str) -> str:
    """Return the XML for a check that could not begin."""
    return causes_as_junit((), error)


def causes_as_junit(
    causes: Sequence[str], error: str | None, against: AgainstPart | None = None
) -> str:
    """Return the XML for a check that has no list of searches: a failure for each bug described in
    ``causes``, or else a single test case for the verdict."""
    suite = Element("testsuite", name="raft-ref")
    for number, text in enumerate(causes, start=1):
        case = SubElement(suite, "testcase", classname="raft-ref", name=f"cause {number}")
        _add_outcome(case, "failure", text)
    _add_base(suite, against)
    if not causes:
        verdict = SubElement(suite, "testcase", classname="raft-ref", name="verdict")
        if error is not None:
            _add_outcome(verdict, "error", error)
    return _serialized(suite)


def _add_base(suite: Element, against: AgainstPart | None) -> None:
    """Add a passing test case that lists the violations which the base has too."""
    if against is not None:
        case = SubElement(suite, "testcase", classname="raft-ref", name="against")
        SubElement(case, "system-out").text = "\n".join(as_rows(against_rows(against)))


def _add_outcome(case: Element, tag: str, text: str) -> None:
    """Mark ``case`` as a failure, an error or skipped. The text goes into both the content, which
    is all that GitLab shows, and the message, which other tools show as the title."""
    SubElement(case, tag, message=text.partition("\n")[0]).text = text


def _serialized(suite: Element) -> str:
    """Return ``suite`` as valid XML text, with its totals filled in."""
    counted = {"tests": "testcase", "failures": "failure", "errors": "error", "skipped": "skipped"}
    suite.attrib |= {name: str(len(list(suite.iter(tag)))) for name, tag in counted.items()}
    indent(suite)
    return _NOT_XML.sub("\ufffd", tostring(suite, "unicode")) + "\n"
