"""The explorer on the site: its page, Pyodide, and the same Python as in ``raft-ref explore``."""

import shutil
from collections.abc import Iterator
from importlib.resources import files
from pathlib import Path
from zipfile import ZIP_DEFLATED, ZipFile

from model_check.explorer.answers import ExplorerPages
from model_check.explorer.server import STATIC

TOOLS = ".site"
"""The directory that ``docs/install-tools`` fills."""
_OURS = ("raft_ref", "spec", "model_check")
_PURE = ("click", "jinja2", "markupsafe", "networkx", "pygments", "rich")
"""Libraries that work without compiled parts. They are copied from this installation."""
_PYODIDE = ("pyodide.mjs", "pyodide.asm.*", "pyodide-lock.json", "python_stdlib.zip")
_LOADING = "Loading Python into this browser. That takes some seconds, and needs JavaScript."
_MISSING = "This site was built without Python for the browser. Run raft-ref explore instead."


def write_explorer(root: Path, site: Path, *, with_python: bool) -> None:
    """Write ``explorer/`` into the site of the repository ``root``."""
    directory = site / "explorer"
    shutil.copytree(STATIC, directory / "static")
    part = f'<div id="explorer"><p id="now">{_LOADING if with_python else _MISSING}</p></div>'
    template = ExplorerPages("reference", site="../").templates.get_template("explorer.html.j2")
    page = template.render(part=part, script="without_server" if with_python else None)
    (directory / "index.html").write_text(page, "utf-8")
    if not with_python:
        return
    (python := directory / "python").mkdir()
    for pattern in _PYODIDE:
        for file in (root / TOOLS / "node_modules/pyodide").glob(pattern):
            shutil.copy(file, python)
    with ZipFile(python / "packages.zip", "w", ZIP_DEFLATED) as archive:
        for package in _packages(root):
            for file in sorted(package.rglob("*")):
                is_native = file.suffix == ".so" and package.name in _PURE
                is_unused = {"__pycache__", "tests"} & {*file.relative_to(package).parts}
                if not is_unused and not is_native:
                    archive.write(file, file.relative_to(package.parent))


def _packages(root: Path) -> Iterator[Path]:
    """The directories of all packages, and those with the licences of the libraries."""
    yield from (root / name for name in _OURS)
    yield from (root / TOOLS / "python").iterdir()
    for name in _PURE:
        package = Path(str(files(name)))
        yield from (package, *package.parent.glob(f"{name}-*.dist-info"))
