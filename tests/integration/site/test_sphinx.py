"""Sphinx reads the pages of the site. ``tests/slow/site`` builds all of it."""

import subprocess
import sys
from pathlib import Path

from docs.site.links import broken_links
from tests.support.paths import ROOT


def test_a_broken_link_is_found(tmp_path: Path) -> None:
    links = ("#here", "a.html?x#here", "https://example.org/b", "b.html", "#there", "/a.html")
    (tmp_path / "a.html").write_text("".join(f'<a id="here" href="{each}">' for each in links))
    assert broken_links(tmp_path) == ["a.html: b.html", "a.html: a.html#there", "a.html: a.html"]


def test_sphinx_reads_all_pages_without_a_warning(tmp_path: Path) -> None:
    options = ["--builder", "dummy", "--quiet", "--fail-on-warning", "--conf-dir", "docs"]
    command = [sys.executable, "-m", "sphinx", *options, ".", str(tmp_path)]
    subprocess.run(command, check=True, cwd=ROOT)  # noqa: S603
