"""The result of a ladder as JUnit XML: a test case for each rung, and one for the verdict."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from xml.etree.ElementTree import Element, SubElement, indent, tostring

from model_check.findings.cost import Cost
from model_check.ladder.subject import F, RungFault
from model_check.ladder.text import notes_on_profile
from model_check.ladder.verdict import PlanResult
from model_check.present.text.baseline import baseline_rows
from model_check.present.text.summary import as_rows

_NOT_XML = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]")
"""An adapter may print characters that XML cannot hold."""


def as_junit(
    result: PlanResult[F], describe: Callable[[F, Cost | None], str], error: str | None = None
) -> str:
    """The XML text; ``error`` is a fault of the adapter."""
    suite = Element("testsuite", name="raft-ref")
    SubElement(
        SubElement(suite, "properties"), "property", name="detection", value=str(result.detection)
    )

    def case(name: str, seconds: float = 0) -> Element:
        return SubElement(suite, "testcase", classname="raft-ref", name=name, time=f"{seconds:.3f}")

    for each in result.results:
        element = case(each.rung.name, each.seconds)
        if each.faults:
            faults = _with_consequences(result, each.faults)
            text = "\n".join(describe(fault.finding, fault.cost) for fault in faults)
            if any(fault.cost is None or fault.cost.fails for fault in faults):
                _add_outcome(element, "failure", text)
            else:
                SubElement(element, "system-out").text = text
        elif each.incomplete is not None:
            _add_outcome(element, "skipped", each.incomplete)
    for rung in result.planned[len(result.results) :]:
        _add_outcome(case(rung.name), "skipped", "not begun")
    if rows := [
        *as_rows(baseline_rows(result.subject.baseline, result.known, is_complete=not result.left))
    ]:
        SubElement(case("baseline"), "system-out").text = "\n".join(rows)
    if not result.faults or result.is_tolerated:
        verdict = case("verdict")
        if (reason := error or result.doubt_of_tolerance) is not None:
            _add_outcome(verdict, "error", reason)
        SubElement(verdict, "system-out").text = "\n".join(
            [str(result.detection), *notes_on_profile(result)]
        )
    return _text(suite)


def _with_consequences(result: PlanResult[F], faults: Sequence[RungFault[F]]) -> list[RungFault[F]]:
    """``faults`` with their costs, and the runs that searches for their consequences have found."""
    own = [each for each in result.findings if any(each.finding is it.finding for it in faults)]
    costs = [each.cost for each in own]
    more = [each for each in result.findings if each.cost in costs and not result.is_of_rung(each)]
    return [*more, *own]


def error_as_junit(error: str) -> str:
    """The XML text for a ladder that could not begin."""
    return causes_as_junit((), error)


def causes_as_junit(causes: Sequence[str], error: str | None) -> str:
    """The XML text for a check without rungs: a failure for each cause, or else the verdict."""
    suite = Element("testsuite", name="raft-ref")
    for number, text in enumerate(causes, start=1):
        case = SubElement(suite, "testcase", classname="raft-ref", name=f"cause {number}")
        _add_outcome(case, "failure", text)
    if not causes:
        verdict = SubElement(suite, "testcase", classname="raft-ref", name="verdict")
        if error is not None:
            _add_outcome(verdict, "error", error)
    return _text(suite)


def _add_outcome(case: Element, tag: str, text: str) -> None:
    """GitLab shows only the content of the element; other tools show the message as its title."""
    SubElement(case, tag, message=text.partition("\n")[0]).text = text


def _text(suite: Element) -> str:
    counted = {"tests": "testcase", "failures": "failure", "errors": "error", "skipped": "skipped"}
    suite.attrib |= {name: str(len(list(suite.iter(tag)))) for name, tag in counted.items()}
    indent(suite)
    return _NOT_XML.sub("\ufffd", tostring(suite, "unicode")) + "\n"
