"""The forms of ``adapter new``, each in a checkout of a user."""

import shlex
from contextlib import chdir

from model_check.adapters.skeletons import SKELETONS
from tests.integration.kits.conftest import CHECKOUTS
from tests.integration.packaging.shell import succeed
from tests.support.projects import git, write

FORMS = (
    *(f"--lang {language}" for language in SKELETONS),
    *(f"--lang {language} --no-kit" for language in CHECKOUTS),
    "--lang go --threads",
    "--program",
)
_SOURCES = CHECKOUTS | {
    "go": {"go.mod": "module example.com/mine\n\ngo 1.22\n", "mine.go": "package mine\n"}
}


def new_project(form, directory, **variables):
    """Run ``raft-ref adapter new FORM`` in a new checkout."""
    words = shlex.split(form)
    with chdir(directory):
        git("init")
        if "--lang" in words:
            write(_SOURCES.get(words[words.index("--lang") + 1], {}))
    succeed(f"raft-ref adapter new {form}", directory, **variables)
