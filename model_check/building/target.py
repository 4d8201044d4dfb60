"""`Target`: the one interface by which a check gets at the Raft under test.

The user may name a shipped library, a project of their own, or just the command of an adapter.
`loaders` has a subclass for each. A check asks the target to build and start the adapter, for an
earlier version to compare with, or for a build that records coverage, and never asks which kind it
is.

An *adapter* lets the checker *step* a Raft, one event at a time. A Raft with its own threads has a
*harness* instead, which runs a cluster by itself. A *profile* lists the allowed deviations from the
paper. The *base* is the version before a change, and *probes* record which code runs.
"""

import shlex
from abc import ABC, abstractmethod
from collections.abc import Iterable
from dataclasses import dataclass, fields, replace
from pathlib import Path

from model_check.building.base import BuiltBase, ChosenBase
from model_check.building.coverage.meter import CoverageMeter, ProbeMeter
from model_check.building.errors import TargetError, UnknownBase
from model_check.building.known_bugs import KnownBug, known_bugs_of, shipped_schedules
from model_check.building.library_part import LibraryPart
from model_check.building.probed import ProbedBuild
from model_check.building.session import BuildSession
from model_check.stepped.protocol.cluster import Adapter
from spec.monitor.profiles import PAPER, Profile, profile_named


@dataclass(frozen=True, kw_only=True)
class Target(ABC):
    """The Raft under check. A loader fills in the fields, and says how each build is made.

    A target holds no build, so it can be sent to a worker. The methods that build take the
    command's ``session``, and raise `TargetError`. Most also take ``settings``: an adapter with the
    servers and the options of the check, whose command does not matter.
    """

    # --- its names ---
    name: str = ""
    """Its name in an error message, such as ``etcd-raft``."""
    title: str = ""
    """Its name in an answer, such as ``etcd-raft 3.6.0``; if empty, the adapter's own name."""
    arguments: tuple[str, ...]
    """The last words of a raft-ref command line that names it."""
    description: str
    """The words that tell the user which program was started."""
    library_part: LibraryPart | None = None
    """The value of ``library`` in reports and baselines. It decides nothing about a check."""
    version: str | None = None
    """Its release; None if it is built from the user's files."""
    package: str = ""
    """The name of its Go module, crate or Maven artifact, if that is declared."""

    # --- how it is checked ---
    has_threads: bool = False
    """Whether it owns its threads. Its command then starts a harness, which cannot be stepped."""
    runs_in_world: bool = False
    """Whether its threads run in the kit for goroutines, and not in a shipped harness."""
    is_program: bool = False
    """Whether it is a Linux program, which the supervisor of that kit runs."""
    has_rolling_upgrades: bool = False
    """Whether its servers may share a cluster with those of its base, and take over their files."""
    unusual_conditions: frozenset[str] = frozenset()
    """The rare events that its harness notes, by which known races are recognized."""
    limits: str = ""
    """The parts of it that its harness leaves out."""
    disk_faults: tuple[str, ...] = ()
    """The names of the disk faults that a library's own harness causes."""
    quick_share: float | None = None
    """The share of the usual random steps that ``--depth quick`` takes; see
    `model_check.plan.shares`. None leaves that to its adapter."""
    implied_profile: str | None = PAPER.name
    """The profile that a command line need not name; None if it must name each profile."""
    profile_is_complete: bool = False
    """Whether its profile lists all of its deviations, so that a further one is a regression."""
    reuses_processes: bool = False
    """Whether its processes start so slowly that searches should share them."""

    # --- its sources ---
    has_sources: bool = False
    """Whether it can be `probed`."""
    is_editable: bool = True
    """Whether its sources are files of the user's."""
    has_own_adapter: bool = True
    """Whether the user has written its adapter, and so can follow advice about that."""
    seems_provable: bool = False
    """Whether its adapter seems to be of the kind that ``raft-ref prove`` takes."""
    builds_to_probe: bool = False
    """Whether `probed` runs another build, which may take minutes."""

    # --- its known bugs ---
    known_bugs_file: Path | None = None
    """The file that names them, in the form of a library's ``known.toml``."""
    tested_versions: tuple[str, ...] = ()
    """The releases whose bugs that file lists in full, the default first."""

    @property
    def is_tested(self) -> bool:
        """Whether it is a tested release, so that a known bug's name needs no confirmation."""
        return self.version in self.tested_versions

    @property
    def known_bugs(self) -> list[KnownBug]:
        """The known bugs of all its versions."""
        return known_bugs_of(self)

    @property
    def possible_bugs(self) -> list[KnownBug]:
        """The known bugs that it may have: all of them, unless it `is_tested`."""
        return [it for it in self.known_bugs if not self.is_tested or self.version in it.versions]

    @property
    def schedules(self) -> dict[str, Path]:
        """The stored runs of its known bugs, by name."""
        return shipped_schedules(self)

    def reference_release(self) -> tuple[str, list[KnownBug]] | None:
        """Return the version that tells a quick check which findings are known, with its bugs."""
        if not self.tested_versions:
            return None
        version = self.version if self.version and self.is_tested else self.tested_versions[0]
        return version, [bug for bug in self.known_bugs if version in bug.versions]

    def first_profile(self, options: Iterable[tuple[str, str]] = ()) -> Profile:
        """Return the default profile to begin with, for an adapter with these ``options``."""
        return PAPER

    @property
    def limiting_profile(self) -> Profile | None:
        """The default profile that decides which deviations a check may enable by itself."""
        return profile_named("strict") if self.profile_is_complete else None

    # --- its builds ---

    @abstractmethod
    def command(self, session: BuildSession) -> tuple[str, ...]:
        """Return the command of its adapter or harness, which is built if need be."""

    def adapter(self, settings: Adapter, session: BuildSession) -> Adapter:
        """Return its adapter with these ``settings``, which is built if need be."""
        if self.has_threads:
            raise TargetError(
                f"{self.name} owns its threads, so no adapter can step it: check it with "
                + shlex.join(["raft-ref", "conform", *self.arguments])
            )
        plain = {field.name: getattr(settings, field.name) for field in fields(Adapter)}
        return replace(TargetAdapter(**plain, target=self), command=self.command(session))

    def named_files(self) -> list[Path]:
        """Return the paths that may be files of its program, besides the words of its command."""
        return []

    def python_files(self) -> list[Path]:
        """Return the user's modules that its adapter may import, if that is a Python program."""
        return []

    def release(self, version: str, settings: Adapter, session: BuildSession) -> tuple[str, ...]:
        """Return the command of a ``version`` that one of its known bugs names."""
        raise TargetError(f"{self.description} has no version {version}")

    def base(self, text: str, settings: Adapter, session: BuildSession) -> BuiltBase:
        """Return the base that ``--against text`` names, after building the target and the base.

        Raises:
            UnknownBase: if ``text`` names none.
        """
        try:
            chosen = self._chosen_base(text, settings, session)
        except TargetError as error:
            raise UnknownBase(str(error)) from None
        self.command(session)  # first, since a missing tool is not the base's fault
        return chosen.built(session)

    @abstractmethod
    def _chosen_base(self, text: str, settings: Adapter, session: BuildSession) -> ChosenBase:
        """Return the base that ``text`` names, without building it."""

    @abstractmethod
    def probed(self, settings: Adapter, session: BuildSession) -> ProbedBuild:
        """Return its build with probes, which is made at most once."""

    def probed_for_locating(self, settings: Adapter, session: BuildSession) -> ProbedBuild:
        """Return `probed` for the few runs after a search. It may build faster, and run slower."""
        return self.probed(settings, session)

    def probed_if_changed(
        self, base: BuiltBase, settings: Adapter, session: BuildSession, *, may_build: bool
    ) -> ProbedBuild | None:
        """Return `probed`, or None if no function differs from ``base``. If the probes need another
        build and ``may_build`` is false, raise `TargetError`."""
        return self.probed(settings, session)

    def require_meter(self) -> None:
        """Raise `TargetError` if it is clear without a build that `meter` would fail."""
        if self.is_program:
            raise TargetError("--coverage does not apply with program = true: leave it out")
        if not self.has_sources:
            raise TargetError(
                "--coverage needs --library NAME, a Python script, or a raft-ref.toml with the "
                "build and the adapter of a Raft in Python, Go, Rust or Java"
            )

    def meter(self, settings: Adapter, session: BuildSession) -> CoverageMeter:
        """Return a new measurement of the code that runs."""
        try:
            return ProbeMeter(self.probed(settings, session), session.scratch())
        except (TargetError, OSError) as error:
            raise TargetError(f"--coverage cannot be measured: {error}") from None


