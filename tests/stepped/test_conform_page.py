"""The page of ``raft-ref conform --html``: its contents, and that it needs no other files."""

import base64
import json
import re
import shlex
import sys
from pathlib import Path
from typing import NamedTuple

import pytest

from model_check.cli.main import run
from model_check.stepped.setup import reported_rules
from spec.rules import RULES_BY_ID
from tests.stepped.small import SAMPLE, escalating
from tests.support.page import Page
from tests.support.paths import ROOT, SUPPORT, TESTS

TOY = (sys.executable, str(TESTS / "peers/toy/adapter.py"))
MISBEHAVING = (sys.executable, str(SUPPORT / "misbehaving.py"))

PLAYED = ("play", "--schedules", "mutants", "--workers", "1")
EXPLORE = ("explore", "--eager", "--workers", "1")
EXPLORED = (*EXPLORE, "--max-log", "0", "--script", "timeout 1, timeout 2")
TWO_TERMS = (*EXPLORE, "--values", "1", "--max-term", "2")
TWO_TERMS += ("--script", "timeout 1, request 1, timeout 3")
RESTARTS = (*EXPLORE, "--max-log", "0", "--restarts")
RESTARTS += ("--script", "timeout 1, restart 2, timeout 3, heartbeat 1")


class Judgement(NamedTuple):
    """The exit code of a command, and the files that it wrote."""

    code: int
    path: Path
    schedule: Path
    report: dict[str, object]

    @property
    def page(self) -> Page:
        """The page, which must not refer to anything outside."""
        page = Page(self.path)
        page.assert_needs_nothing()
        assert not re.search("url[(](?!#)", self.path.read_text("utf-8"))
        return page


def judge(directory: Path, *arguments: str, adapter: tuple[str, ...] = TOY) -> Judgement:
    page, report, schedule = (directory / name for name in ("page.html", "report.json", "kept.txt"))
    saved = [] if "replay" in arguments else ["--save-schedule", str(schedule)]
    outputs = ["--html", str(page), "--json", str(report), *saved]
    code = run(["conform", *arguments, *outputs, "--", *adapter])
    return Judgement(code, page, schedule, json.loads(report.read_text()))


def changed_toy(directory: Path, *changes: tuple[str, str]) -> tuple[str, ...]:
    """The toy with some of its text replaced."""
    text = Path(TOY[1]).read_text()
    for old, new in changes:
        assert old in text
        text = text.replace(old, new)
    path = directory / "adapter.py"
    path.write_text(text)
    return sys.executable, str(path)


@pytest.fixture(scope="module")
def played(tmp_path_factory: pytest.TempPathFactory) -> Judgement:
    directory = tmp_path_factory.mktemp("played")
    with escalating():
        return judge(directory, *PLAYED, "--option", "bug=ignores-logs")


@pytest.fixture(scope="module")
def explored(tmp_path_factory: pytest.TempPathFactory) -> Judgement:
    directory = tmp_path_factory.mktemp("explored")
    return judge(directory, *TWO_TERMS, "--option", "bug=ignores-logs")


@pytest.fixture(scope="module")
def replayed(tmp_path_factory: pytest.TempPathFactory, played: Judgement) -> Judgement:
    directory = tmp_path_factory.mktemp("replayed")
    return judge(directory, "replay", str(played.schedule))


# --- contents ------------------------------------------------------------------------------------


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("arguments", "says"),
    [
        (
            PLAYED,
            [f"{len(SAMPLE)} mutants", "No violation found in the runs", "3, replayable"],
        ),
        (EXPLORED, ["Everything within the bounds was explored", "3 servers, terms up to 1"]),
    ],
    ids=["played", "explored"],
)
def test_the_page_of_an_implementation_that_conforms(
    tmp_path: Path, arguments: tuple[str, ...], says: list[str]
) -> None:
    judgement = judge(tmp_path, *arguments)
    page = judgement.page
    assert (judgement.code, judgement.report["verdict"]) == (0, "conforms")
    assert "toy: passed" in page.words
    rules = len(reported_rules(frozenset())) + 2  # the toy also gets TIMER-RESET and TIMER-KEEP
    unsent = len(judgement.report["without_messages"])
    assert bool(unsent) == (arguments == EXPLORED)  # whose script has no heartbeat
    assert all(
        text in page.words
        for text in (
            *says,
            shlex.join(TOY),
            f"{rules - unsent} of {rules}" if unsent else f"all {rules}",
            "LogMatching",
        )
    )
    assert page.having("h1", "alarm") == page.having("rect", "alarming") == 0
    assert "To do it again" not in page.text
    assert "not judged" not in page.text


