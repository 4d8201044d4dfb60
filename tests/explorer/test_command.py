"""``raft-ref explore`` opens what other commands have written, and these read what it copies."""

import asyncio
import json
import re
import shlex
import signal
import socket
import sys
from collections.abc import Callable
from contextlib import closing, nullcontext
from http.client import HTTPConnection
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import pytest
import uvicorn

from model_check.cli.main import run
from model_check.stepped.protocol.core import COMMAND
from tests.stepped.small import small_oracle
from tests.support.explorer import PAGES, copied, verdict_in
from tests.support.paths import PEERS, ROOT
from tests.support.wire_scripts import led

TOY = ("--", sys.executable, str(PEERS / "toy/adapter.py"))
Opened = Callable[..., str]


@pytest.fixture(autouse=True)
def _small():
    with small_oracle():
        yield


@pytest.mark.expensive
@pytest.mark.parametrize("option", ["--json", "--save-schedule"])
def test_a_counterexample_of_check(opened: Opened, tmp_path: Path, option: str) -> None:
    file, mutant = str(tmp_path / "run"), "--mutant=vote-forgets-voted-for"
    assert run(["check", mutant, "--engine=reference", "--network=fifo", option, file]) == 1
    page = opened("--replay", file)
    assert "This step violates ElectionSafety" in page
    assert "network: fifo" in page


@pytest.mark.parametrize(
    ("address", "position"),
    [
        ("http://127.0.0.1:8000/secret/?open=vote-forgets-voted-for", "6 of 6"),
        ("?open=first-commit&at=3", "3 of 9"),
        ("https://example.org/explorer/index.html?run=timeout-1&do=deliver-1#now", "2 of 2"),
        ("run=timeout-1.timeout-2&path=timeout-1&copy=schedule", "1 of 2"),
        (" http://127.0.0.1:8000/secret/\n", "0 of 0"),
    ],
)
def test_any_link_of_the_explorer_opens_again(opened: Opened, address: str, position: str) -> None:
    assert f"<b>{position}:</b>" in opened("--at", address)


def test_a_deviation_of_an_adapter_is_taken_up(opened: Opened, tmp_path: Path) -> None:
    file = tmp_path / "run.txt"
    file.write_text(
        "option mutant=candidate-retries-without-pre-vote\nmanual raft.PreVote raft.PreVoteReply\n"
        "timeout 1\ndeliver raft.PreVote 1 -> 2\ndeliver raft.PreVoteReply 2 -> 1\ntimeout 1\n"
    )
    page = opened("--replay", str(file), "--", *COMMAND)
    assert "needs the deviation retries-without-pre-vote" in page
    assert "breaks PREVOTE-QUORUM" not in page
    assert "breaks PREVOTE-QUORUM" in opened(f"--replay={file}", "--profile=strict", "--", *COMMAND)


@pytest.mark.expensive
def test_a_finding_of_conform(opened: Opened, tmp_path: Path) -> None:
    file = str(tmp_path / "run.txt")
    options = "--schedules=mutants", "--option=bug=votes-twice", f"--save-schedule={file}"
    options += ("--workers=1",)
    assert run(["conform", "play", *options, *TOY]) == 1
    page = opened("--replay", file, *TOY, request="do=restart-1&copy=command")
    assert "breaks VOTE-ONCE" in page
    again = opened(*shlex.split(copied(page))[2:], request="copy=command")
    assert again == page


def test_an_adapter_is_searched_and_its_refusals_have_reasons(opened: Opened) -> None:
    page = opened(*TOY, request="run=timeout-1.timeout-2&search=&goal=election")
    assert "After step 4, a candidate became leader" in page
    assert re.search("It has voted for S. in term 1", page)
    assert 'class="broken"' not in page


def test_a_schedule_with_commands_of_its_own(opened: Opened, tmp_path: Path) -> None:
    (tmp_path / "run").write_text('timeout 1\nsettle\nrequest 1 "a b"\nrequest 1\nsettle\n')
    assert "Entry 1 of term 1, committed, applied: v2" in opened(f"--replay={tmp_path}/run")


def test_an_expectation_that_is_not_met_is_named(opened: Opened, tmp_path: Path) -> None:
    (tmp_path / "run").write_text("timeout 1\nexpect leader 1\nsettle\n")
    for adapter in ((), TOY):
        assert "not met: line 2, expect leader 1" in opened(f"--replay={tmp_path}/run", *adapter)


def test_a_burst_keeps_its_commands(opened: Opened, tmp_path: Path) -> None:
    (tmp_path / "run").write_text("timeout 1\nsettle\nrequest 1 v4 to v6\n")
    assert "request-1-v4.request-1-v5.request-1-v6" in opened(f"--replay={tmp_path}/run")


