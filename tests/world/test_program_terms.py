"""The user of a program reads only names that `Program` has."""

import ast
import re
from pathlib import Path

import pytest

from model_check.adapters import SOURCES
from model_check.recorded.threaded.program_terms import in_program_terms

_OF_GO = re.compile(
    r"\b(?:Config|Raft|Server|State|s)\.[A-Z]|goroutine|start function|Try[A-Z]|a State\b"
    r"|\b(?:Appl(?:y|ied)|Restore|Command|Value|Read|Write|Log|Role|Resets|Snapshots)\b"
)
_UNREACHABLE = re.compile(
    r"MarkDamaged|ApplyAt has|FirstIndex|goroutines\.Field|BarePOSIX|spins in|goroutines\.live"
    r"|Apply also gets|call Apply only|or report the Log|ReadFrom|State.Commit"
    r"|^raftref/|\\ngoroutine "
)
"""Matches the texts on parts that no program has, and those that are not shown."""


def texts():
    for path in (SOURCES / "kits/goroutines").glob("[wn]*/*.go"):
        if path.parent.name in ("world", "network") and not path.stem.endswith("_test"):
            code = re.sub(r'(?m)^\s*//.*|"\s*\+\n\s*"', "", path.read_text())
            literals = re.findall(r'"((?:[^"\\\n]|\\.)*)"', code)
            yield from (it.replace('\\"', '"') for it in literals)
    judges = "world/scope", "world/effects", "world/judges", "controls", "batch"
    names = "conform/threads", "conform/output/views/scope"
    for name in *names, *(f"recorded/threaded/{it}" for it in judges):
        tree = ast.parse((Path(__file__).parents[2] / f"model_check/{name}.py").read_text())
        docstrings = {it.value for it in ast.walk(tree) if isinstance(it, ast.Expr)}
        constants = (it for it in ast.walk(tree) if isinstance(it, ast.Constant))
        yield from (str(it.value) for it in constants if it not in docstrings)


@pytest.mark.expensive
def test_no_text_of_the_world_or_its_judges_keeps_a_name_of_go():
    shown = [it for it in texts() if " " in it and not _UNREACHABLE.search(it)]
    assert sum(bool(_OF_GO.search(it)) for it in shown) > 30
    left = {it for it in map(in_program_terms, shown) if _OF_GO.search(it)}
    assert left == {"give a State with "}  # its parts follow; see the next test


@pytest.mark.parametrize(
    ("text", "worded"),
    [
        (
            "give a State with Term, Role, Log, Commit",
            "let Program.state return the term and the role",
        ),
        ("give a State with Log, Commit", ""),
        ("give Read or Applied", "define Program.read"),
        ("remove Resets from Config.Without", "remove resets from Program.without"),
        ("goroutines pause at random", "threads pause at random"),
        ("set Raft.CompareAndSet", "define Program.compare_and_set"),
    ],
)
def test_advice_names_the_parts_of_a_program(text, worded):
    assert in_program_terms(text) == worded


def test_the_words_of_a_server_stay():
    text = "server 1 exits: Config.Heartbeat is too long in goroutine 7 of Raft.Step"
    assert in_program_terms(text) == text
