"""The page "Why Raft is safe" names real invariants and runs, and the tutorials have one order."""

import inspect
import re
from pathlib import Path

import pytest

from model_check.explorer.scenarios import SCENARIOS
from raft_ref import Leader, Receive, Send, step
from spec.proof.invariants import INVARIANTS
from spec.proof.invariants.consequences import CONSEQUENCES
from tests.regenerate.safety_pictures import E, unreachable
from tests.support.explorer import PAGES
from tests.support.markdown import prose
from tests.support.paths import ROOT

PAGE = ROOT / "docs/explanation/why-raft-is-safe.md"
SECTIONS = dict(each.split("\n", 1) for each in prose(PAGE).split("\n## ")[1:])
PROVED = {each.name: each for each in (*INVARIANTS, *CONSEQUENCES)}


@pytest.mark.parametrize("heading", SECTIONS)
def test_each_step_links_to_the_files_that_define_its_invariants(heading: str) -> None:
    named = re.findall(r"`([a-z]+(?:-[a-z]+)+)`(?:\]\((.*?)\))?", SECTIONS[heading])
    assert named
    for name, path in named:
        assert (PAGE.parent / path).resolve() == Path(inspect.getfile(PROVED[name].formula))


@pytest.mark.parametrize("heading", SECTIONS)
def test_each_step_names_runs_and_captions_that_open(heading: str) -> None:
    runs = re.findall(r"`raft-ref explore --open (.+?)`(?:, at \*(.+?)\*)?", SECTIONS[heading])
    assert runs
    for name, label in runs:
        page = PAGES.page(SCENARIOS[name].address_at(label) if label else PAGES.opened(name))
        assert page.captions()[page.address.made].label == label if label else page.here.alarms


def test_the_core_commits_an_entry_that_the_later_leader_of_the_unreachable_state_lacks() -> None:
    s1, s2, *_, s5 = unreachable()
    here = PAGES.page(SCENARIOS["late-commit"].address_at("elected")).here
    config, (index, term) = here.subject.setup.bounds.config, E
    *_, request = (
        each.message
        for each in here.messages
        if (each.message.source, each.message.destination) == (1, 2)
    )
    outputs = step(config(2), s2, Receive(request)).outputs
    (reply,) = (each.message for each in outputs if isinstance(each, Send))
    assert max(each.commit_index for each in unreachable()) == 0
    assert step(config(1), s1, Receive(reply)).state.commit_index == index
    assert isinstance(s5.role, Leader)
    assert s5.log.term_at(index) != s1.log.term_at(index) == term < s5.current_term
