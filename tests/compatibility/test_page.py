"""``docs/reference/compatibility.md`` lists the public names, the releases and the formats."""

import re
from importlib import import_module

from model_check.kernel import checkpoints
from model_check.oracle.adapter.requests import PROTOCOL_VERSION
from model_check.oracle.learn.table_file import TABLE_VERSION
from model_check.oracle.vectors.format import FORMAT_VERSION
from raft_ref.cluster.io.rows import FORMAT
from raft_ref.cluster.server import frames
from tests.compatibility import surface
from tests.support.paths import ROOT

PAGE = (ROOT / "docs/reference/compatibility.md").read_text("utf-8")


def rows(heading):
    """The cells of the table whose first row begins so."""
    table = PAGE[PAGE.index(f"| {heading} |") :].partition("\n\n")[0]
    return [[cell.strip() for cell in row.split("|")[1:-1]] for row in table.splitlines()[2:]]


def quoted(cell):
    return re.findall(r"`(.*?)`", cell)


def test_the_public_names_are_those_of_the_surface_and_each_imports():
    listed = {
        module: quoted(names) for _, modules, names in rows("for") for module in quoted(modules)
    }
    for module, names in listed.items():
        imported = import_module(module)
        assert [name for name in names if not hasattr(imported, name)] == []
    entries = {f"{module}:{','.join(names)}".rstrip(":") for module, names in listed.items()}
    assert entries == set(surface.PUBLIC)


def test_every_package_that_exports_names_is_public():
    packages = {name for name, path in surface._files().items() if path.name == "__init__.py"}
    exporting = {name for name in packages if hasattr(import_module(name), "__all__")}
    defining = {name for name in packages if name.startswith("spec") and [*surface._defined(name)]}
    assert {"raft_ref", "spec.rules"} <= exporting | defining <= set(surface.PUBLIC)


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
