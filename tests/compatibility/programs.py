"""Programs of earlier releases: the snippets of their docs, and the tests that they wrote."""

import doctest
import warnings
from types import ModuleType

from tests.compatibility.surface import RELEASES
from tests.support.markdown import FENCED

SNIPPETS = sorted(RELEASES.glob("*/snippets/*.txt"))
"""The blocks of Python of each page, and of each docstring with examples."""
WITH_SOCKETS = [each for each in SNIPPETS if each.stem in ("live-cluster", "write-a-raft")]

GENERATED = sorted(RELEASES.glob("*/generated_tests/*.py.txt"))
"""The output of ``--show pytest``."""
WITH_ADAPTER = [each for each in GENERATED if each.name.startswith("conform")]


def name_of(path):
    return f"{path.parents[1].name}-{path.name.removesuffix('.txt')}"


def old_forms_allowed():
    return warnings.catch_warnings(action="ignore", category=DeprecationWarning)


def load(path):
    """The names that a program defines."""
    names = {"__name__": __name__}  # `dataclass` needs a module that is imported
    with old_forms_allowed():
        exec(compile(path.read_text("utf-8"), str(path), "exec", dont_inherit=True), names)  # noqa: S102
    return names


def tests_in(path):
    return [value for name, value in load(path).items() if name.startswith("test_")]


def run_snippets(path):
    """Run the blocks of a page in their order, and compare what its sessions show."""
    names = vars(ModuleType(__name__))
    runner = doctest.DebugRunner(optionflags=doctest.ELLIPSIS | doctest.IGNORE_EXCEPTION_DETAIL)
    blocks = [text for _, _, text in FENCED.findall(path.read_text("utf-8"))]
    assert blocks
    with old_forms_allowed():
        for text in blocks:
            if text.startswith(">>> "):
                session = doctest.DocTestParser().get_doctest(text, names, path.name, None, None)
                session.globs = names
                runner.run(session, clear_globs=False)
            else:
                exec(text, names)  # noqa: S102
