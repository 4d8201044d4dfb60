"""The result of a ladder as JUnit XML: a test case for each rung, and one for the verdict."""

from __future__ import annotations

import re
from collections.abc import Callable
from xml.etree.ElementTree import Element, SubElement, indent, tostring

from model_check.ladder.subject import F
from model_check.ladder.text import notes_on_profile
from model_check.ladder.verdict import Climb

_NOT_XML = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]")
"""An adapter may print characters that XML cannot hold."""


def as_junit(result: Climb[F], describe: Callable[[F], str], error: str | None = None) -> str:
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
            texts = [describe(fault.finding) for fault in each.faults]
            _add_outcome(element, "failure", "\n".join(texts))
        elif each.incomplete is not None:
            _add_outcome(element, "skipped", each.incomplete)
    for rung in result.planned[len(result.results) :]:
        _add_outcome(case(rung.name), "skipped", "not begun")
    if not result.faults:
        verdict = case("verdict")
        if (reason := error or result.doubt) is not None:
            _add_outcome(verdict, "error", reason)
        SubElement(verdict, "system-out").text = "\n".join(
            [str(result.detection), *notes_on_profile(result)]
        )
    return _text(suite)


def error_as_junit(error: str) -> str:
    """The XML text for a ladder that could not begin."""
    suite = Element("testsuite", name="raft-ref")
    verdict = SubElement(suite, "testcase", classname="raft-ref", name="verdict")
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
