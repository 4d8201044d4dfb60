"""The pages that ``--html`` writes, in a browser."""

import json
import re
from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

from model_check.cli.main import run
from tests.support.explorer import PAGES, copied, explorer
from tests.support.paths import TESTS
from tests.support.verdict_forms import wire_example

HOSTS = ["10.0.0.1:2380", "10.0.0.2:2380", "10.0.0.3:2380"]
COMMANDS = {
    "edn": ["linearizable", f"{TESTS}/client_histories/added_twice.edn"],
    "history": ["linearizable", f"{TESTS}/client_histories/stale_read.ndjson"],
    "wire": ["wire", "wire"],
    "trace": ["trace", f"{TESTS}/traces/raftos.ndjson"],
    "finding": ["schedule", "run.txt"],
    "proof": ["prove", "core", "--core=variant.py:step", "--jobs=1"],
    "mutants": ["mutants", "--id=vote-forgets-voted-for"],
    "liveness": ["liveness", "--features=none", "--dead=1-2", "--max-log=0"],
}
FORGETFUL = """
import raft_ref
from spec import Variant

variant = Variant(servers=3)

def step(config, state, event):
    is_restart = isinstance(event, raft_ref.Restart)
    return raft_ref.step(config, raft_ref.NodeState() if is_restart else state, event)
"""
# Only a drawing may have to be scrolled sideways.
OFF_SCREEN = """() => [...document.querySelectorAll("main *")].filter((element) => {
    const box = element.getBoundingClientRect();
    return element.checkVisibility() && box.width && (box.left < -1 || box.right > innerWidth + 1)
        && !element.parentElement.closest(".timeline, .run, .scroll, .needs, .wide:has(.needs)");
}).map((element) => element.outerHTML.slice(0, 150))"""


@pytest.fixture(autouse=True)
def _project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    records = map(json.loads, wire_example())
    renamed = (it | {key: HOSTS[it[key]] for key in it.keys() & {"server", "to"}} for it in records)
    Path("wire").write_text("\n".join(map(json.dumps, renamed)))
    Path("variant.py").write_text(FORGETFUL)
    Path("run.txt").write_text(copied(PAGES.answer("open=commit-by-half&copy=schedule").html))


def written(name: str) -> list[str]:
    """Run one of the `COMMANDS`, and return the addresses of its pages."""
    out = Path("out" if name in ("mutants", "liveness") else "out.html").absolute()
    assert run([*COMMANDS[name], f"--html={out}"]) in (0, 1)
    return [path.as_uri() for path in (sorted(out.iterdir()) if out.is_dir() else [out])]


def assert_fits(page: Page, address: str) -> None:
    page.goto(address)
    page.evaluate("document.querySelectorAll('details').forEach((each) => { each.open = true; })")
    for width in (390, 700):
        page.set_viewport_size({"width": width, "height": 800})
        assert page.evaluate(OFF_SCREEN) == [], (address, width)


@pytest.mark.parametrize("name", COMMANDS)
def test_all_text_of_a_page_is_on_a_narrow_screen(page: Page, name: str) -> None:
    for address in written(name):
        assert_fits(page, address)
    if name not in ("mutants", "liveness"):
        expect(page.get_by_role("heading", level=1)).to_contain_text("violated")


def test_all_text_of_the_explorer_is_on_a_narrow_screen(page: Page) -> None:
    with explorer("--wire=wire") as url:
        for query in (url.partition("?")[2], "open=commit-by-half"):
            for view in ("run", "checks", "detail"):
                assert_fits(page, f"{url.partition('?')[0]}?{query}&view={view}")


@pytest.mark.parametrize(("name", "unit"), [("edn", "line"), ("history", "time")])
def test_a_history_has_the_places_that_the_terminal_gives(page: Page, capsys, name, unit) -> None:
    (address,) = written(name)
    start, end = re.findall(rf"\(from {unit} (\d+)\s+to\s+(\d+)\)", capsys.readouterr().out)[-1]
    page.goto(address)
    places = page.locator("tr.alarming td.number").filter(has_text=unit)
    expect(places).to_have_text([f"{unit} {start}", f"{unit} {end}"])


def test_the_arrows_of_a_wire_have_the_names_of_its_text(page: Page) -> None:
    page.goto(*written("wire"))
    expect(page.locator(".proof th text")).to_have_text(HOSTS)
