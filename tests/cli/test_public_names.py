"""The names that `model_check` gives its users; its documentation has examples of them."""

import ast
import subprocess
import sys
from pathlib import Path

import model_check


def test_type_checkers_see_the_names_that_there_are() -> None:
    tree = ast.parse(Path(str(model_check.__file__)).read_text("utf-8"))
    (block,) = (each for each in tree.body if isinstance(each, ast.If))
    seen = [each for each in block.body if isinstance(each, ast.ImportFrom)]
    for each in seen:
        for alias in each.names:
            assert getattr(model_check, alias.name).__module__ == each.module
    homes: dict[str, str] = vars(model_check)["_HOMES"]
    names = [alias.name for each in seen for alias in each.names]
    assert sorted(names) == sorted(" ".join(homes.values()).split())


def test_importing_the_package_imports_nothing_else_of_it() -> None:
    done = subprocess.run(
        [sys.executable, "-c", "import model_check, sys; print(*sys.modules)"],
        capture_output=True,
        text=True,
        check=True,
    )
    imported = [each for each in done.stdout.split() if each.startswith(("model_check", "spec"))]
    assert imported == ["model_check"]
