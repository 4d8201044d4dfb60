"""Loads the Raft under test that ``--library`` names: a release or a checkout of a known library.

raft-ref ships its *adapter*, the program through which the checker drives the library's servers. A
`Target` is the interface that checks use, and its *base* is the version from before a change.

`load_library` fills in a `Target` from the library's manifest. Nothing is built until a method asks
`library_command`, which builds each version once in a session. The base of ``--against`` is another
build of the same library. If the user has copied the adapter and the copy does not fit the base,
the base gets the shipped adapter.
"""

import shlex
from collections.abc import Iterable, Mapping, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, replace
from functools import partial

from msgspec import structs

from model_check.building.base import BuiltBase, ChosenBase
from model_check.building.build import built
from model_check.building.catalogue import LibraryChoice
from model_check.building.coverage.jacoco import JacocoMeter
from model_check.building.coverage.llvm import LlvmMeter
from model_check.building.coverage.meter import CoverageMeter, ProbeMeter, ToolMeter
from model_check.building.errors import TargetError
from model_check.building.known_bugs import signatures_of
from model_check.building.library_part import LibraryPart
from model_check.building.loaders.library_base import choose_base, with_adapters
from model_check.building.loaders.library_build import library_build, library_sources
from model_check.building.probed import ProbedBuild
from model_check.building.session import BuildSession
from model_check.building.target import Target
from model_check.building.toolchain import Instrumentation
from model_check.building.transfer import installer_of
from model_check.kernel.distributed.pool import sent_to_actors
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.settings import BASE
from model_check.stepped.self_test.checks import self_test
from spec.monitor.profiles import Profile, profile_named

_TOOL_METERS: Mapping[str, type[ToolMeter]] = {"rust": LlvmMeter, "java": JacocoMeter}
"""The languages in which a library's probes are too coarse for coverage: they only follow opening
braces."""


def load_library(choice: LibraryChoice) -> Target:
    """Return the target of ``--library`` and ``--source``."""
    library = choice.library
    return _LibraryTarget(
        choice=choice,
        name=choice.name,
        title=str(choice),
        arguments=choice.arguments,
        description=shlex.join(choice.arguments),
        library_part=LibraryPart(**structs.asdict(choice)),  # a report takes no subclass
        version=choice.version,
        package=library.package,
        has_threads=library.has_threads,
        unusual_conditions=frozenset(library.unusual_conditions),
        limits=library.limits,
        disk_faults=library.disk_faults,
        quick_share=library.quick_share,
        implied_profile=library.profile,
        profile_is_complete=True,
        # A native program is at full speed within milliseconds, but a JVM is not.
        reuses_processes=library.language == "java",
        has_sources=True,
        is_editable=choice.source is not None,
        has_own_adapter=False,
        known_bugs_file=library.known_bugs_file,
        tested_versions=library.versions,
    )


