"""Builds an instrumented copy of a user's own Raft, to measure coverage and to locate bugs.

A *probe* is an inserted call that sets a byte in a file when its block runs. The *adapter* is the
program through which the checker drives the Raft. The user's files are not changed.

`probed_project` guesses the language, inserts a numbered probe into each block of the handwritten
Go, Rust or Java sources, and compiles a copy with the project's own ``build``. It then starts the
adapter once: if no probe is hit, the command does not start the program that was built. A Python
adapter runs in place with a trace function, and so needs no project file (`probed_script`).

As in Go's own coverage, a block counts as run once it is entered. Rust's macros and ``const``
functions, and the body of a Java ``if`` without braces, are not counted. Rust code behind a
disabled feature counts as not run.
"""

import os
import re
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path, PurePosixPath

from model_check.adapters import SOURCES
from model_check.building.checkout import Tree, TreeFile
from model_check.building.errors import TargetError
from model_check.building.git import repository_root
from model_check.building.go import find_go
from model_check.building.probes.basic_blocks import with_block_probes
from model_check.building.probes.go import COVER_OPTIONS, sparing_maps, with_go_probes
from model_check.building.probes.python import PythonTracer
from model_check.building.probes.table import RUNTIMES, VARIABLE, ProbeTable, SourceProbe
from model_check.building.processes import run_tool
from model_check.building.projects.adapter_files import adapter_files, project_tree
from model_check.building.projects.cargo_outputs import vendored_crates
from model_check.building.projects.copies import built_copy
from model_check.building.projects.dependencies import (
    IgnoredDependencies,
    with_dependencies_if_needed,
)
from model_check.building.projects.file import PROJECT_FILE, Project
from model_check.building.projects.go_dependency import with_raft_modules
from model_check.building.projects.go_modules import adapter_manifest
from model_check.building.projects.installed_raft import installed_raft
from model_check.building.projects.omissions import Omissions
from model_check.building.projects.probed_build import ProbedProject
from model_check.building.projects.protocol_code import SUFFIXES
from model_check.building.projects.threads import start_failure
from model_check.building.protocol_code import handwritten, is_adapter
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import AdapterFailed
from raft_ref.entry import CLASS_ADAPTER
from raft_ref.support.packages import is_installed

FIRST_START = 900.0
"""Seconds in which an adapter with probes must start, which may include ``cargo run``'s build."""
TOOLS = {
    "python": r"\bpython|\.py\b",
    "go": r"\bgo\b",
    "rust": r"\bcargo\b|\btarget/(?:debug|release)",
    "java": r"\b(?:javac?|mvnw?|gradlew?)\b",
}
"""By language: a pattern for the commands that build or start a program in it."""
WITH_LINE_NUMBERS = "debug = 1", "strip = false"
"""The settings with which a Rust program prints line numbers in the stack of a panic."""
_ALIGNMENT = 32
"""The probes of each file are padded to a multiple of this number. Otherwise an edit that adds a
block would renumber the probes of all later files, which would then be compiled again."""
_OWN_FOLDERS = {
    Path(__file__).resolve().parents[3] / name
    for name in ("model_check", "raft_ref", "spec", "tests")
} | {SOURCES.resolve()}


def probed_script(adapter: Adapter, scratch: Path, *, is_for_search: bool) -> ProbedProject:
    """Return the adapter of a `python_program` with probes. ``scratch`` must outlast its use.
    Unless it ``is_for_search``, a Raft that is an installed package gets probes too.

    Raises:
        TargetError: if it does not start with them.
    """
    program = python_program(adapter.command)
    assert program is not None
    root = Path.cwd() if program.is_relative_to(Path.cwd()) else program.parent
    root = repository_root(program.parent) or root
    return _traced(adapter, root, {}, scratch, is_for_search=is_for_search)


