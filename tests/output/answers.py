"""Random answers whose texts are as odd as a user's files and programs can make them."""

from typing import get_args

from hypothesis import strategies as st

from model_check.output.answer import (
    Answer,
    Cause,
    Finding,
    Replay,
    RunStep,
    SearchCase,
    Section,
    Severity,
    SourceLine,
    Table,
)
from model_check.output.verdicts import Status

MARKUP = "<script>"
_WORDS = (
    *("word", "some more words " * 12, "x" * 130, "語" * 60, "[red]", "[/]", ":x:", MARKUP),
    *("\n", "\r", "\t", "\x1b[2J", "\x00", "\ud800", "\u202e", "\uffff", "]]>", "%0A"),
    *("::error::", "##[error]", "y" * 86 + "::error::"),
)
texts = st.lists(st.sampled_from(_WORDS), min_size=1, max_size=5).map(" ".join)
rows = st.lists(st.tuples(st.sampled_from(["limits", "not judged", "note"]), texts), max_size=4)
steps = st.lists(
    st.builds(
        RunStep,
        place=st.integers(1, 99).map(str),
        text=texts,
        mark=st.just("") | texts,
        is_routine=st.booleans(),
        changes=st.lists(texts, max_size=1),
        printed=st.lists(texts, max_size=1),
    ),
    max_size=2,
)
findings = st.builds(
    Finding,
    violates=st.just("VOTE-ONCE"),
    severity=st.sampled_from(get_args(Severity)),
    title=texts,
    rows=rows,
    steps=steps,
    replay=st.none() | st.just(Replay(["raft-ref", "replay", "1.txt"], "1.txt", "run")),
)
sections = st.builds(
    Section,
    title=texts,
    lines=st.lists(texts, max_size=2),
    table=st.none() | st.builds(Table, st.tuples(texts), st.lists(st.tuples(texts), max_size=2)),
)


@st.composite
def answers(draw: st.DrawFn) -> Answer:
    """An answer that a check could give: only a failed one has a cause that fails."""
    status = draw(st.sampled_from(get_args(Status)))
    cause = st.builds(
        Cause,
        findings=st.lists(findings, min_size=1, max_size=2),
        fails=st.booleans() if status == "failed" else st.just(False),
        location=st.lists(st.builds(SourceLine, st.just("a,b.go"), st.just(7), texts), max_size=1),
    )
    causes = draw(st.lists(cause, max_size=2))
    found = st.lists(st.integers(1, len(causes)), max_size=1) if causes else st.just([])
    search = st.builds(SearchCase, texts, st.just(1.0), found, st.just("") | texts)
    return Answer(
        verdict=status,
        headline=draw(texts),
        causes=causes,
        checked=draw(texts),
        caveats=draw(rows),
        advice=draw(texts),
        sections=draw(st.lists(sections, max_size=1)),
        searches=draw(st.lists(search, max_size=2)),
    )
