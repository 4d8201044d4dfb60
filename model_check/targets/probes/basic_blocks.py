"""Puts a probe at the start of each basic block of a Rust or Java file, so that the probes tell
which lines have run.

As in ``go tool cover``, a *basic block* is a series of statements that ends after one with a branch
or a jump. Macros, constants, ``#[cfg(test)]`` items, and the bodies of an ``if``, a loop or a
closure without braces get no probe of their own.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import NamedTuple

from model_check.targets.probes.table import RUNTIMES, SourceProbe
from model_check.targets.source_code import RUST_VERBATIM, BracketPair, blocks_in, brackets_in

_OTHER_BODIES = {
    "rs": r"(?:\||\basync|\bmove|\bunsafe|=|'\w+:)\s*$",
    "java": r"(?:\b(?:try|finally|do)|\b(?:try|synchronized|switch)\s*\(\)|:)\s*$",
}
"""Match the headers of the lists of statements that `blocks_in` leaves out."""
_ENDS_AT_BRACE = {
    "rs": r"(?:'\w+:\s*)?(?:(?:if|for|while|loop|match)\b|\{)",
    "java": r"(?:\w+\s*:\s*)?(?:(?:if|for|while|switch|try|synchronized)\b|\{)",
}
_CONTINUED = re.compile(r"\s*(?:(?:else|catch|finally|in|as)\b|[.?;,:={|&<>/%^]|!=|[-+*] )")
"""Matches the code after a closing brace that does not end its statement."""
_JUMP = re.compile(r"[{?]|\b(?:return|break|continue|throw|yield|await)\b|\w!\s*\(")
"""Matches a statement after which the next need not run. A macro may hide a ``return``."""
_CASE_LABELS = re.compile(r"\s*(?:(?:case\b[^:;]*?|default\s*)(:|->)\s*)*")
_SHORT_ARM = re.compile(
    r"=>\s*+(?!\{|(?:if|match|loop|for|while|unsafe)\b)((?:(?!=>).)+?),[ \r]*\n", re.DOTALL
)
_RUST_TEST = re.compile(r"#\[(?:cfg\((?:all\()?test\b|(?:\w+::)*test\b)")
_RUST_LINTS = re.compile(r"(#!?\[(?:cfg_attr\([^]]*?)?)\b(?:deny|forbid|warn)\(([^()]*)")


class _BasicBlock(NamedTuple):
    starts: list[int]
    """The offset of each statement."""
    end: int
    needs_braces: bool = False


def with_block_probes(file: str, text: str, first: int) -> tuple[str, list[SourceProbe]]:
    """Return the ``text`` of a file with probes that are numbered from ``first``, and those probes.

    A Java file gets its own copy of the class that they call, since a user's build may list its
    files. In Rust, the caller appends ``probes.rs`` to the root of each crate.
    """
    is_rust, java_class = file.endswith(".rs"), f"RaftRefProbes{first}"
    call = "crate::raft_ref_probe" if is_rust else f"{java_class}.hit"
    probes, insertions = list[SourceProbe](), list[tuple[int, str]]()
    for number, (starts, end, needs_braces) in enumerate(sorted(_blocks(file, text)), first):
        *lines, last_line = (text.count("\n", 0, offset) + 1 for offset in (*starts, end))
        probes.append(SourceProbe(file, lines[0], last_line, lines=tuple(lines)))
        insertions.append((starts[0], "{" * needs_braces + f"{call}({number});"))
        insertions.append((end, "}" * needs_braces))
    for offset, inserted in sorted(insertions, reverse=True):
        text = text[:offset] + inserted + text[offset:]
    if is_rust:
        return _RUST_LINTS.sub(_without_lints, text), probes
    return text + _java_runtime(java_class) * bool(probes), probes


def _without_lints(found: re.Match[str]) -> str:
    """Return an attribute that rustc ignores, with as many lines. Allowing the same lints would be
    an error if ``Cargo.toml`` forbids them."""
    return f"{found[1]}warn(clippy::all" + "\n" * found[2].count("\n")


def _java_runtime(name: str) -> str:
    """Return ``Probes.java`` as a class of this name that can follow any other in its file."""
    imports, _, code = (RUNTIMES / "Probes.java").read_text("utf-8").partition("\npublic ")
    for package, imported in re.findall(r"import (.+)\.(\w+);", imports):
        code = re.sub(rf"\b{imported}\b", f"{package}.{imported}", code)
    return "\n" + re.sub(r"\bProbes\b", name, code)


def _blocks(file: str, text: str) -> Iterator[_BasicBlock]:
    suffix, (code, root) = file.rpartition(".")[2], brackets_in(file, text)
    bodies = {block.offset - 1 for block in blocks_in(file, text)}

    def walk(parent: BracketPair, *, runs: bool) -> Iterator[_BasicBlock]:
        for pair in parent.children:
            header = pair.header
            if suffix == "rs" and (
                RUST_VERBATIM.search(header)
                or _RUST_TEST.search(code, pair.header_start, pair.start)
            ):
                continue
            is_body = pair.start in bodies
            if runs and not is_body and code[pair.start] == "{":
                is_bare = not header.strip() and parent.start in bodies
                is_body = is_bare or bool(re.search(_OTHER_BODIES[suffix], header))
                if suffix == "rs" and not is_body:
                    outer = _outer_code(code, pair)
                    is_body = ";" in outer and not re.search(r"\b(impl|trait|mod|extern)\b", header)
                    for arm in _SHORT_ARM.finditer(outer):
                        start, end = (pair.start + 1 + offset for offset in arm.span(1))
                        yield _BasicBlock([start], end, needs_braces=True)
            if is_body:
                bodies.add(pair.start)
                yield from _blocks_of_body(code, pair, suffix)
            yield from walk(pair, runs=runs or is_body)

    return walk(root, runs=False)


def _outer_code(code: str, pair: BracketPair) -> str:
    """Return the code inside ``pair``, with blanks inside its inner brackets."""
    pieces, copied = list[str](), pair.start + 1
    for inner in pair.children:
        pieces += code[copied : inner.start + 1], " " * (inner.end - inner.start - 1)
        copied = inner.end
    return "".join([*pieces, code[copied : pair.end]])


def _blocks_of_body(code: str, body: BracketPair, suffix: str) -> list[_BasicBlock]:
    """Return the basic blocks directly inside ``body``."""
    blocks, is_open = list[_BasicBlock](), False
    for label, *span in _statements(_outer_code(code, body), suffix):
        start, end = (body.start + 1 + offset for offset in span)
        if label == "->":
            # In a switch that has a value, braces would need a yield.
            is_statement = re.match(r"[;{}]\s*switch", code[body.header_start - 1 : body.start])
            if code[start] != "{" and is_statement:
                blocks.append(_BasicBlock([start], end, needs_braces=True))
        elif is_open and not label:
            blocks[-1] = _BasicBlock([*blocks[-1].starts, start], end)
        else:
            blocks.append(_BasicBlock([start], end))
        is_open = not _JUMP.search(code, start, end)
    return blocks


def _statements(outer: str, suffix: str) -> Iterator[tuple[str, int, int]]:
    """Yield, for each statement in the `_outer_code` of a body, the ``:`` or ``->`` of a case label
    before it, its start and its end."""
    before = _CASE_LABELS if suffix == "java" else re.compile(r"\s*()")
    outer, end = outer.rstrip(), 0
    while (labels := before.match(outer, end)) and (start := labels.end()) < len(outer):
        rest = outer[start:]
        closers = "[;}]" if re.match(_ENDS_AT_BRACE[suffix], rest) else ";"
        ends = (
            found.end()
            for found in re.finditer(closers, rest)
            if not (found[0] == "}" and _CONTINUED.match(rest, found.end()))
            and not re.match(r"\s*else\b", rest[found.end() :])
            and not re.search(r"\bdo\b(?!.*\bwhile\b)", rest[: found.end()], re.DOTALL)
        )
        end = start + next(ends, len(rest))
        if rest[0] != ";":
            yield labels[1] or "", start, end
