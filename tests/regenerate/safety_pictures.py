"""The pictures of "Why Raft is safe": the servers at captions of the explorer's scenarios.

Each picture has its own background, so it can be read on a page of either colour.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from model_check.explorer.answers import ExplorerPages
from model_check.explorer.scenarios import SCENARIOS
from model_check.explorer.stories import Story
from model_check.pages.states import term_class
from raft_ref import Follower, Leader, NodeState
from tests.regenerate import Files
from tests.support.paths import ROOT

FOLDER = ROOT / "docs/explanation/pictures"
PALETTE = (ROOT / "model_check/pages/templates/style/palette.css").read_text("utf-8")
WIDTH, TOP, ROW, CELL, LOG = 330, 62, 34, 34, 132
E = 2, 2
"""The index and the term of the entry that the page calls e."""


class Panel(NamedTuple):
    """Five servers under a title."""

    title: str
    servers: Sequence[NodeState]
    groups: Mapping[str, range]
    """Neighbouring servers that get a bracket, by the words beside it."""


def servers_at(scenario: str, label: str) -> tuple[NodeState, ...]:
    """The servers at a caption."""
    return ExplorerPages().page(SCENARIOS[scenario].address_at(label)).here.servers


def unreachable() -> tuple[NodeState, ...]:
    """The servers at *elected*, but with S5 as the leader of term 4, in place of S3."""
    s1, s2, s3, s4, s5 = servers_at("late-commit", "elected")
    assert isinstance(s3.role, Leader)
    s3, s4, s5 = (
        replace(each, persistent=replace(each.persistent, voted_for=5), role=role)
        for each, role in ((s3, Follower()), (s4, Follower()), (s5, s3.role))
    )
    return s1, s2, s3, s4, s5


def _after_the_commit() -> tuple[NodeState, ...]:
    """S1 commits e in term 2, and then S5 asks S3 and S4 for their votes."""
    address = SCENARIOS["late-commit"].address_at("choosable")
    story = Story(address.cluster, address.made)
    story.exchange(1, "2")
    story.elect(5, 3, "34")
    return story.position.servers


def _pictures() -> dict[str, list[Panel]]:
    def panel(scenario: str, label: str, title: str, **groups: range) -> Panel:
        named = {words.replace("_", " "): servers for words, servers in groups.items()}
        return Panel(title, servers_at(scenario, label), named)

    late, low, high = "late-commit", range(1, 4), range(3, 6)
    return {
        "majorities": [
            Panel(
                "Any two majorities meet",
                _after_the_commit(),
                {"stored e": low, "S5 needs three": high},
            )
        ],
        "late-commit": [
            panel(late, "elected", "First, S3 wins term 4", elected_S3=high),
            panel(late, "committed", "Then S1 commits e in term 2", stored_e=low),
        ],
        "too-weak": [Panel("No run reaches this state", unreachable(), {"elected S5": high})],
        "choosable": [
            panel(late, "choosable", "Choosable: S2 may still accept e", could_yet_commit_e=low),
            panel(late, "too late", "Not choosable: three have left term 2"),
        ],
        "figure-8": [
            panel("figure-8", "(c)", "(c) S5 can still win", would_vote_for_S5=range(2, 6)),
            panel("figure-8", "(e)", "(e) S5 can no longer win", refuse_S5=low),
        ],
    }


def _style() -> str:
    colours = {
        name: pair for name, *pair in re.findall(r"--(\w+): light-dark\((#\w+), (#\w+)\)", PALETTE)
    }
    light, dark = (
        f".paper{{fill:{colours['paper'][at]};stroke:{colours['rule'][at]}}}"
        f"text{{fill:{colours['ink'][at]}}}.faint{{fill:{colours['faint'][at]}}}"
        f".line{{stroke:{colours['ink'][at]}}}"
        for at in (0, 1)
    )
    terms = re.findall(r"(\.t\d) \{ --term: (#\w+)", PALETTE)
    fills = "".join(f"{name}{{fill:{colour}}}" for name, colour in terms)
    fixed = f"{fills}.line{{fill:none;stroke-width:2}}text.cell{{fill:#000}}"
    return f"<style>{light}@media(prefers-color-scheme:dark){{{dark}}}{fixed}</style>"


def _text(x: float, y: float, words: object, more: str = "") -> str:
    return f'<text x="{x:g}" y="{y:g}"{more and " "}{more}>{words}</text>'


def _panel(panel: Panel) -> Iterator[str]:
    bold, middle = 'font-weight="bold"', 'text-anchor="middle"'
    longest = max(each.log.last_index for each in panel.servers)
    yield _text(14, 26, panel.title, bold)
    yield _text(LOG - 42, TOP - 10, "index", 'class="faint" font-size="12"')
    for index in range(1, longest + 1):
        x = LOG + CELL * (index - 0.5)
        yield _text(x, TOP - 10, index, f'class="faint" font-size="12" {middle}')
    for server, state in enumerate(panel.servers, start=1):
        y, leads = TOP + ROW * (server - 1), isinstance(state.role, Leader)
        yield _text(14, y + 19, f"S{server}", bold)
        term = f"{'leads' if leads else 'in'} term {state.current_term}"
        yield _text(40, y + 19, term, 'font-size="13"' + ("" if leads else ' class="faint"'))
        for index, entry in enumerate(state.log.entries, start=1):
            x, is_e = LOG + CELL * (index - 1), (index, entry.term) == E
            box = f'x="{x + 2}" y="{y}" width="{CELL - 4}" height="28" rx="3"'
            yield f'<rect class="{term_class(entry.term)}" {box}/>'
            if is_e:
                yield f'<rect class="line" {box}/>'
            yield _text(x + CELL / 2, y + 19, entry.term, f'class="cell" {middle} {bold}')
    for place, (words, group) in enumerate(panel.groups.items()):
        x = LOG + CELL * longest + 6 + 12 * place
        top, height = TOP + ROW * (group[0] - 1), ROW * len(group) - 6
        yield f'<path class="line" d="M{x} {top}h6v{height}h-6"/>'
        for line, part in enumerate(re.findall(r"\S.{0,9}(?!\S)", words)):
            yield _text(x + 13, top + height / 2 + 4 + 15 * line, part, 'font-size="13"')


def picture(panels: Sequence[Panel]) -> str:
    """The panels side by side, as SVG."""
    width, height = WIDTH * len(panels), TOP + ROW * 5 + 8
    lines = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" '
        f'viewBox="0 0 {width} {height}" font-family="sans-serif" font-size="14">',
        "<!-- Written by python -m tests.regenerate safety-pictures -->",
        _style(),
        f'<rect class="paper" x=".5" y=".5" width="{width - 1}" height="{height - 1}" rx="6"/>',
    ]
    for place, panel in enumerate(panels):
        lines += [f'<g transform="translate({WIDTH * place})">', *_panel(panel), "</g>"]
    return "\n".join((*lines, "</svg>\n"))


def files() -> Files:
    """The pictures."""
    for name, panels in _pictures().items():
        yield FOLDER / f"{name}.svg", picture(panels)