@pytest.mark.expensive
def test_a_trace(opened: Opened) -> None:
    page = opened(f"--trace={ROOT}/tests/traces/raftos.ndjson", request="at=&only=2")
    assert verdict_in(page).startswith("violated: RESTART-VOTE at line 15")
    assert 'name="do"' not in page


def test_a_wire_opens_at_its_finding(opened: Opened, tmp_path: Path) -> None:
    script = led()
    script.restart(1)
    script.vote(2, 1, 1)
    script.records[-2]["v"]["<i>"] = "<i>"
    (tmp_path / "wire").write_text("\n".join(map(json.dumps, script.records)))
    page = opened(f"--wire={tmp_path}/wire")
    assert "violated: RESTART-VOTE at line 19" in verdict_in(page)
    assert "This step breaks" in page
    assert "<i>=" not in page
    proof = re.findall(r'id="proof-[^>]*value="(\d+)"[^>]*><b>(.*?)</b>', page)
    assert len(proof) == 4
    (restart,) = (at for at, remark in proof if remark == "It restarts.")
    there = opened(f"--wire={tmp_path}/wire", request=f"at={restart}&view=detail")
    assert re.search(r'id="now".*line 16, 1 starts', there)
    assert re.search(r"<title>S0 → S1 RequestVote \([^<]*LastLogIndex=0", there)


@pytest.mark.expensive
@pytest.mark.parametrize("name", ["lost-acknowledgement", "lost-vote", "commit-by-half"])
def test_a_copied_test_fails_only_for_a_violation(name: str, tmp_path: Path) -> None:
    query, is_bug = f"{PAGES.opened(name)}&at=&copy=", name == "commit-by-half"
    (tmp_path / "run").write_text(copied(PAGES.answer(f"{query}scripted+test", True).html))
    assert run(["schedule", f"{tmp_path}/run"]) == int(is_bug)
    names: dict[str, Any] = {}
    exec(copied(PAGES.answer(f"{query}pytest", True).html), names)  # noqa: S102
    (test,) = (names[each] for each in names if each.startswith("test_"))
    with pytest.raises(AssertionError) if is_bug else nullcontext():
        test()


@pytest.mark.parametrize(
    ("arguments", "code", "message"),
    [
        (["--open=nothing"], 2, "there is no scenario"),
        (["--at=run=deliver-1"], 2, "move 1 of the run, deliver-1, is not possible"),
        (["--at=http://127.0.0.1:8000/secret/start"], 2, "holds no run"),
        (["--at=servers=5", "--mutant=commit-by-half"], 2, "the address is not a run of the core"),
        (["--mutant=nothing"], 2, "there is no mutant 'nothing'"),
        (["--mutant=commit-by-half", *TOY], 2, "--mutant does not go with an adapter"),
        (["--profile=etcd"], 2, "--profile does not go with the reference core"),
        (["--replay", __file__], 2, "is not a schedule"),
        (["--trace", __file__], 2, "line 1"),
        (["--wire", pytest.__file__], 2, "no line of a wire"),
        (["--", "false"], 3, "adapter-failed"),
    ],
)
def test_bad_input(
    arguments: list[str], code: int, message: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["explore", "--no-browser", *arguments]) == code
    assert message in capsys.readouterr().err


def test_a_wire_without_servers(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "wire").write_text('{"e": "gap"}\n')
    assert run(["explore", "--no-browser", f"--wire={tmp_path}/wire"]) == 2
    assert "nothing to show" in capsys.readouterr().err


def test_a_port_that_is_taken() -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        assert run(["explore", "--no-browser", f"--port={taken.getsockname()[1]}"]) == 2


@pytest.mark.expensive
def test_nothing_is_served_without_the_secret(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """The server runs in this process, since a new one takes a second to import it."""
    statuses = []

    def visit(url: str) -> None:
        assert url.endswith("/?open=figure-8")
        start = urlsplit(url).path
        assert urlsplit(url).hostname == "127.0.0.1"
        for path in (start, "/static/explorer.js", "/", "/guess/"):
            with closing(HTTPConnection(urlsplit(url).netloc)) as connection:
                connection.request("GET", path)
                statuses.append(connection.getresponse().status)

    async def until_interrupted(_: uvicorn.Server) -> None:
        await asyncio.to_thread(visit, capsys.readouterr().out.split()[0])
        signal.raise_signal(signal.SIGINT)

    monkeypatch.setattr(uvicorn.Server, "main_loop", until_interrupted)
    assert run(["explore", "--no-browser", "--open=figure-8"]) == 0
    assert statuses == [200, 404, 404, 404]
