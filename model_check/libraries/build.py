"""Building a shipped adapter, unless the cache has a build of the same contents."""

from __future__ import annotations

import hashlib
import inspect
import platform
import re
import shutil
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

from model_check.libraries import go_runtime
from model_check.libraries.cache import BuildCache, cache_directory
from model_check.libraries.cargo import Cargo
from model_check.libraries.catalogue import MANIFEST, Library, LibraryChoice, LibraryError
from model_check.libraries.checkout import Checkout, Files, mirror, read_files
from model_check.libraries.go import Go
from model_check.libraries.maven import Maven
from model_check.libraries.toolchain import CompileError, Toolchain
from model_check.oracle.skeletons import skeleton_files

TOOLCHAINS: Mapping[str, type[Toolchain]] = {"go": Go, "rust": Cargo, "java": Maven}


def built(choice: LibraryChoice, say: Callable[[str], None] = lambda _: None) -> tuple[str, ...]:
    """The command of the adapter, valid until this process ends. ``say`` gets lines of progress.

    Raises:
        LibraryError: if it cannot be built.
    """
    tools, cache = TOOLCHAINS[choice.library.language], BuildCache(choice.name)
    variants, checkout = adapter_variants(choice.library), _checkout(choice, tools)
    key = _key(choice, variants, checkout)
    try:
        while (build := cache.use(key, tools.program)) is None:
            with cache.locked(lambda: say(f"waiting for another build of {choice.name}")) as lock:
                if cache.use(key, tools.program) is None:
                    toolchain = tools(choice, checkout, cache.work, lock, say)
                    cache.add(key, _compiled(toolchain, variants))
    except OSError as error:
        raise LibraryError(
            f"cannot build in {cache_directory()}: {error}; set XDG_CACHE_HOME to a writable "
            "directory with free space"
        ) from None
    return tools.command(build)


def adapter_variants(library: Library) -> list[Files]:
    """The adapter's files for each API of the library, the newest first."""
    plumbing = TOOLCHAINS[library.language].plumbing
    common = {name: it for name, it in read_files(library.directory).items() if "/" not in name}
    if library.has_threads:
        for name, text in read_files(go_runtime.STEERING).items():
            common[name] = re.sub(rb"(?m)^package \w+", b"package main", text)
    else:
        common[plumbing] = skeleton_files(library.language)[plumbing].encode()
    del common[MANIFEST]
    apis = sorted(
        library.directory.glob("api/*/"),
        key=lambda each: ([*map(int, re.findall(r"\d+", each.name))], each.name),
        reverse=True,
    )
    return [common | read_files(each) for each in apis] or [common]


def _checkout(choice: LibraryChoice, tools: type[Toolchain]) -> Checkout | None:
    if choice.source is None:
        return None
    try:
        return tools.read_checkout(choice.library, Path(choice.source).resolve())
    except OSError as error:
        raise LibraryError(f"cannot read {error.filename}: {error.strerror}") from None


def _key(choice: LibraryChoice, variants: Sequence[Files], checkout: Checkout | None) -> str:
    """A digest of all inputs but the compiler, which a cached build does not need."""
    subject = choice.version if checkout is None else checkout.package
    digest = hashlib.sha256(ascii((platform.system(), platform.machine(), subject)).encode())
    tools = TOOLCHAINS[choice.library.language]
    modules = [Path(inspect.getfile(each)) for each in (Toolchain, tools)]
    modules += [Path(go_runtime.__file__)] * choice.library.has_threads
    recipe = {each.name: each.read_bytes() for each in modules}
    for number, files in enumerate([recipe, checkout.files if checkout else {}, *variants]):
        for name, content in sorted(files.items()):
            digest.update(ascii((number, name, len(content))).encode() + content)
    return digest.hexdigest()[:24]


def _compiled(toolchain: Toolchain, variants: Sequence[Files]) -> Path:
    """The directory with the build of the first variant that compiles."""
    choice, output, log = toolchain.choice, toolchain.work / "output", toolchain.work / "build.log"
    for tool in toolchain.tools:
        toolchain.find_tool(tool)
    release = f"{choice.library.package} {choice.version} and " if choice.version else ""
    toolchain.say(
        f"building the adapter for {choice}; {toolchain.tools[0]} downloads {release}the "
        "dependencies, unless it has them"
    )
    if toolchain.checkout is not None:
        mirror(toolchain.checkout.files, toolchain.work / "source")
    failures: list[CompileError] = []
    for files in variants:
        shutil.rmtree(output, ignore_errors=True)
        output.mkdir()
        try:
            toolchain.compile(files, output)
        except CompileError as error:
            failures.append(error)
            continue
        if not (output / toolchain.program).exists():
            raise LibraryError(f"the build left no adapter: reinstall {toolchain.tools[0]}")
        return output
    nearest = min(failures, key=lambda each: len(each.output))
    log.write_text(nearest.output, "utf-8")
    raise LibraryError(f"{nearest}. The whole output is in {log}")
