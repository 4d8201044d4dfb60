"""An option is declared once: what users type, its check and its place in reports follow."""

from dataclasses import fields
from typing import get_args

import click
import pytest

from model_check.cli.check import check_command
from model_check.cli.conform_explore import conform_explore_command
from model_check.cli.main import run
from model_check.kernel.option import Option, options_of
from model_check.raft.bounds import OF_THE_CORE, Bounds
from model_check.raft.check import Means, Setup
from model_check.trace.check import PROFILE_OF
from model_check.trace.files import TraceFormat

DECLARED: dict[str, tuple[Option, object]] = {
    each.name: (options_of(settings)[each.name], each.default)
    for settings in (Bounds, Setup, Means)
    for each in fields(settings)
    if each.name in options_of(settings)
}
"""By name: each option of `raft-ref check` that is declared, and its default."""
NUMBERS = [name for name, (each, _) in DECLARED.items() if each.least is not None]
NEEDS = [(name, need) for name, (each, _) in DECLARED.items() for need in each.needs]


def parameters(command: click.Command) -> dict[str | None, click.Parameter]:
    return {each.name: each for each in command.params}


@pytest.mark.parametrize("name", DECLARED)
def test_each_is_an_option_with_the_help_text_and_default_of_its_field(name: str) -> None:
    declared, default = DECLARED[name]
    option = parameters(check_command)[name]
    assert isinstance(option, click.Option)
    assert option.help == declared.help
    if not isinstance(default, tuple):
        assert option.default == default


def test_how_the_core_is_configured_is_not_asked_about_other_implementations() -> None:
    names = parameters(conform_explore_command)
    assert [name for name in options_of(Bounds) if name not in names] == list(OF_THE_CORE)


def test_each_bound_stands_in_reports() -> None:
    assert list(Setup(bounds=Bounds()).described_bounds()) == [each.name for each in fields(Bounds)]


@pytest.mark.parametrize("name", NUMBERS)
def test_a_number_below_its_least_value_is_refused(
    name: str, capsys: pytest.CaptureFixture[str]
) -> None:
    least = DECLARED[name][0].least
    assert least is not None
    if name in options_of(Bounds):
        too_low: dict[str, int] = {name: least - 1}
        with pytest.raises(ValueError, match=f"{name} must be at least {least}, not {least - 1}"):
            Bounds(**too_low)  # type: ignore[arg-type] # of whatever type the bound is
    option = f"--{name.replace('_', '-')}"
    assert run(["check", option, str(least - 1)]) == 2
    assert f"Invalid value for '{option}'" in capsys.readouterr().err


@pytest.mark.expensive
@pytest.mark.parametrize(("name", "need"), NEEDS)
def test_an_option_is_refused_without_the_one_that_it_needs(
    name: str, need: str, capsys: pytest.CaptureFixture[str]
) -> None:
    option, (_, default) = f"--{name.replace('_', '-')}", DECLARED[name]
    other = need.partition(" ")[0]
    without = {
        "network fifo": ["--network", "once"],
        "network replayable": ["--network", "once", "--forget"],
        "network replayable or once": ["--network", "fifo"],
        "engine ray": [],
        "engine compiled or ray": ["--engine", "reference"],
        "engine compiled or reference or ray": ["--engine", "symbolic"],
        "disk async": ["--disk", "sync"],
        "reads": [],
        "membership": [],
        "membership joint or both": ["--membership", "single"],
        "reads lease": ["--reads", "index"],
    }.get(need, [f"--no-{other}"])
    is_flag = isinstance(default, bool) or name == "symmetry"
    value = default if isinstance(default, str) else "1"
    assert run(["check", option, *(() if is_flag else (value,)), *without]) == 2
    assert f"needs --{need}" in capsys.readouterr().err


def test_a_setting_of_the_wrong_kind_is_refused_by_name():
    with pytest.raises(TypeError, match="servers must be a number, not '2'"):
        Bounds(servers="2")
    with pytest.raises(ValueError, match="no network 'tcp'; there are replayable, once, fifo"):
        Setup(bounds=Bounds(), network="tcp")


def test_each_trace_format_has_a_default_profile():
    assert PROFILE_OF.keys() == {*get_args(TraceFormat)}
