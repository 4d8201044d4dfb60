"""``raft-ref prove adapter``: prove a user's Raft in Python, through its adapter.

The user need not write ``adapter``: `ProveGroup` adds it to ``raft-ref prove -- COMMAND``, and to a
bare ``raft-ref prove`` in a project with a Python adapter.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from itertools import takewhile
from pathlib import Path

import click

from model_check.cli.answers import give_answer
from model_check.cli.github import github_option
from model_check.cli.options.adapter import AdapterOptions, refuse_bad_options
from model_check.cli.options.budget import deadline_of, max_seconds_option
from model_check.cli.options.building import build_session
from model_check.cli.options.common import html_option, json_option
from model_check.cli.options.groups import group_field, option_field, parameter_field, pass_options
from model_check.cli.options.profile import PAPER_OR_HARMLESS, profile_option
from model_check.cli.options.project import is_in_python_project
from model_check.cli.options.settings import NETWORK, completed_setup, settings_field
from model_check.cli.options.values import CountOption
from model_check.cli.output_files import OutputFile
from model_check.cli.progress import ShownProgress
from model_check.cli.prove_core import parse_sizes, require_installed
from model_check.cli.saving import SavedRuns, prepare_saving, run_paths, save_runs
from model_check.cli.verbose import verbose_option
from model_check.conform.proving.answer import proof_answer
from model_check.conform.proving.check import ProofOptions, not_provable, prove_adapter
from model_check.conform.proving.outcome import DEFAULT_SIZES, feature_key
from model_check.conform.proving.report import proof_report
from model_check.output.files.kinds import JUNIT
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.stepped.setup import AdapterSetup
from model_check.support.machine import cores
from spec.monitor.profiles import Profile

_NOT_FOR_ADAPTER = frozenset(
    {"--rules-only", "--without", "--without-invariant", "--extended", "--no-extended"}
    | {"--core", "--mutant", "-h", "--help", "--help-all"}
)
"""The options of ``prove`` that ask for something else than a project's Raft."""


def _parse_features(_context: object, _option: object, lists: Sequence[str]) -> frozenset[str]:
    return frozenset(feature_key(name) for each in lists for name in each.split(","))


@dataclass(frozen=True, kw_only=True)
class _ProveOptions:
    adapter: AdapterOptions = group_field(AdapterOptions)
    servers: tuple[int, ...] = option_field(
        "--servers",
        metavar="N,...",
        callback=parse_sizes,
        help=f"The sizes of cluster to prove; by default {','.join(map(str, DEFAULT_SIZES))}, or "
        "the adapter's fixed_servers.",
    )
    allow_unproved: frozenset[str] = option_field(
        "--allow-unproved",
        metavar="FEATURE,...",
        multiple=True,
        callback=_parse_features,
        help="Pass even if the proof does not cover these features of the adapter, such as "
        "disk-errors. The verdict still names them.",
    )
    workers: int | None = option_field(
        "--workers",
        "--jobs",
        type=CountOption(1, 64),
        help="How many sizes are proved at once; by default, one per processor.",
    )
    max_seconds: float | None = parameter_field(max_seconds_option)
    seed: int = option_field(
        "--seed", type=click.IntRange(0), default=0, help="Random seed of the search for a run."
    )
    space: Setup = settings_field(Setup(bounds=Bounds(), rules=True), *NETWORK)
    profile: Profile | None = parameter_field(profile_option(PAPER_OR_HARMLESS))
    schedule_path: str | None = option_field(
        "--save-schedule",
        type=SavedRuns(),
        metavar="FILE|DIR/",
        help="Write the run to a bug to this file or directory, for raft-ref conform replay.",
    )
    json_path: Path | None = parameter_field(json_option)
    html_path: Path | None = parameter_field(html_option("the verdict, and a diagram of any run"))
    junit_path: Path | None = option_field(
        "--junit",
        type=OutputFile(JUNIT),
        help="Write the result to this file as JUnit XML, with a test case for each size.",
    )


@click.command(
    "adapter",
    epilog="--network and --profile apply only to the search for a run. The proof is always for "
    "the rules of the paper, on a network that may lose, repeat and reorder messages.",
)
@verbose_option
@github_option
@pass_options(_ProveOptions)
def adapter_command(options: _ProveOptions, /) -> int:
    """Prove that your Raft in Python is safe, for unbounded terms and logs.

    COMMAND starts the adapter that raft-ref conform takes, a subclass of AdapterServer. Without it,
    raft-ref.toml names the adapter. The prover runs your code on symbolic values, infers its
    invariants, and shows that every step obeys the rules. Where that fails, it searches for a run
    of a real cluster. Needs raft-ref[proof].

    Exit codes: 0 proved; 1 violated: a real run breaks a rule, or raises an exception; 2 usage;
    3 the adapter failed; 4 inconclusive: neither, or the proof does not cover a feature.
    """
    target = options.adapter.target
    if not target.description:
        raise click.UsageError(
            "name your adapter, as in -- python adapter.py, or in a raft-ref.toml"
        )
    if target.library_part or target.has_threads:  # before a build of minutes
        raise not_provable(target)
    require_installed(("z3",))
    prepare_saving(options.schedule_path)
    adapter = options.adapter.with_servers((options.servers or DEFAULT_SIZES)[0])
    profile = options.profile or target.first_profile(adapter.options)
    setup = AdapterSetup(
        adapter=adapter, space=completed_setup(options.space, Bounds()), profile=profile
    )
    how = ProofOptions(
        sizes=options.servers,
        allowed=options.allow_unproved,
        workers=options.workers or cores(),
        seed=options.seed,
        limit=options.profile,
    )
    deadline = deadline_of(options.max_seconds)
    outcome = prove_adapter(setup, how, build_session(), ShownProgress(), deadline)
    search = outcome.search
    if search:
        refuse_bad_options(adapter, search.failure)
    exit_code = give_answer(
        proof_answer(outcome, run_paths(search, options.schedule_path) if search else {}),
        partial(proof_report, outcome),
        json_path=options.json_path,
        html_path=options.html_path,
        junit_path=options.junit_path,
    )
    if search:
        save_runs(search, options.schedule_path)
    return exit_code


# They are parsed only to say that no shipped library can be proved.
for _option in adapter_command.params:
    if isinstance(_option, click.Option) and _option.name in ("library_name", "source"):
        _option.hidden = True


class ProveGroup(click.Group):
    """The command ``prove``, which is ``prove adapter`` wherever the user means their own Raft."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Parse the `completed` arguments."""
        return super().parse_args(ctx, self.completed(args))

    def completed(self, arguments: list[str]) -> list[str]:
        """Return ``arguments``, after the word ``adapter`` if they are meant for that subcommand.

        They are if they have a command or an option that only it takes. In a project with a Python
        adapter, they are unless an option asks for the core or the rules.
        """
        words = [*takewhile(lambda word: word != "--", arguments)]
        if not self.commands.keys().isdisjoint(words):
            return arguments
        flags = {word.partition("=")[0] for word in words if word.startswith("-")}
        own_flags = _flags_of(adapter_command) - _flags_of(self)
        may_be_adapter = flags.isdisjoint(_NOT_FOR_ADAPTER)
        ends_with_script = words and words[-1].endswith(".py")
        has_command = ends_with_script and (may_be_adapter or not words[0].startswith("-"))
        names_adapter = words != arguments or has_command or flags & own_flags
        if names_adapter or (may_be_adapter and is_in_python_project()):
            return ["adapter", *arguments]
        return arguments


def _flags_of(command: click.Command) -> set[str]:
    return {flag for each in command.params for flag in (*each.opts, *each.secondary_opts)}
