"""A program's second vote shows, although its leaders hide that by a no-op, and it tells little."""

import json
from pathlib import Path

import pytest

from model_check.cli.main import run
from tests.support.edits import TextEdit
from tests.support.linux_programs import needs_supervisor, program_harness

pytestmark = [pytest.mark.slow("programs"), needs_supervisor]


@pytest.fixture
def check(tmp_path, monkeypatch, capsys):
    def check(roles, bug):
        files = Path(__file__).with_name("c_server").glob("*.*")
        edit = TextEdit("adapter.py", 'ROLES = ""', f'ROLES = "{roles}"')
        program_harness(tmp_path, files, "gcc -std=gnu23 -O1 -static -o server server.c", [edit])
        with (tmp_path / "raft-ref.toml").open("a") as file:
            file.write('depth = "quick"\nquick_share = 0.25\n')
        monkeypatch.chdir(tmp_path)
        capsys.readouterr()
        run(["conform", "--stop-at-first", f"--option=bug={bug}", "--json", "-"])
        return json.loads(capsys.readouterr().out)

    return check


@pytest.mark.parametrize(
    ("roles", "bug"), [("", "votes-twice"), ("", "vote-not-stored"), ("name", "votes-twice")]
)
def test_a_second_vote_harms_a_client(check, roles, bug):
    report = check(roles, bug)
    assert report["verdict"] == "violates"
    assert report["causes"][0]["violates"] in ("LinearizableReads", "ClientAnswers")


@pytest.mark.parametrize("roles", ["", "bool"])
def test_the_correct_program_passes_with_all_controls(check, roles):
    report = check(roles, "none")
    assert (report["verdict"], report["doubts"]) == ("conforms", [])
    assert [it["noticed"] for it in report["controls"]] == [True] * 3
    assert all(report["scope"]["scenes"][name] for name in ("rivals", "restarted-voter"))