@pytest.mark.expensive
@pytest.mark.parametrize("how", ["played", "explored", "replayed"])
def test_a_finding_is_shown_with_its_run_and_diagnosis(
    how: str, request: pytest.FixtureRequest
) -> None:
    judgement: Judgement = request.getfixturevalue(how)
    page, report = judgement.page, judgement.report
    findings = report.get("findings", [report.get("finding")])
    assert isinstance(findings, list)
    finding, actions = findings[0], [action for each in findings for action in each["actions"]]
    breach = finding["first_breach"]
    assert judgement.code == 1
    assert "toy: violated" in page.words
    assert "bug=ignores-logs" in page.words
    assert f"SAFETY BUG: {finding['explanation']}" in page.words
    assert "loses a committed entry" in page.words
    rule = RULES_BY_ID["VOTE-UP-TO-DATE"]
    assert (breach["rule"], breach["conjunct"]) == (rule.id, "the candidate's last entry")
    assert f"{rule.statement} ({rule.citation})" in page.words
    broken = f"was {rule.id}, by S{breach['node']} in step {breach['action']}."
    seen = f"expected {breach['expected']} observed {breach['seen']}"
    assert all(text in page.words for text in (broken, seen))
    assert page.having("td", "number") == page.having("g", "dot") == len(actions) > 6


def test_a_run_is_one_picture_and_one_table_with_its_decisive_steps_marked(
    explored: Judgement,
) -> None:
    page = explored.page
    assert [tag for tag, _ in page.tags if tag in ("svg", "table")] == ["svg", "table"]
    assert page.having("tr", "alarming") == 2
    assert page.having("g", "faulty") == 2 + 2  # those steps, and the messages that they receive
    assert page.text.count("S1 becomes leader of term 1") == 1


def test_the_actions_and_the_last_states_are_shown(explored: Judgement) -> None:
    words = explored.page.words
    assert "a client asks S" in words
    assert "role: candidate → leader" in words
    assert re.findall(r"(S\d) \w+ term \d vote \w+ commit \d", words) == ["S1", "S2", "S3"]


def test_each_finding_has_its_run(played: Judgement) -> None:
    findings = played.report["findings"]
    assert isinstance(findings, list)
    assert [each["property"] for each in findings] == [
        "LeaderCompleteness",
        "VOTE-UP-TO-DATE",
    ]
    page = played.page
    assert {"finding-1", "finding-1.2"} <= set(page.values("id"))
    assert page.values("download") == ["1.txt", "1.2.txt"]
    assert "VOTE-UP-TO-DATE is violated" not in page.words, "it is the diagnosis"


# --- replaying a finding -------------------------------------------------------------------------


