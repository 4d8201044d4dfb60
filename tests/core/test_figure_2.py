"""Figure 2 by itself: a whole server, without extensions, whose tables are true."""

import ast
import inspect
import re
from dataclasses import replace
from importlib import import_module
from types import ModuleType

import pytest
from hypothesis import given
from hypothesis import strategies as st

import raft_ref
from model_check.raft import strategies
from model_check.raft.strategies.steps import events_at
from raft_ref import (
    Config,
    ContactLost,
    Event,
    MalformedEvent,
    NodeState,
    Receive,
    Restart,
    TimeoutNow,
    figure_2,
)

RULES, CALLS = re.findall(r"^=+ +=+\n(.*?)^=+ +=+$", figure_2.__doc__ or "", re.M | re.S)
"""The two tables of its docstring."""


def names_in(table: str) -> set[str]:
    return {*re.findall(r"`(\w+\.\w+)`", table)}


def imported_by(module: ModuleType) -> dict[str, ModuleType]:
    """By the name that ``module`` imports: the module of `raft_ref` that is or defines it."""
    found = {}
    for statement in ast.walk(ast.parse(inspect.getsource(module))):
        assert not (isinstance(statement, ast.Import) and "raft_ref" in ast.unparse(statement))
        if isinstance(statement, ast.ImportFrom) and "raft_ref" in (statement.module or ""):
            home = import_module(statement.module or "")
            for each in statement.names:
                value = getattr(home, each.name)
                found[each.asname or each.name] = value if inspect.ismodule(value) else home
    return found


def is_extension(module: ModuleType) -> bool:
    return module.__name__.startswith(("raft_ref.extensions.", "raft_ref.reconfiguration"))


def test_it_imports_no_extension() -> None:
    imported = imported_by(figure_2).values()
    assert raft_ref.election in imported
    assert not any(map(is_extension, imported))


def test_it_lists_every_call_by_which_its_modules_reach_an_extension() -> None:
    modules, calls = [figure_2], set()
    for module in modules:
        imported = imported_by(module)
        modules += {each for each in imported.values() if not is_extension(each)} - {*modules}
        extensions = {name for name, each in imported.items() if is_extension(each)}
        assert all(inspect.ismodule(getattr(module, name)) for name in extensions)
        calls |= {
            ast.unparse(each)
            for each in ast.walk(ast.parse(inspect.getsource(module)))
            if isinstance(each, ast.Attribute) and ast.unparse(each.value) in extensions
        }
    assert calls == names_in(CALLS)


def test_each_rule_of_its_table_names_code_that_exists() -> None:
    places = [each.split(".") for each in names_in(RULES)]
    assert len(places) > 20
    assert [
        name for module, name in places if not hasattr(import_module(f"raft_ref.{module}"), name)
    ] == []


@given(st.data())
def test_without_features_the_core_is_figure_2(data: st.DataObject) -> None:
    config = data.draw(strategies.configs())
    state = data.draw(strategies.node_states(config))
    event = data.draw(events_at(config, state))
    expected = raft_ref.step(config, state, event)
    if isinstance(event, Restart):  # Figure 2 does not know that a snapshot is committed
        expected = replace(expected, state=replace(expected.state, commit_index=0, last_applied=0))
    assert figure_2.step(config, state, event) == expected


@pytest.mark.parametrize(
    ("event", "named"),
    [
        (ContactLost(), "ContactLost"),
        (Receive(TimeoutNow(source=2, destination=1, term=1)), "TimeoutNow"),
    ],
)
def test_it_refuses_what_only_an_extension_has(event: Event, named: str) -> None:
    with pytest.raises(MalformedEvent, match=f"^event must be one of Figure 2 .*, not {named}$"):
        figure_2.step(Config(id=1, servers=frozenset({1, 2})), NodeState(), event)
