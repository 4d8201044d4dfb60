"""Builds the adapter for a Raft library, unless the cache has a build of the same sources.

An *adapter* is a small program that links the library, and lets the checker feed its servers one
event at a time. *Probes* are inserted calls that record which blocks of code run.

The adapter is compiled against a release of the library, or against the user's checkout. If the
library's API differs between versions, the adapter has a variant for each API, and the first that
compiles is used: that of the declared version, or else the newest.

By default the library is compiled with probes, so that a finding can be located in the source. If
they do not compile, they are left out.

A *kit* is raft-ref's library for writing adapters in one language.
"""

import inspect
import platform
import re
import shutil
import tomllib
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from msgspec import structs

from model_check.adapters.kits import MANIFESTS, kit_files
from model_check.adapters.libraries import SHIPPED
from model_check.adapters.skeletons import skeleton_files
from model_check.building import go_overlay, go_runtime, source_code, syntax_trees
from model_check.building.build_errors import build_error, declared_version, is_in_adapter
from model_check.building.cache import BuildCache, writing_to_cache
from model_check.building.cargo import Cargo
from model_check.building.catalogue import MANIFEST, Library, LibraryChoice
from model_check.building.checkout import (
    Checkout,
    Files,
    digest_of,
    mirror,
    read_files,
    reading_files,
)
from model_check.building.errors import TargetError
from model_check.building.go import Go
from model_check.building.maven import Maven
from model_check.building.probes.braces import library_sources, with_probes
from model_check.building.probes.table import RUNTIMES, ProbeTable
from model_check.building.toolchain import CompileError, Instrumentation, MissingSources, Toolchain

TOOLCHAINS: Mapping[str, type[Toolchain]] = {"go": Go, "rust": Cargo, "java": Maven}
"""The toolchain for each language that a library's manifest can name."""


def built(
    choice: LibraryChoice,
    say: Callable[[str], None] = lambda _: None,
    instrumentation: Instrumentation = "probes",
) -> tuple[str, ...]:
    """Return the command that starts the adapter, after building it if necessary.

    The command is valid until this process ends. ``say`` gets lines of progress.

    Raises:
        TargetError: if it cannot be built.
    """
    tools = TOOLCHAINS[choice.library.language]
    cache = BuildCache(choice.name)
    checkout = _read_checkout(choice, tools)
    version = choice.version
    if choice.source is not None:
        package = tools.find_package(choice.library, Path(choice.source).resolve())
        version = declared_version(package)
    variants = adapter_variants(choice.library, version)
    if checkout and (unreleased := unreleased_files(choice.library, checkout)):
        variants.insert(0, {**variants[0], **unreleased})
    key = _cache_key(choice, variants, checkout, instrumentation)
    with writing_to_cache():
        # Look again under the lock, since another process may have built it meanwhile.
        while (build := cache.use(key, tools.program)) is None:
            with cache.locked(lambda: say(f"waiting for another build of {choice.name}")) as lock:
                if cache.use(key, tools.program) is None:
                    toolchain = tools(choice, checkout, cache.work, lock, say, instrumentation)
                    cache.add(key, _compile(toolchain, variants))
    return tools.command(build)


def adapter_variants(library: Library, version: str | None = None) -> list[Files]:
    """Return the adapter's source files for each API of the library: first for that of ``version``
    or of the default release, and then from the newest to the oldest.

    A variant has the files at the top of the library's folder, and those in one ``api/VERSION/``.
    A folder such as ``0.10.0-alpha`` has only the files that differ from those in ``0.10``.
    Shared code is added: the kit under ``kit/`` if a manifest names it, or else the protocol file,
    or for a library with its own threads, the code that injects faults; in Java, also the folder
    ``java/``. So is ``patches/``, with replacements for dependencies. Other subfolders, such as
    ``findings/``, are no part of a build.
    """
    protocol_file = TOOLCHAINS[library.language].protocol_file
    common = {
        name: content
        for name, content in read_files(library.directory).items()
        if "/" not in name or name.startswith("patches/")
    }
    if library.has_threads:
        for name, text in read_files(go_runtime.STEERING).items():
            common[name] = re.sub(rb"(?m)^package \w+", b"package main", text)
    elif any(re.search(rb"raft-ref-kit|raftref/kit", common.get(name, b"")) for name in MANIFESTS):
        for name, code in kit_files(library.language).items():
            common[f"kit/{name}"] = code.encode()
    else:
        for name, code in skeleton_files(library.language).items():
            if name == protocol_file or name.lower().startswith("simulation"):
                common[name] = code.encode()
    if library.language == "java":
        common = read_files(SHIPPED / "java") | common
    del common[MANIFEST]
    apis = sorted(
        library.directory.glob("api/[0-9]*/"),
        key=lambda api: ([*map(int, re.findall(r"\d+", api.name))], api.name),
        reverse=True,
    )

    def layers(name: str) -> list[Path]:
        # The folders whose names are a prefix of the version `name`, the most general first.
        return [api for api in reversed(apis) if f"{name}.".startswith(f"{api.name}.")]

    own = layers(version or library.versions[0])[-1:]
    # The version's own API first. Then the plain ones, before those that refine another.
    apis_in_order = sorted(apis, key=lambda api: (api not in own, len(layers(api.name))))
    return [
        common | dict(file for layer in layers(api.name) for file in read_files(layer).items())
        for api in apis_in_order
    ] or [common]


