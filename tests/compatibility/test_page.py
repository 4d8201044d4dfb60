"""``docs/reference/compatibility.md`` lists the releases and the formats."""

import re

from model_check.kernel import checkpoints
from model_check.stepped.exploring.table_file import TABLE_VERSION
from model_check.stepped.protocol.requests import PROTOCOL_VERSION
from model_check.stepped.vectors.format import FORMAT_VERSION
from raft_ref.cluster.io.rows import FORMAT
from raft_ref.cluster.server import frames
from tests.compatibility import surface
from tests.support.paths import ROOT

PAGE = (ROOT / "docs/reference/compatibility.md").read_text("utf-8")


def rows(heading):
    """The cells of the table whose first row begins so."""
    table = PAGE[PAGE.index(f"| {heading} |") :].partition("\n\n")[0]
    return [[cell.strip() for cell in row.split("|")[1:-1]] for row in table.splitlines()[2:]]


def test_every_release_is_listed_with_its_version():
    *earlier, present = rows("release")
    assert f"version {present[1]}" in surface.package_lines()
    assert {name.strip("`") for name, _, _ in earlier} == surface.recorded().keys()
    for name, version, _ in earlier:
        assert f"version {version}" in surface.recorded()[name.strip("`")]


def test_the_last_version_of_each_format_is_the_present_one():
    latest, name = {}, ""
    for first, version, *_ in rows("format"):
        name = re.sub(r"\[|\]| ?\(.*?\)", "", first) or name
        latest[name] = version
    present = {
        "cluster storage": FORMAT,
        "protocol between servers": frames.VERSION,
        "test vectors": FORMAT_VERSION,
        "adapter protocol": PROTOCOL_VERSION,
        "learnt tables": TABLE_VERSION,
        "checkpoints": checkpoints.FORMAT,
    }
    assert {name: latest[name] for name in present} == {k: str(v) for k, v in present.items()}
