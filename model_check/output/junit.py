"""An `Answer` as JUnit XML, which CI systems display.

Each search is a test case, which fails if one of its causes fails the check, and is skipped if it
was not completed. A cause that belongs to no search is a case of its own. A last case, ``verdict``,
has the answer without its causes. So the report has a failure or an error exactly if the exit code
is not 0.
"""

from dataclasses import replace
from pathlib import Path
from xml.etree.ElementTree import indent

from junitparser import Error, Failure, Skipped, TestCase, TestSuite

from model_check.output.answer import Answer, SearchCase
from model_check.output.rows import as_line
from model_check.output.text import answer_text, cause_text

SUITE = "raft-ref"
TOLERATED = "passed: no finding of this search is bad enough for --fail-on"


def as_junit(answer: Answer, directory: Path | None = None) -> str:
    """Return the XML. ``directory`` holds the files of the replays, if they are saved."""
    found = {number for search in answer.searches for number in search.causes}
    numbers = range(1, len(answer.causes) + 1)
    others = [SearchCase(f"cause {it}", causes=[it]) for it in numbers if it not in found]
    suite = TestSuite(SUITE)
    suite.add_testcases([_search_case(it, answer, directory) for it in (*answer.searches, *others)])
    suite.add_testcase(_verdict_case(answer))
    indent(suite._elem)
    xml: bytes = suite.tostring()  # type: ignore[no-untyped-call]
    return xml.decode() + "\n"


def _search_case(search: SearchCase, answer: Answer, directory: Path | None) -> TestCase:
    case = TestCase(as_line(search.name), SUITE, round(search.seconds, 3))
    causes = {number: answer.causes[number - 1] for number in search.causes}
    texts = [_cause_text(answer, number, directory) for number in causes]
    if any(cause.fails for cause in causes.values()):
        _set_result(case, Failure, "\n\n".join(texts))
    elif causes:
        case.system_out = "\n".join([TOLERATED, *texts])
    elif search.skipped:
        _set_result(case, Skipped, as_line(search.skipped))
    return case


def _cause_text(answer: Answer, number: int, directory: Path | None) -> str:
    """Return a cause after the line that names its harm, since CI systems list only that line."""
    cause = answer.causes[number - 1]
    first_line = answer.first_line if number == 1 and cause.fails else cause.summary
    return "\n".join([as_line(first_line), *cause_text(number, cause, directory)])


def _verdict_case(answer: Answer) -> TestCase:
    case = TestCase("verdict", SUITE, 0)
    text = "\n".join(answer_text(replace(answer, causes=()), is_capped=False).lines)
    is_explained = any(cause.fails for cause in answer.causes)
    if answer.status == "passed" or (answer.status == "failed" and is_explained):
        case.system_out = text
    else:
        _set_result(case, Failure if answer.status == "failed" else Error, text)
    return case


def _set_result(case: TestCase, kind: type[Failure | Error | Skipped], text: str) -> None:
    """The text goes into both the content, which is all that GitLab shows, and the message, which
    other tools show as the title."""
    result = kind(message=text.partition("\n")[0])
    result.text = text
    case.result = [result]
