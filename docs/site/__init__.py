"""The Sphinx extension that makes a site of the repository's pages. ``docs/build-site`` runs it.

`transforms`    changes the Markdown pages: links to sources, rules and mutants; diagrams
`api`           the docstrings of the public names
`appendix`      the menu of the findings
`gallery`       the pages of the mutants, the rules and the proof
`liveness`      the pages of the known failures of liveness
`browser`       the explorer, with a Python that runs in the reader's browser
`source_pages`  a page for each file and directory that is linked to
`links`         finds every link of the built site that leads nowhere
"""

from pathlib import Path

from pygments.lexers.special import TextLexer
from sphinx.application import Sphinx
from sphinx.util.logging import getLogger

from docs.site import transforms
from docs.site.api import add_public_names
from docs.site.appendix import add_menu
from docs.site.browser import write_explorer
from docs.site.gallery import write_gallery
from docs.site.links import broken_links
from docs.site.liveness import write_liveness_study
from docs.site.source_pages import write_sources
from model_check.explorer.address import cluster_of
from model_check.explorer.answers import ExplorerPages

_ROOT_PAGE = (
    '<!DOCTYPE html><html lang="en"><title>raft-ref</title><link rel="icon" href="data:,">'
    '<meta http-equiv="refresh" content="0; url=docs/index.html">'
    '<a href="docs/index.html">raft-ref</a></html>\n'
)
"""The site's root, which only leads to the front page of the manual."""


def _finish(app: Sphinx, error: Exception | None) -> None:
    """Write the pages that are not made of Markdown, and check all links."""
    if error is not None or app.builder.format != "html":
        return
    root, site = Path(app.srcdir), Path(app.outdir)
    try:
        write_gallery(site)
        explorer = ExplorerPages()
        write_liveness_study(site, lambda setup, run: explorer.address_of(cluster_of(setup), run))
    except LookupError as stale:
        _fail(app, str(stale))
        return
    write_explorer(root, site, with_python=app.config.with_python)
    write_sources(root, site)
    (site / "index.html").write_text(_ROOT_PAGE)
    for link in broken_links(site):
        _fail(app, f"broken link in {link}")


def _fail(app: Sphinx, message: str) -> None:
    getLogger(__name__).error(message)
    app.statuscode = 1


def setup(app: Sphinx) -> dict[str, bool]:
    """Register the extension."""
    app.add_config_value("with_python", False, "")
    app.add_post_transform(transforms.SiteLinks)
    app.add_post_transform(transforms.RunLinks)
    app.add_post_transform(transforms.NameLinks)
    app.add_post_transform(transforms.FindingDiagrams)
    app.add_directive("run", transforms.RunFigure)
    app.add_lexer("mermaid", TextLexer)
    app.connect("source-read", add_public_names)
    app.connect("source-read", add_menu)
    app.connect("build-finished", _finish)
    return {"parallel_read_safe": True}