@dataclass(frozen=True, kw_only=True)
class _LibraryTarget(Target):
    """A library. Each of its builds is in the cache, and has probes if they compile."""

    choice: LibraryChoice

    def first_profile(self, options: Iterable[tuple[str, str]] = ()) -> Profile:
        library = self.choice.library
        # A profile lists the allowed deviations from the paper, and some options need another.
        special = (library.profile_with.get("=".join(option)) for option in options)
        return profile_named(next(filter(None, special), library.profile))

    def command(self, session: BuildSession) -> tuple[str, ...]:
        return library_command(self.choice, session)

    def adapter(self, settings: Adapter, session: BuildSession) -> Adapter:
        adapter = super().adapter(settings, session)
        self._require_known_options(adapter)
        return adapter

    def _require_known_options(self, adapter: Adapter) -> None:
        """Refuse an option that is neither in the manifest nor a setting of the adapter."""
        library = self.choice.library
        if all(name in library.options for name, _ in adapter.options):
            return
        listed = tuple(option for option in adapter.options if option[0] in library.options)
        try:
            with closing(replace(adapter, options=listed).start()) as cluster:
                declared = {setting.option: setting.name for setting in cluster.init.settings}
        except AdapterFailed:
            return  # the check starts the adapter, too, and reports a failure in full
        known = [*library.options, *([BASE] if declared else []), *declared]
        by_own_name = {name: option for option, name in declared.items()}  # as findings print them
        for name, value in adapter.options:
            if name in known:
                continue
            if name in by_own_name:
                raise TargetError(f"to set {name}, write --option {by_own_name[name]}={value}")
            raise TargetError(f"{library.name} has no option {name}, only {', '.join(known)}")

    def release(self, version: str, settings: Adapter, session: BuildSession) -> tuple[str, ...]:
        return library_command(LibraryChoice(name=self.name, version=version), session)

    def _chosen_base(self, text: str, settings: Adapter, session: BuildSession) -> ChosenBase:
        scratch = session.scratch().resolve()
        try:
            base = choose_base(text, self.choice, scratch)
            choices = with_adapters(base, self.choice, scratch / ".adapter")
        except OSError as error:
            remedy = "set TMPDIR to a writable directory with free space"
            raise TargetError(f"cannot copy the base: {error}; {remedy}") from None

        def build() -> BuiltBase:
            try:
                choice, command = self._first_that_works(choices, base.name, settings, session)
            except TargetError as error:
                reason = str(error).replace(str(scratch), base.name)
                raise type(error)(reason.replace("--source", "--against")) from None
            return BuiltBase(
                name=base.name,
                command=command,
                known=signatures_of(replace(self, version=choice.version).possible_bugs),
                sources=partial(library_sources, command),
                is_unchanged=command == self.command(session),
            )

        return ChosenBase(base.name, build)

    def _first_that_works(
        self, choices: Sequence[LibraryChoice], base: str, settings: Adapter, session: BuildSession
    ) -> tuple[LibraryChoice, tuple[str, ...]]:
        """Return the first of the ``choices`` whose adapter fits the ``base``, with its command."""
        (*preferred, last), name = choices, f"the base, {base}"
        for choice in preferred:
            with suppress(TargetError):
                command = library_command(choice, session, name=name)
                # An adapter that reads private fields by reflection fails only when it runs.
                if self.has_threads or not self_test(replace(settings, command=command)).failure:
                    return choice, command
            session.say(
                f"the adapter in {choice.folder} does not fit {name}, which gets the shipped one"
            )
        return last, library_command(last, session, name=name)

    def probed(self, settings: Adapter, session: BuildSession) -> ProbedBuild:
        return library_build(self.choice, self.command(session))

    def require_meter(self) -> None:
        if tool := _TOOL_METERS.get(self.choice.library.language):
            tool.find_tools()

    def meter(self, settings: Adapter, session: BuildSession) -> CoverageMeter:
        tool = _TOOL_METERS.get(self.choice.library.language)
        command = library_command(self.choice, session, "coverage" if tool else "probes")
        if not (build := library_build(self.choice, command)).table.sources:
            raise TargetError(f"{self.title} does not compile with counters: leave out --coverage")
        directory = session.scratch()
        return tool(build, directory, self.title) if tool else ProbeMeter(build, directory)


def library_command(
    choice: LibraryChoice,
    session: BuildSession,
    instrumentation: Instrumentation = "probes",
    name: str = "",
) -> tuple[str, ...]:
    """Return the command of the library's adapter or harness, which is built if need be. Lines of
    progress call it ``name``, if that is given.

    Raises:
        TargetError: if it cannot be built.
    """
    name = name or str(choice)

    def build() -> tuple[str, ...]:
        command = built(
            choice, lambda line: session.say(line.replace(str(choice), name, 1)), instrumentation
        )
        session.enter_context(sent_to_actors(partial(installer_of, choice, command)))
        return command

    return session.once((choice, instrumentation), f"the adapter for {name}", build)
