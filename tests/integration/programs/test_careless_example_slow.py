"""A program that relies on what Linux leaves open is reported, and passes without that choice."""

import pytest

from model_check.world.judges.notes import CHOICES
from model_check.world.runs import RunManner, run_and_check
from model_check.world.scenes import scene_seed
from tests.support.linux_programs import example_harness

pytestmark = pytest.mark.slow("programs")


ALL_CHOICES = scene_seed("many-lives")
"""The seed of the scene that has them."""
SEGMENTS = """names = {order}(os.listdir(DIR))
earlier = [it for name in names for it in open(f"{{DIR}}/{{name}}", "rb").read().split(b"\\n")[:-1]]
journal = open(f"{{DIR}}/{{len(names):06}}\""""


def segments(order):
    """Return the edits by which each life has a journal of its own."""
    return [
        ("example.py", 'journal = open(f"{DIR}/journal"', SEGMENTS.format(order=order)),
        ("example.py", "map(json.loads, records)", "map(json.loads, earlier)"),
    ]


BUGS = {
    "directory-order": segments("list"),
    "socket-buffers": [("example.py", "link.sendall(", "link.send(")],
    "short-reads": [
        (
            "example.py",
            "reply = json.loads(lines.readline())",
            "text = link.recv(4096); assert text[-1:] in b'\\n'; reply = json.loads(text)",
        )
    ],
}


@pytest.mark.parametrize("choice", BUGS)
def test_a_bug_needs_its_choice(tmp_path, choice):
    harness = example_harness(tmp_path / "project", *BUGS[choice])
    run = run_and_check(harness, ALL_CHOICES, tmp_path, frozenset())
    assert run.findings
    schedule = run.world.schedule
    assert {it["kind"] for it in schedule.items} >= CHOICES
    others = schedule._replace(items=tuple(it for it in schedule.items if it["kind"] != choice))
    again = run_and_check(harness, ALL_CHOICES, tmp_path, frozenset(), {}, RunManner(others))
    assert (again.findings, again.inconclusive_reason) == ([], "")


def test_a_careful_program_passes(tmp_path):
    harness = example_harness(tmp_path / "project", *segments("sorted"))
    run = run_and_check(harness, ALL_CHOICES, tmp_path, frozenset())
    assert (run.findings, run.inconclusive_reason) == ([], "")
