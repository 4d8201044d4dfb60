"""The configuration of Sphinx, for ``docs/build-site``."""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))

project = "raft-ref"
html_title = "raft-ref"
root_doc = "docs/index"
# A page in .md is also read in the repository. One in .myst is only for the site, and may use MyST.
source_suffix = {".md": "markdown", ".myst": "markdown"}
extensions = [
    "myst_parser",
    "sphinx_design",
    "sphinx.ext.autodoc",
    "sphinx.ext.napoleon",
    "docs.site",
]
include_patterns = [
    "README.md",
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "docs/index.myst",
    "docs/**.md",
    "adapters/README.md",
    "model_check/README.md",
    "model_check/a-check-through-the-code.md",
    "model_check/kernel/distributed/README.md",
    "model_check/proof/interpreter/README.md",
    "adapters/libraries/*/README.md",
    "tests/peers/README.md",
    "spec/formats/*.md",
    "tests/peers/**.md",
]
myst_enable_extensions = ["colon_fence"]
myst_heading_anchors = 4
myst_url_schemes = ["http", "https", "mailto", "site"]
highlight_language = "text"
default_role = "code"
autodoc_member_order = "bysource"
exclude_patterns = [".*", "build"]

html_theme = "furo"
html_copy_source = False
html_show_copyright = False
html_favicon = "site/static/logo.svg"
html_static_path = ["site/static", "../model_check/pages/templates/style"]
html_css_files = ["palette.css", "diagram.css", "site.css"]
html_js_files = [("accessibility.js", {"type": "module"})]
pygments_style, pygments_dark_style = "a11y-high-contrast-light", "a11y-high-contrast-dark"

_FROM_PALETTE = {
    "color-background-primary": "paper",
    "color-background-secondary": "panel",
    "color-background-border": "rule",
    "color-foreground-primary": "ink",
    "color-foreground-secondary": "faint",
    "color-foreground-muted": "faint",
    "color-brand-primary": "link",
    "color-brand-content": "link",
    "color-brand-visited": "link",
    "color-problematic": "keyword",
    "font-stack": "sans",
    "font-stack--headings": "serif",
    "font-stack--monospace": "mono",
    "code-font-size": "text-xs",
}
_VARIABLES = {theirs: f"var(--{ours})" for theirs, ours in _FROM_PALETTE.items()}
html_theme_options = {"light_css_variables": _VARIABLES, "dark_css_variables": _VARIABLES}
