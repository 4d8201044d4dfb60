"""The small changes of a statement include the corrections of usual mistakes."""

import pytest

from model_check.conform.after_proof.changes import HUGE, statements_in


def statements(*lines):
    source = "".join(f"    {line}\n" for line in lines)
    return [*statements_in({"raft.py": f"def handle(self):\n{source}"})]


@pytest.mark.parametrize(
    ("faulty", "correct"),
    [
        ("ok = mine > theirs", "ok = mine != theirs"),
        ("ok = mine is not theirs", "ok = mine != theirs"),
        ("ok = str(mine) < str(theirs)", "ok = mine < theirs"),
        ("ok = is_new or is_free", "ok = is_new and is_free"),
        ("self.commit = max(commit, last)", "self.commit = min(commit, last)"),
        ("save(self.term & 255)", "save(self.term)"),
        ("save(self.log[:BATCH])", f"save(self.log[:{HUGE}])"),
        ("del self.log[index:]", "del self.log[index - 1:]"),
        ("entry = (term, text.strip())", "entry = (term, text)"),
        ("self.match.setdefault(peer, 0)", "self.match[peer] = 0"),
    ],
)
def test_a_variant_corrects_the_mistake(faulty, correct):
    (statement,) = statements(faulty)
    sources = [statement.source_with(change) for change in statement.variants({"BATCH": 16})]
    assert f"def handle(self):\n    {correct}" in sources


def test_a_disabled_statement_does_nothing_or_the_opposite():
    found = statements("if ready:", "    self.vote = 1", "return a < b")
    changes = {it.place.line: str(it.disabled()) for it in found}
    assert changes == {2: "with `not ready`", 3: "without this statement", 4: "with `not a < b`"}


def test_only_an_earlier_computation_feeds_a_statement():
    alias, computed, reader, later = statements("a = self.a", "b = a + 1", "use(a, b)", "b = a * 2")
    assert [it.feeds(reader) for it in (alias, computed, later)] == [False, True, False]