def probed_project(
    project: Project,
    adapter: Adapter,
    scratch: Path,
    say: Callable[[str], None],
    *,
    is_for_search: bool,
) -> ProbedProject:
    """Return the ``adapter`` of ``project`` with probes. ``scratch`` must outlast its use.

    Unless it ``is_for_search``, Rust is not optimised: that would take longer than the few runs
    that locate a finding. For those runs, a Raft that is a dependency gets probes too.

    Raises:
        TargetError: if its language has no probes, or it does not build or start with them.
    """
    omissions = Omissions(project)
    tree = project_tree(project, omissions)
    language = language_of(project, tree)
    sources = sources_in(tree, language)
    if language == "python":
        probed = _traced(adapter, project.root, sources, scratch, is_for_search=is_for_search)
    else:
        dependencies = dict[str, str]()
        purpose = "with probes, which record the code that runs"
        say(f"building a copy of the project {purpose}{omissions.note}")
        name = "probes"
        settings = [*WITH_LINE_NUMBERS]
        # The files to copy: the project's, and perhaps those of a Raft that it depends on.
        whole = tree
        # With threads, a finding is located by repeating its seeded run on this build.
        repeats_runs = bool(project.table.threads) and not is_for_search
        if repeats_runs and (manifest := adapter_manifest(project)):
            program = project.directory / (project.program or "")
            whole, dependencies = with_raft_modules(tree, project.root, manifest, program)
            name = "locations" if dependencies else name
        edited, table = _with_probes(
            whole, dependencies | sources, language, scratch, repeats_runs=repeats_runs
        )
        if language == "rust" and not is_for_search:
            name = "locations"
            settings = [*settings, "opt-level = 0"]

        def attempt(ignored: IgnoredDependencies, say: Callable[[str], None]) -> ProbedProject:
            place = f"{name}-with-ignored" if ignored.files else name
            try:
                files = ignored.files | edited
                copy = built_copy(project, files, place, say, settings, adds_only_probes=True)
            except TargetError as error:
                raise type(error)(f"a copy with probes does not build: {error}") from None
            built = ProbedProject(
                language=language, command=copy.command, table=table, root=project.root
            )
            _require_hits(project, adapter, built, scratch / "first hits")
            return built

        probed = with_dependencies_if_needed(project, edited, attempt, say)
        probed = replace(probed, dependency_files=dependencies.keys())
    named = adapter_files(project, tree) if project.table.adapter_files else ()
    # Sources from outside the project's tree, such as those of that dependency.
    shared = {file: text for file, text in probed.table.sources.items() if file not in tree}
    probed = replace(probed, shared_sources=shared)
    return replace(probed, adapter_files=named, declared=project.table.protocol_code)


def sources_in(tree: Tree, language: str) -> dict[str, str]:
    """Return the text of the `handwritten` files of this language."""
    crates = vendored_crates(tree)  # Cargo refuses a vendored crate that was edited
    return handwritten(
        {
            name: file.content.decode(errors="surrogateescape")
            for name, file in sorted(tree.items())
            if name.endswith(SUFFIXES[language])
            and file.kind != "link"
            and not name.startswith(crates)
        }
    )


def language_of(project: Project, tree: Tree) -> str:
    """Return the language of the adapter. Among several adapters, prefer one whose tools the
    project's commands name, and then one below the project file."""
    commands = f"{project.table.build} {project.table.adapter}"
    found = [
        (
            bool(re.search(TOOLS[language], commands)),
            (project.root / name).is_relative_to(project.directory),
            language,
        )
        for language in SUFFIXES
        for name, text in sources_in(tree, language).items()
        if is_adapter(text)
    ]
    language = project.table.language or (max(found)[-1] if found else "")
    if not language:
        raise TargetError(
            "locations and coverage need a Raft in Python, Go, Rust or Java; if this is one, name "
            f'it in {PROJECT_FILE}, as in language = "go"'
        )
    return language


def _with_probes(
    tree: Tree, sources: Mapping[str, str], language: str, scratch: Path, *, repeats_runs: bool
) -> tuple[Tree, ProbeTable]:
    insert = _go_inserter(scratch) if language == "go" else with_block_probes
    edited = dict(tree)
    probes = list[SourceProbe]()
    for name, text in sources.items():
        code, found = insert(name, text, len(probes))
        code = sparing_maps(code, text, found, len(probes)) if repeats_runs else code
        edited[name] = TreeFile(code.encode(errors="surrogateescape"))
        probes += found + [SourceProbe(name, 0, 0)] * (-len(found) % _ALIGNMENT)
    for name in _crate_roots(tree, sources) if language == "rust" else ():
        runtime = (RUNTIMES / "probes.rs").read_bytes()
        edited[name] = TreeFile(edited[name].content + b"\n" + runtime)
    return edited, ProbeTable(sources, probes)


def _go_inserter(scratch: Path) -> Callable[[str, str, int], tuple[str, list[SourceProbe]]]:
    """Return the counterpart of `with_block_probes` for Go."""
    go = find_go(scratch)
    run = partial(run_tool, directory=scratch, environment=go.environment())
    # Finding the tool takes longer than running it.
    exit_code, printed = run([go.program, "tool", "-n", "cover"])
    if exit_code:
        raise TargetError(f"go tool cover does not work: {printed.strip()}")

    def insert(file: str, text: str, first: int) -> tuple[str, list[SourceProbe]]:
        (scratch / "plain.go").write_bytes(text.encode(errors="surrogateescape"))
        is_invalid, covered = run([printed.splitlines()[-1], *COVER_OPTIONS, "plain.go"])
        # The project builds, so an invalid file is no part of the adapter.
        code, probes = (text, []) if is_invalid else with_go_probes(covered, file, first)
        return code if probes else text, probes

    return insert


