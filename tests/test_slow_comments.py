"""``.ci/slow`` ignores comments, layout and docstrings, except those that the product reads."""

import inspect
from textwrap import dedent

import click
import pytest

from model_check.cli.main import cli
from model_check.raft.mutants import MUTANTS
from slow_checks.normal_form import normal_form
from spec.proof.invariants import INVARIANTS
from spec.properties import PROPERTY_NAMES
from spec.property_forms import Property
from spec.rules import RULES
from tests.slow.prover.test_edits import EDITS
from tests.support.paths import ROOT


def differ(file, old, new):
    return normal_form(file, old.encode()) != normal_form(file, new.encode())


@pytest.mark.parametrize(
    ("file", "old", "new"),
    [
        ("a.py", "f(1, 'a')", '# why\nf(\n    1,\n    "a",\n)\n'),
        ("a.py", "X = 1", '"Module."\nX = 1\n"Constant."'),
        ("a.py", "def f(): ...", 'def f(): "New."'),
        ("a.py", '@lru_cache(1)\ndef f(): "Old."', '@lru_cache(1)\ndef f(): "New."'),
        ("a.py", "class A(B):\n x: int", 'class A(B):\n "Class."\n x: int\n "Field."'),
        ("a.toml", "a = [1]", "# why\na = [\n  1,\n]"),
        ("a.go", "f('\"')\ng()", "// It's new.\nf('\"') // \"why\"\n\n\tg()\n"),
        ("a.rs", "fn f<'a>(x: &'a str)", "/// New.\nfn f<'a>(x: &'a str) // it's new"),
        ("a.java", "class A {}", "/**\n * New.\n */\nclass A {}"),
    ],
)
def test_an_edit_that_selects_nothing(file, old, new):
    assert not differ(file, old, new)


@pytest.mark.parametrize(
    ("file", "old", "new"),
    [
        ("a.py", "x = '# old'", "x = '# new'"),
        ("a.py", "if x:\n f()\n g()", "if x:\n f()\ng()"),
        ("a.py", "f'{old()}'", "f'{new()}'"),
        ("a.py", "#!/bin/python3\n", "#!/bin/python2\n"),
        ("a.py", "x = (1)", "x = (1"),
        ("a.py", '"Old."\nprint(__doc__)', '"New."\nprint(__doc__)'),
        ("a.py", '@unknown\ndef f(): "Old."', '@unknown\ndef f(): "New."'),
        ("raft_ref/examples/toy.py", "# old", "# new"),
        ("a.toml", "a = 1", "a = true"),
        ("a.toml", "[a]\n[b]", "[b]\n[a]"),
        ("a.go", "//go:build old", "//go:build new"),
        ("a.go", 'f("\\"// old")', 'f("\\"// new")'),
        ("a.go", "f(`\n// old`)", "f(`\n// new`)"),
        ("a.go", "return x", "return\nx"),
        ("a.go", '// old\nimport "C"', '// new\nimport "C"'),
        ("a.rs", 'r#"" // old"#', 'r#"" // new"#'),
        ("a.java", '"""\n" // old"""', '"""\n" // new"""'),
    ],
)
def test_an_edit_that_counts(file, old, new):
    assert differ(file, old, new)


def callbacks(command):
    yield command.callback
    if isinstance(command, click.Group):
        context = click.Context(command)
        for name in command.list_commands(context):
            yield from callbacks(command.get_command(context, name))


def subclasses(base):
    for subclass in base.__subclasses__():
        yield subclass
        yield from subclasses(subclass)


PRINTED = {
    "rules": [rule.predicate for rule in RULES],
    "invariants": [invariant.formula for invariant in INVARIANTS],
    "properties": [kind for kind in subclasses(Property) if kind.__name__ in PROPERTY_NAMES],
    "commands": [*filter(None, callbacks(cli))],
}


@pytest.mark.expensive
@pytest.mark.parametrize("kind", PRINTED)
def test_the_docstrings_that_the_product_prints_count(kind):
    sources = [dedent(inspect.getsource(owner)) for owner in PRINTED[kind] if owner.__doc__]
    sources = [each for each in sources if "__doc__ = " not in each]  # these copy another's
    assert len(sources) > 10
    assert [old for old in sources if not differ("a.py", old, old.replace('"""', '"""!', 1))] == []


@pytest.mark.expensive
def test_the_titles_of_mutants_count():
    paths = (ROOT / "model_check/raft/mutants").rglob("*.py")
    kept = "".join(normal_form(path.name, path.read_bytes()) for path in paths).replace("\\'", "'")
    assert [mutant.id for mutant in MUTANTS.values() if mutant.title[:50] not in kept] == []


def test_the_edits_for_the_prover_still_match_the_text_of_the_core():
    """A new comment or layout can break them, and would not select their slow part."""
    for case in EDITS.values():
        edited = {}
        for file, old, new in case["edits"]:
            text = edited.get(file) or (ROOT / "raft_ref" / file).read_text("utf-8")
            assert text.count(old) == 1, (file, old)
            edited[file] = text.replace(old, new)
