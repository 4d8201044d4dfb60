"""Sphinx reads the pages of the site. `.ci/slow site` builds all of it."""

import subprocess
import sys
from pathlib import Path

from docs.site.appendix import OVERVIEW, PEERS, children
from docs.site.links import broken_links
from tests.support.paths import ROOT


def test_a_broken_link_is_found(tmp_path: Path) -> None:
    links = ("#here", "a.html?x#here", "https://example.org/b", "b.html", "#there", "/a.html")
    (tmp_path / "a.html").write_text("".join(f'<a id="here" href="{each}">' for each in links))
    assert broken_links(tmp_path) == ["a.html: b.html", "a.html: a.html#there", "a.html: a.html"]


def test_a_finding_stands_under_its_library_in_the_menu() -> None:
    names = "etcd-raft", "etcd-answers-a-stale-read", "raft-rs", "raft-rs-lease-read", "raftos-x"
    etcd, stale, raft_rs, lease, raftos = (f"docs/findings/{name}" for name in names)
    pages = etcd, stale, raft_rs, lease, raftos, PEERS, "tests/peers/ra/README", OVERVIEW, "README"
    assert {page: children(page, pages) for page in pages if children(page, pages)} == {
        OVERVIEW: [etcd, raft_rs, PEERS],
        etcd: [stale],
        raft_rs: [lease],
        PEERS: [raftos, "tests/peers/ra/README"],
    }


def test_sphinx_reads_all_pages_without_a_warning(tmp_path: Path) -> None:
    options = ["--builder", "dummy", "--quiet", "--fail-on-warning", "--conf-dir", "docs"]
    command = [sys.executable, "-m", "sphinx", *options, ".", str(tmp_path)]
    subprocess.run(command, check=True, cwd=ROOT)  # noqa: S603