def _crate_roots(tree: Tree, sources: Collection[str]) -> set[str]:
    """Return the files that may be the root of a crate with some of the ``sources``."""
    roots = set[str]()
    for name, file in tree.items():
        path = PurePosixPath(name)
        if path.name == "Cargo.toml":
            targets = re.findall(r"""path\s*=\s*["'](.+?\.rs)""", file.content.decode("latin-1"))
            roots.update(os.path.normpath(path.parent / target) for target in targets)
        elif path.suffix == ".rs" and (path.stem in ("lib", "main") or b"fn main(" in file.content):
            roots.add(name)
    folders = {folder for name in sources for folder in PurePosixPath(name).parents}
    return {
        name
        for name in roots & tree.keys()
        if tree[name].kind != "link" and PurePosixPath(name).parent in folders
    }


def _require_hits(project: Project, adapter: Adapter, probed: ProbedProject, hits: Path) -> None:
    """Raise `TargetError` unless the ``probed`` command starts a program that has the probes."""
    remedy = f"in {PROJECT_FILE}, build must compile the program that adapter starts"
    hits.write_bytes(bytes(len(probed.table.probes) or 1))
    command = "env", f"{VARIABLE}={hits}", *probed.command
    if not project.table.threads:
        _start(adapter, command, remedy)
    elif failure := start_failure(command):
        raise TargetError(f"the adapter does not start with probes ({failure}): {remedy}")
    if not any(hits.read_bytes()):
        raise TargetError(f"the adapter was not rebuilt with probes: {remedy}")


def _start(adapter: Adapter, command: tuple[str, ...], remedy: str) -> None:
    try:
        replace(adapter, command=command, step_timeout=FIRST_START).start().close()
    except AdapterFailed as failed:
        adapter.start().close()  # it may fail without probes, too
        raise TargetError(f"the adapter does not start with probes ({failed}): {remedy}") from None


def python_program(command: Sequence[str], directory: Path = Path()) -> Path | None:
    """Return the script or module that ``command`` runs in ``directory``, unless it is part of
    raft-ref."""
    for before, word in zip(("", *command), command, strict=False):
        module = word.replace(".", "/")
        for name in (f"{module}.py", f"{module}/__main__.py") if before == "-m" else (word,):
            if word != CLASS_ADAPTER and name.endswith(".py") and os.path.isfile(directory / name):
                path = (directory / name).resolve()
                return path if _OWN_FOLDERS.isdisjoint(path.parents) else None
    return None


def modules_beside(command: Sequence[str], directory: Path = Path()) -> list[Path]:
    """Return the modules in the folder of the `python_program`, and in the packages there."""
    if (script := python_program(command, directory)) is None:
        return []
    packages = (each.parent for each in script.parent.glob("*/__init__.py"))
    return [*script.parent.glob("*.py"), *(it for each in packages for it in each.rglob("*.py"))]


def _traced(
    adapter: Adapter, root: Path, known: Mapping[str, str], scratch: Path, *, is_for_search: bool
) -> ProbedProject:
    """Return a Python adapter that traces the ``known`` sources, and the user's other files that it
    loads at its start or that lie beside those."""
    tracer = PythonTracer(scratch)
    command = tracer.command(adapter.command)
    remedy = "Python must inherit PYTHONPATH, and run without -E, -I and -S"
    _start(adapter, command, remedy)
    loaded = tracer.loaded_files()
    if not (folders := {path.parent for path in loaded}):
        raise TargetError(f"the adapter does not load raft-ref's probes: {remedy}")
    names = {(root / name).resolve(): name for name in known}
    # An installed copy of a source is recognized by its file name and its text.
    by_text = {(Path(name).name, text): name for name, text in known.items() if text}
    for folder in filter(_may_be_the_users, folders):
        for path in filter(Path.is_file, {*folder.glob("*.py")} - names.keys()):
            name = os.path.relpath(path, root)
            text = path.read_bytes().decode(errors="replace")
            if original := by_text.get((path.name, text)):  # as after "pip install ."
                names[path] = original
            elif not is_installed(str(path)) and handwritten({name: text}):
                names[path] = name
    others = (path for path in loaded - names.keys() if _may_be_the_users(path.parent))
    installed = () if is_for_search else installed_raft(others, own=loaded & names.keys())
    dependency = {path: os.path.relpath(path, root) for path in installed}
    return ProbedProject(
        language="python",
        command=command,
        table=tracer.watch(names | dependency),
        dependency_files={*dependency.values()},
        root=root,
        python_command=adapter.command,
        python_files=names,
    )


def _may_be_the_users(folder: Path) -> bool:
    """Return whether ``folder`` belongs neither to raft-ref nor to Python's standard library."""
    around = folder, *folder.parents
    is_standard = "site-packages" not in folder.parts and any(
        (each / "os.py").exists() for each in around
    )
    return _OWN_FOLDERS.isdisjoint(around) and not is_standard