def unreleased_files(library: Library, checkout: Checkout) -> Files:
    """Return the adapter's files for the unreleased additions to the API that ``checkout`` has.

    Each file is named after an identifier, and is used if the checkout's sources have that name. If
    the files were chosen together, a commit that adds one setting would switch on another. A
    comparison with the previous commit (``--against``) would report that setting's old bugs as new.
    """
    return {
        path.name: path.read_bytes()
        for path in library.directory.glob("api/unreleased/*")
        if any(
            path.stem.encode() in line.partition(b"//")[0]  # A comment may name a planned setting.
            for name, content in checkout.files.items()
            if name.endswith(path.suffix)
            for line in content.splitlines()
        )
    }


def _read_checkout(choice: LibraryChoice, tools: type[Toolchain]) -> Checkout | None:
    """Return the files of the user's checkout; None if a release was chosen."""
    if choice.source is None:
        return None
    with reading_files():
        checkout = tools.read_checkout(choice.library, Path(choice.source).resolve())
    adapter_copies = tuple(  # folders that are no part of the library
        name.removesuffix(MANIFEST)
        for name, content in checkout.files.items()
        if name.endswith(f"/{MANIFEST}") and b"[protocol_code]" in content
    )
    files = {name: it for name, it in checkout.files.items() if not name.startswith(adapter_copies)}
    return replace(checkout, files=files)


def _cache_key(
    choice: LibraryChoice,
    variants: Sequence[Files],
    checkout: Checkout | None,
    instrumentation: Instrumentation,
) -> str:
    """Return a digest of the platform, the library, the adapter and the code that builds them.

    The compiler's version is left out, so that a cached build can be used without a compiler.
    """
    subject = choice.version if checkout is None else checkout.package
    tools = TOOLCHAINS[choice.library.language]
    modules = [Path(inspect.getfile(toolchain)) for toolchain in (Toolchain, tools)]
    if choice.library.has_threads:
        modules += [Path(go_runtime.__file__), Path(go_overlay.__file__)]
        modules += sorted(filter(Path.is_file, (go_overlay.KIT / "overlay").rglob("*")))
    modules += [
        Path(source_code.__file__),
        Path(syntax_trees.__file__),
        *sorted(RUNTIMES.iterdir()),
    ]
    modules += sorted(Path(__file__).with_name("probes").glob("*.py"))
    recipe = {"/".join(module.parts[-2:]): module.read_bytes() for module in modules}
    settings = platform.system(), platform.machine(), subject, instrumentation
    return digest_of(settings, recipe, checkout.files if checkout else {}, *variants)


def _compile(toolchain: Toolchain, variants: Sequence[Files]) -> Path:
    """Announce the build, do it, and return the directory with the result."""
    choice = toolchain.choice
    for tool in toolchain.tools:
        toolchain.find_tool(tool)
    release = f"{choice.package} {choice.version} and " if choice.version else ""
    purpose = " with coverage" if toolchain.instrumentation == "coverage" else ""
    toolchain.say(
        f"building the adapter for {choice}{purpose}; {toolchain.tools[0]} downloads {release}the "
        "dependencies, unless it has them"
    )
    return _compile_first_variant(toolchain, variants)


def _compile_first_variant(toolchain: Toolchain, variants: Sequence[Files]) -> Path:
    """Build the first variant that compiles, and return the directory with the result."""
    output = toolchain.work / "output"
    failures: list[CompileError] = []
    for files in variants:
        shutil.rmtree(output, ignore_errors=True)
        output.mkdir()
        try:
            _with_sources(toolchain, files, output).compile(files, output)
        except CompileError as error:
            failures.append(error)
            continue
        if not (output / toolchain.program).exists():
            raise TargetError(f"the build left no adapter: reinstall {toolchain.tools[0]}")
        return output
    library_compiles = any(is_in_adapter(failure, toolchain) for failure in failures)
    if toolchain.instrumentation == "probes" and not library_compiles:
        # Probes must neither prevent a check, nor appear in the compiler's messages.
        return _compile_first_variant(replace(toolchain, instrumentation="none"), variants)
    raise build_error(failures, toolchain)


def _with_sources(toolchain: Toolchain, files: Files, output: Path) -> Toolchain:
    """Copy the library to the build directory, and return the toolchain that compiles that copy.

    In Rust and Java, an instrumented release is compiled like a checkout. Go adds its own probes.
    """
    checkout = toolchain.checkout
    language = toolchain.choice.library.language
    origin = ""
    if language != "go" and toolchain.instrumentation != "none":
        if checkout is None:
            try:
                origin = str(toolchain.download_release(files))
            except MissingSources as missing:
                toolchain.say(f"{missing}, so findings will not be located in the code")
                return toolchain
            checkout = Checkout(read_files(Path(origin)), Path())
        table = ProbeTable(library_sources(checkout, language))
        if toolchain.instrumentation == "probes":
            checkout, table = with_probes(checkout, language)
        structs.replace(table, origin=origin).write(output)
    if checkout is not None:
        mirror(_with_replacements(checkout.files, files), toolchain.work / "source")
    return replace(toolchain, checkout=checkout)


def _with_replacements(sources: Files, variant: Files) -> Files:
    """Return a library's ``sources`` with the texts replaced that the adapter's ``variant`` lists
    in ``replacements.toml``. These fix random choices that an adapter cannot seed."""
    for old, new in tomllib.loads(variant.get("replacements.toml", b"").decode()).items():
        sources = {name: text.replace(old.encode(), new.encode()) for name, text in sources.items()}
    return sources
