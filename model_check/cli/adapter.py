"""``raft-ref adapter``: write an adapter, and test it.

An *adapter* is the user's small program through which ``raft-ref conform`` feeds their Raft one
event at a time. ``adapter new`` is in `adapter_new`. The other subcommands are here.
"""

from dataclasses import dataclass, replace
from pathlib import Path

import click

from model_check.cli.adapter_guide import guide_text
from model_check.cli.adapter_new import new_command
from model_check.cli.answers import give_answer
from model_check.cli.options.adapter import AdapterOptions, refuse_bad_options
from model_check.cli.options.common import answer_html_option, json_option
from model_check.cli.options.groups import group_field, pass_options
from model_check.cli.options.project import chosen
from model_check.cli.options.settings import settings_field
from model_check.cli.status_line import WithSpeed, long_phase
from model_check.cli.verbose import verbose_option
from model_check.conform.adapter_test.answer import adapter_test_answer
from model_check.conform.adapter_test.report import self_test_report
from model_check.raft.bounds import Bounds
from model_check.stepped.self_test.checks import self_test, with_five_servers
from model_check.stepped.self_test.contradictions import with_contradictions
from model_check.stepped.self_test.divergence import with_diverged_logs
from model_check.stepped.self_test.effects import with_effects
from model_check.stepped.self_test.simulation import with_simulation
from model_check.stepped.self_test.visibility import visibility_after
from spec import formats

_PAGES = "protocol", "extensions"


@click.group("adapter", invoke_without_command=True)
@click.pass_context
def adapter_command(context: click.Context) -> None:
    """Write and test an adapter, through which raft-ref conform drives your Raft."""
    if context.invoked_subcommand is None:
        click.echo(context.get_help())


@adapter_command.command("guide")
def guide_command() -> None:
    """Print the guide from your Raft to a verdict in CI."""
    click.echo(guide_text(), nl=False)


adapter_command.add_command(new_command)


@dataclass(frozen=True, kw_only=True)
class _TestOptions:
    bounds: Bounds = settings_field(Bounds(), "servers", "voters")
    adapter: AdapterOptions = group_field(AdapterOptions)


@adapter_command.command("test")
@verbose_option
@pass_options(_TestOptions)
@json_option
@answer_html_option
def self_test_command(
    options: _TestOptions, /, *, json_path: Path | None, html_path: Path | None
) -> int:
    """Test an adapter, not the Raft behind it.

    COMMAND starts the adapter. A few runs cause each event. They are repeated in a new process,
    after resets, server by server, and from other states with the same fingerprint. If the adapter
    simulates, a short simulation is replayed and timed. Without --servers, five servers are tried
    too. The result also says what the adapter does not provide, and how many mutants that hides.

    Exit codes: 0 it passed, 2 usage error, 3 the adapter failed, 4 inconclusive: no leader was
    elected, nothing was committed, a server failed, a declared event has no effect, or the
    reports contradict each other.
    """
    if (target := options.adapter.target).has_threads and target.has_own_adapter:
        from model_check.cli.conform_threads import self_test_threads  # few tests need it

        return self_test_threads(
            target, options.adapter.unbuilt(options.bounds.servers), json_path, html_path
        )
    adapter = options.adapter.with_servers(options.bounds.servers)
    adapter = replace(adapter, voters=options.bounds.voters)
    with long_phase(WithSpeed("testing the adapter")):
        result = with_diverged_logs(with_contradictions(self_test(adapter)))
        result = with_simulation(with_effects(result))
        refuse_bad_options(adapter, result.failure)
        result = result if chosen("servers") else with_five_servers(result)
        visible = visibility_after(result)
    answer = adapter_test_answer(result, visible)
    return give_answer(
        answer, self_test_report(result, visible), json_path=json_path, html_path=html_path
    )


@adapter_command.command("protocol")
def protocol_command() -> None:
    """Print the definition of the adapter protocol."""
    click.echo("\n".join(formats.page(f"adapter_{name}") for name in _PAGES), nl=False)
