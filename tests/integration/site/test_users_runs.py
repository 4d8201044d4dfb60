"""The explorer on a user's own code and recordings, in a browser."""

import json
import re
import shlex
import shutil
from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

from tests.support.explorer import explorer
from tests.support.paths import PEERS, TESTS
from tests.support.verdict_forms import wire_example

VIEWS = "run", "checks", "detail"


@pytest.fixture(autouse=True)
def _project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def test_recordings_that_show_too_little_are_inconclusive(page: Page) -> None:
    Path("wire").write_text("".join(wire_example()[:8]))
    for option in (f"--trace={TESTS}/traces/etcd.ndjson", "--wire=wire"):
        with explorer(option) as url:
            page.goto(url)
            expect(page.locator("#verdict")).to_contain_text(re.compile("^inconclusive: .*tested"))
            page.keyboard.press("c")
            expect(page.locator("#view")).to_contain_text("--allow-untested")


def test_a_page_says_that_the_code_has_changed_and_how_to_load_it(page: Page) -> None:
    Path("verdict.py").write_text("ANYONE = True\n")
    Path("b.py").write_text(
        "from verdict import ANYONE\n"
        "from raft_ref.election import is_up_to_date as original\n"
        "def is_up_to_date(*arguments): return ANYONE or original(*arguments)\n"
    )
    run = "timeout-1.deliver-1.deliver-3.request-1-v1.timeout-3.timeout-3"
    with explorer("--mutant=b.py:is_up_to_date") as url:
        page.goto(f"{url}&run={run}")
        page.locator("#S1").get_by_role(
            "button", name="From S3: RequestVote of term 2"
        ).first.click()
        expect(page.locator(".broken")).to_contain_text("breaks VOTE-UP-TO-DATE")
        Path("b.py").write_text(Path("b.py").read_text())
        page.reload()
        expect(page.locator("#stale")).to_have_count(0)
        Path("verdict.py").write_text("ANYONE = None\n")
        page.reload()
        expect(page.get_by_role("alert")).to_contain_text("verdict.py has changed")
        command = shlex.split(page.locator("#stale code").inner_text())
    shutil.rmtree("__pycache__", ignore_errors=True)  # it goes by the size and the second
    with explorer(*command[2:]) as url:
        page.goto(url)
        expect(page.locator("#now")).to_contain_text("7 of 7")
        expect(page.locator(".broken")).to_have_count(0)


def test_a_page_says_that_an_adapter_or_a_recording_has_changed(page: Page) -> None:
    shutil.copy(PEERS / "toy/adapter.py", "adapter.py")
    Path("raft.py").touch()
    Path("wire").write_text("".join(wire_example()))
    for file, arguments in (
        ("raft.py", ("--", "python3", "adapter.py")),
        ("wire", ("--wire=wire",)),
    ):
        with explorer(*arguments) as url:
            Path(file).write_text("\n")
            page.goto(url)
            expect(page.get_by_role("alert")).to_contain_text(f"{file} has changed")


def test_a_variant_has_its_servers_and_fields_and_no_bound(page: Page) -> None:
    source = (TESTS / "variants/epochs.py").read_text()
    Path("epochs.py").write_text(source.replace("initial=State(),", "initial=State(), servers=4,"))
    with explorer("--core=epochs.py:step") as url:
        page.goto(f"{url}&run=timeout-1.deliver-1.deliver-2.deliver-4.deliver-5")
        expect(page.locator(".member")).to_have_count(4)
        for epoch in (1, 2, 3):
            page.locator("#S1").get_by_role("button", name="EpochTimeout").click()
            for card in ("[data-server=S1] .badge", "#S1 > .added"):
                expect(page.locator(card).get_by_text(f"epoch = {epoch}")).to_be_visible()
        page.goto(f"{url}&servers=3")
        expect(page.locator(".member")).to_have_count(3)


def test_an_exception_in_a_step_has_its_file_and_line(page: Page) -> None:
    Path("mine.py").write_text("def step(config, state, event):\n    return 1 / 0\n")
    with explorer("--core=mine.py:step") as url:
        page.goto(url)
        page.locator("#timeout-1").click()
        expect(page.locator(".broken")).to_contain_text("ZeroDivisionError")
        expect(page.locator(".traceback")).to_contain_text('mine.py", line 2, in step')


@pytest.mark.parametrize(
    ("labels", "names"),
    [([0, 1, 2], ["S0", "S1", "S2"]), (["10.0.0.1:2380", "10.0.0.2:2380", "10.0.0.3:2380"],) * 2],
)
def test_the_servers_of_a_wire_keep_their_names(page: Page, labels, names) -> None:
    records = map(json.loads, wire_example())
    renamed = (
        it | {key: labels[it[key]] for key in it.keys() & {"server", "to"}} for it in records
    )
    Path("wire").write_text("\n".join(map(json.dumps, renamed)))
    with explorer("--wire=wire") as url:
        page.goto(url)
        expect(page.locator(".broken")).to_contain_text(f"Server {labels[1]} votes for {labels[0]}")
        expect(page.locator(".names b")).to_have_text(names)
        expect(page.locator(".badge").nth(1)).to_contain_text(f"vote {names[2]}")
        for view in VIEWS:
            page.goto(f"{url}&view={view}")
            shown = re.findall(r"\bS\d\b", page.locator("#explorer").text_content() or "")
            assert {*shown} <= {*names}, view


@pytest.mark.parametrize(
    "name", ["hashicorp-raft-applies-what-was-never-committed", "commit-by-half"]
)
def test_a_button_leads_back_to_the_violation(page: Page, name: str) -> None:
    with explorer(f"--open={name}") as url:
        page.goto(url)
        page.keyboard.press("Home")
        expect(page.locator("#now")).to_contain_text(re.compile("^0 of"))
        page.get_by_role("button", name="Violation in step").click()
        expect(page.locator("#explorer > .broken").first).to_contain_text("This step")
