"""Each option has the type that its command declares for it.

mypy checks how a command uses its options, but cannot know what click passes to it.
"""

import inspect
from dataclasses import dataclass, field, fields, is_dataclass, make_dataclass
from importlib import import_module
from pathlib import Path
from types import NoneType, UnionType
from typing import Literal, TypeAliasType, get_args, get_origin, get_type_hints

import click
import pytest

from model_check.cli.main import _PLACES
from model_check.cli.options.groups import names_in, option_field, pass_options
from model_check.cli.options.profile import ProfileOption
from model_check.cli.options.settings import settings_field
from model_check.cli.options.usage import given
from model_check.kernel.option import options_of
from model_check.raft.bounds import Bounds
from spec.monitor.profiles import Profile


def commands():
    for words, place in _PLACES.items():
        module, _, name = place.partition(":")
        command = getattr(import_module(module), name)
        yield words, command
        for word, each in getattr(command, "commands", {}).items():
            yield f"{words} {word}", each


def declared_types(command):
    """By the name of a parameter: the type of the argument or field that gets its value."""
    function = inspect.unwrap(command.callback)
    hints, types = get_type_hints(function), {}
    for name, each in inspect.signature(function).parameters.items():
        assert each.kind is not each.VAR_KEYWORD, f"**{name} takes options as a dictionary"
        if each.kind is each.POSITIONAL_ONLY and is_dataclass(hints[name]):
            types |= types_in(hints[name])
        elif hints[name] is not click.Context:
            types[name] = hints[name]
    return types


def types_in(group):
    hints, types = get_type_hints(group), {}
    for each in fields(group):
        alone = make_dataclass("Alone", [(each.name, object, field(metadata=each.metadata))])
        names, hint = names_in(alone), hints[each.name]
        if is_dataclass(hint) and options_of(hint):  # settings
            types |= {name: get_type_hints(hint)[name] for name in names}
        elif is_dataclass(hint):
            types |= types_in(hint)
        elif len(names) == 1:
            types[names[0]] = hint
        else:  # a mapping of those that are given
            types |= dict.fromkeys(names, get_args(hint)[1] | None)
    return types


def alternatives(hint):
    """The classes and literal values that a type allows; for a tuple, those of its items."""
    if isinstance(hint, TypeAliasType):
        return alternatives(hint.__value__)
    if isinstance(hint, UnionType):
        return frozenset().union(*map(alternatives, get_args(hint)))
    if get_origin(hint) is Literal:
        return frozenset(get_args(hint))
    if get_origin(hint) is tuple and get_args(hint)[-1] is ...:
        return frozenset({(alternatives(get_args(hint)[0]), ...)})
    return frozenset({hint})


def passed_types(parameter):
    """The `alternatives` that the declared type may have."""
    if inspect.isfunction(parameter.callback) and (hints := get_type_hints(parameter.callback)):
        return [alternatives(hints["return"])]
    kind = parameter.type
    classes = {
        click.types.BoolParamType: bool,
        click.types.IntParamType: int,
        click.types.FloatParamType: float,
        click.Path: Path if getattr(kind, "type", None) is Path else str,
        ProfileOption: Profile,
    }
    plain = next((value for each, value in classes.items() if isinstance(kind, each)), str)
    types = [frozenset({plain}), *([frozenset(kind.choices)] if hasattr(kind, "choices") else [])]
    if parameter.multiple or parameter.nargs == -1:
        return [frozenset({(each, ...)}) for each in types]
    default = parameter.to_info_dict()["default"]
    may_lack = not parameter.required and (default is None or callable(default))
    return [each | {NoneType} if may_lack else each for each in types]


def mistyped(command):
    types = declared_types(command)
    passed = [each for each in command.params if each.expose_value]
    assert types.keys() == {each.name for each in passed}
    return [
        each.name for each in passed if alternatives(types[each.name]) not in passed_types(each)
    ]


COMMANDS = dict(commands())


@pytest.mark.expensive
@pytest.mark.parametrize("words", COMMANDS)
def test_click_passes_each_option_as_the_type_that_is_declared(words):
    assert mistyped(COMMANDS[words]) == []


@dataclass(frozen=True, kw_only=True)
class Wrong:
    right: int = option_field("--right", default=1)
    number: str = option_field("--number", default=1)
    lacking: int = option_field("--lacking", type=int)
    repeated: str = option_field("--repeated", multiple=True, default=["a"])
    word: Literal["a"] = option_field("--word", type=click.Choice(["a", "b"]), default="a")


def test_a_wrong_declaration_is_noticed():
    @click.command()
    @pass_options(Wrong)
    def command(options: Wrong, /):
        pass

    assert mistyped(command) == ["number", "lacking", "repeated", "word"]


@dataclass(frozen=True, kw_only=True)
class Small:
    bounds: Bounds = settings_field(Bounds(servers=2), "servers", "restarts", "max_restarts")


@click.command()
@pass_options(Small)
@click.option("--ask", default="servers")
def small(options: Small, /, *, ask: str):
    return options.bounds, given(ask)


def test_settings_arrive_as_one_value_beside_other_options():
    assert small.main([], standalone_mode=False) == (Bounds(servers=2), [])
    bounds, written = small.main(["--restarts", "--ask=restarts"], standalone_mode=False)
    assert (bounds, written) == (Bounds(servers=2, restarts=True), ["--restarts/--no-restarts"])


def test_asking_for_a_parameter_that_the_command_lacks_is_an_error():
    with pytest.raises(KeyError, match="max_term"):
        small.main(["--ask=max_term"], standalone_mode=False)


@pytest.mark.parametrize("words", COMMANDS)
def test_a_report_that_cannot_be_written_is_refused(words, tmp_path):
    command, path = COMMANDS[words], tmp_path / "missing" / "report.json"
    for option in (each for each in command.params if "--json" in each.opts):
        with pytest.raises(click.ClickException, match="cannot write"):
            option.type.require_usable(path)