def test_the_command_on_the_page_replays_the_finding(
    played: Judgement, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    page = played.page
    link = next(each for each in page.values("href") if each.startswith("data:"))
    schedule = base64.b64decode(link.partition("base64,")[2])
    *saved, _checksum = played.schedule.read_bytes().splitlines()
    assert schedule.splitlines() == saved
    command = re.findall("^raft-ref conform replay .*$", page.text, re.MULTILINE)[0]
    monkeypatch.chdir(tmp_path)
    (tmp_path / page.values("download")[0]).write_bytes(schedule)
    assert run(shlex.split(command)[1:]) == 1


@pytest.mark.expensive
def test_the_command_has_the_options_that_the_schedule_lacks(tmp_path: Path) -> None:
    chosen = ["--property", "LogMatching", "--no-rules", "--profile", "etcd"]
    judgement = judge(
        tmp_path, *RESTARTS, *chosen, "--step-timeout", "7.5", "--option", "bug=forgets-vote"
    )
    assert judgement.report["verdict"] == "failed-step"
    words = [*chosen, "--step-timeout", "7.5", "--", *TOY]
    page = judgement.page
    assert f"conform replay 1.txt {shlex.join(words)}" in page.words
    assert "toy: violated" in page.words
    assert "failed-step" not in page.words
    assert "The first rule to be broken" not in page.text
    assert "RuntimeError" in page.text


@pytest.mark.expensive
def test_a_run_that_violates_nothing_any_more(tmp_path: Path) -> None:
    mended = ["--option", "bug=crashes"]
    kept = judge(tmp_path, *EXPLORED, "--option", "bug=votes-twice").schedule
    judgement = judge(tmp_path, "replay", str(kept), *mended)
    assert (judgement.code, judgement.report["verdict"]) == (0, "played")
    words = judgement.page.words
    assert "toy: passed" in words
    assert "saved for VoteOncePerTerm, which does not occur in this replay" in words


# --- unusual adapters ----------------------------------------------------------------------------


@pytest.mark.expensive
def test_text_from_an_adapter_is_escaped(tmp_path: Path) -> None:
    name, kind, argument = "<script>alert(1)</script>", "<u>Ballot</u>", "<img src='x'>"
    adapter = changed_toy(
        tmp_path, ('"name": "toy"', f'"name": "{name}"'), ("RequestVoteReply", kind)
    )
    some = [*EXPLORED, "--no-rules", "--property", "ElectionSafety"]
    judgement = judge(tmp_path, *some, "--option", "bug=votes-twice", adapter=(*adapter, argument))
    assert judgement.report["verdict"] == "violates"
    page = judgement.page
    assert not {"script", "u", "img"} & {tag for tag, _ in page.tags}
    assert f"{name}: violated" in page.words
    assert f"{kind}(term=1, vote_granted=true)" in page.words
    assert shlex.quote(argument) in page.text
    assert page.having("g", "message") >= 4, "messages of unknown kinds are shown, too"


def test_hidden_fields_are_marked_as_not_shown(tmp_path: Path) -> None:
    adapter = changed_toy(
        tmp_path,
        ('"unobservable": []', '"unobservable": ["role", "voted_for"]'),
        ('"voted_for": server.vote, "role": server.role,', ""),
        ('disk.get("term", 0), disk', "0, disk"),
    )
    judgement = judge(tmp_path, *PLAYED, adapter=adapter)
    page = judgement.page
    assert judgement.code == 1
    assert "not judged" in page.text
    assert "VoteOncePerTerm, VOTE-ONCE" in page.words
    assert "voted_for cannot be observed" in page.words
    assert page.text.count("not shown") == 2 * 3
    assert "role not shown" in page.words
    assert "voted for" not in page.text
    of_servers = page.text.partition("The core obeys it in")[0]
    assert "follower" not in of_servers.replace("follower_commit", "")  # a milestone


def test_a_command_line_with_any_bytes_can_be_shown(tmp_path: Path) -> None:
    judgement = judge(tmp_path, *PLAYED, adapter=(*MISBEHAVING, "not-json", "\udcff"))
    assert judgement.code == 3
    words = judgement.page.words
    assert "adapter-failed" in words
    assert str(judgement.report["reason"]) in words
    assert "\\udcff" in words


# --- writing the page ----------------------------------------------------------------------------


@pytest.mark.parametrize(
    "task", [["explore"], ["replay", str(ROOT / "docs/how-to/outdated-candidate.txt")], []]
)
def test_a_path_that_cannot_be_written_is_reported_before_the_work(
    task: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["conform", *task, "--html", "/proc/nowhere", "--", "/no/such/adapter"]) == 2
    assert "cannot write /proc/nowhere" in capsys.readouterr().err


def test_a_page_that_cannot_be_written_in_the_end_is_reported(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*_: object) -> None:
        raise OSError(28, "No space left on device")

    monkeypatch.setattr("model_check.pages.answer.write_answer", fail)
    page = tmp_path / "page.html"
    assert run(["conform", *PLAYED, "--html", str(page), "--", *MISBEHAVING, "not-json"]) == 3
    assert f"cannot write {page}: No space left" in capsys.readouterr().err