@dataclass(frozen=True, kw_only=True)
class CommandTarget(Target):
    """A program of which only the command is known."""

    words: tuple[str, ...]

    @classmethod
    def of(cls, words: tuple[str, ...]) -> CommandTarget:
        """Return the target that the command ``words`` starts."""
        return cls(words=words, arguments=("--", *words), description=shlex.join(words))

    def command(self, session: BuildSession) -> tuple[str, ...]:
        """Return the command, which needs no build."""
        return self.words

    def _chosen_base(self, text: str, settings: Adapter, session: BuildSession) -> ChosenBase:
        raise TargetError(
            "--against needs --library, or a raft-ref.toml that says how to build the base: "
            "set build and adapter under [conform], and leave out -- COMMAND"
        )

    def probed(self, settings: Adapter, session: BuildSession) -> ProbedBuild:
        """Raise `TargetError`: the sources are unknown."""
        raise TargetError(f"the sources of {self.description} are unknown")


@dataclass(frozen=True, kw_only=True)
class TargetAdapter(Adapter):
    """The adapter of a target. Printed commands name the target, and not the adapter's own command,
    which may have a coverage wrapper or lie in a cache that is later cleared."""

    target: Target

    @property
    def arguments(self) -> tuple[str, ...]:
        """The words that name the target."""
        return self.target.arguments

    @property
    def named_files(self) -> list[Path]:
        """The paths that may be files of its program."""
        return [*super().named_files, *self.target.named_files()]

    @property
    def reuses_processes(self) -> bool:
        """Whether searches share its processes."""
        return self.target.reuses_processes or super().reuses_processes

    @property
    def is_shipped(self) -> bool:
        """Whether it is raft-ref's own adapter for a library, and not the user's."""
        return not self.target.has_own_adapter


def target_of(adapter: Adapter) -> Target:
    """Return the target that ``adapter`` starts."""
    if isinstance(adapter, TargetAdapter):
        return adapter.target
    return CommandTarget.of(adapter.command)
