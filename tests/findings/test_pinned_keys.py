"""Each place in the source that gives a baseline a word to store still gives the same word.

A new key needs a new line in ``pinned_keys.txt``. If you change a line's word instead, users'
accepted findings become new.
"""

import ast
import re
from collections import Counter
from pathlib import Path

import pytest

from tests.findings.test_keys import sources
from tests.support.paths import ROOT

PINNED = Path(__file__).with_name("pinned_keys.txt")


def strings_in(node):
    """The strings in an expression, with ``*`` for each computed part."""
    if isinstance(node, ast.JoinedStr):
        yield "".join(it.value if isinstance(it, ast.Constant) else "*" for it in node.values)
    elif isinstance(node, ast.Constant) and isinstance(node.value, str):
        yield node.value
    elif not isinstance(node, ast.Expr | ast.Lambda):  # a docstring, or a key for sorting
        for child in ast.iter_child_nodes(node):
            yield from strings_in(child)


def keys_of_findings():
    for kind in "rules", "wire":
        for text in filter(re.compile(r'key=(f?"|[A-Z])').search, sources(kind)):
            for node in ast.walk(ast.parse(text)):
                if isinstance(node, ast.keyword) and node.arg == "key":
                    yield from (f"{kind}: {key}" for key in strings_in(node))
    for key in re.findall(
        r'(?:UnmetGoal|_Demand|StallSymptom)\(\s*"(.*?)"', "".join(sources("goals"))
    ):
        yield f"goals: {key}"
    for key in re.findall(
        r'\.report\w*(?<!Transfer)\([^,()]+, "(.*?)"', "".join(sources("harness"))
    ):
        yield f"harness: {key}"
    for key in re.findall(r'(?:promise\{|reportTransfer\()"(.*?)"', "".join(sources("harness"))):
        yield f"harness: {key}"


def values_of_steps():
    text = (ROOT / "model_check/raft/situations.py").read_text("utf-8")
    classifiers = ast.parse(text[text.index("def situation_of") :])
    return (f"step: {value}" for value in strings_in(classifiers) if value)


@pytest.mark.expensive
def test_the_pinned_keys_are_those_of_the_source():
    pinned = Counter(PINNED.read_text("utf-8").splitlines())
    present = Counter([*keys_of_findings(), *values_of_steps()])
    assert (pinned - present, present - pinned) == ({}, {})


def test_adapters_keep_their_own_words_for_failures_of_a_library():
    """The first words of a failure are its key, also if an adapter has chosen them."""
    released = {
        "openraft/adapter.rs": [
            *("Raft::new returns", "Raft::new fails: {error}"),
            *("RaftCore answers", "RaftCore has stopped: {error}"),
        ],
        "raft_rs/ready.rs": [
            *("a Ready that can be stored", "a compaction of applied entries", "a valid change")
        ],
        "microraft/TaskFailures.java": ["terminated by ", "survived "],
    }
    for file, phrases in released.items():
        text = (ROOT / "adapters/libraries" / file).read_text("utf-8")
        assert [phrase for phrase in phrases if f'"{phrase}"' not in text] == []
