"""Instruments a copy of a user's Rust or Java Raft, to record which of its lines a check runs.

It inserts a *probe*, a call that sets one byte in a file, at the start of each basic block.

As in ``go tool cover``, a *basic block* is a series of statements that ends after one with a branch
or a jump. Rust's tests get no probes, nor does the code that `bodies` rules out. In Java, the body
of an ``if`` or of a loop without braces counts as part of the statement around it.
"""

import re
from bisect import bisect_left
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from model_check.building.probes.bodies import may_have_probe
from model_check.building.probes.table import RUNTIMES, SourceProbe
from model_check.building.syntax_trees import SyntaxTree, ancestors, tree_of

if TYPE_CHECKING:
    from tree_sitter import Node

_STATEMENT_LISTS = {
    "rs": "(block) @list",
    "java": "[(block) (constructor_body) (switch_block_statement_group)] @list",
}
_ARMS = {
    "rs": "(match_arm value: (_) @arm)",
    "java": "(switch_rule [(expression_statement) (throw_statement)] @arm)",
}
_JUMPS = {
    "rs": """[(block) (match_block) (return_expression) (break_expression) (continue_expression)
              (try_expression) (await_expression) (macro_invocation)] @jump""",
    "java": """[(block) (switch_block) (return_statement) (break_statement) (continue_statement)
                (throw_statement) (yield_statement)] @jump""",
}
"""Queries for the code after which the next statement need not run. A macro may hide a return."""
_RUST_BRANCHING = {
    *("block", "unsafe_block", "if_expression", "match_expression"),
    *("for_expression", "while_expression", "loop_expression"),
}
"""An arm that is one of these needs no probe besides those inside it."""
_NO_STATEMENTS = {
    *("label", "switch_label", "empty_statement"),
    *("inner_attribute_item", "explicit_constructor_invocation"),  # no call may precede these
}
_RUST_TEST = re.compile(r"#\[(?:cfg\((?:all\()?test\b|(?:\w+::)*test\b)")
_RUST_LINTS = re.compile(r"(#!?\[(?:cfg_attr\([^]]*?)?)\b(?:deny|forbid|warn)\(([^()]*)")


class _BasicBlock(NamedTuple):
    starts: list[int]
    """The offset of each statement."""
    end: int
    needs_braces: bool = False
    """Whether it is an arm of a ``match`` or ``switch`` that has room for only one statement."""


def with_block_probes(file: str, text: str, first: int) -> tuple[str, list[SourceProbe]]:
    """Return the ``text`` of a file with probes that are numbered from ``first``, and those probes.

    A Java file gets its own copy of the class that they call, since a user's build may list its
    files. In Rust, the caller appends ``probes.rs`` to the root of each crate.
    """
    is_rust = file.endswith(".rs")
    java_class = f"RaftRefProbes{first}"
    call = "crate::raft_ref_probe" if is_rust else f"{java_class}.hit"
    probes = list[SourceProbe]()
    insertions = list[tuple[int, str]]()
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
    tree = tree_of(file, text)
    jumps = [node.start_byte for node in tree.find(_JUMPS[tree.suffix])]
    for body in tree.find(_STATEMENT_LISTS[tree.suffix]):
        if may_have_probe(body) and not _is_in_test(tree, body):
            yield from _blocks_of_body(body, jumps)
    for arm in tree.find(_ARMS[tree.suffix]):
        takes_braces = arm.type not in _RUST_BRANCHING and not _gives_value_of_switch(arm)
        if takes_braces and may_have_probe(arm) and not _is_in_test(tree, arm):
            yield _BasicBlock([arm.start_byte], arm.end_byte, needs_braces=True)


def _blocks_of_body(body: Node, jumps: Sequence[int]) -> Iterator[_BasicBlock]:
    """Yield the basic blocks directly inside ``body``. ``jumps`` are the sorted offsets of the
    file's jumps. After a syntax error the statements are uncertain, so they make one block."""
    starts = list[int]()
    end = 0
    for start, end in _statements(body):
        starts.append(start)
        has_jump = bisect_left(jumps, start) < bisect_left(jumps, end)
        if has_jump and not body.has_error:
            yield _BasicBlock(starts, end)
            starts = []
    if starts:
        yield _BasicBlock(starts, end)


def _statements(body: Node) -> Iterator[tuple[int, int]]:
    """Yield the start and the end of each statement. In Rust, its attributes are part of it."""
    start = None
    for node in body.named_children:
        is_comment = node.is_extra and not node.is_error
        if is_comment or node.type in _NO_STATEMENTS:
            continue
        start = node.start_byte if start is None else start
        if node.type != "attribute_item":
            yield start, node.end_byte
            start = None


def _gives_value_of_switch(arm: Node) -> bool:
    """Return whether an arm is part of a Java ``switch`` that has a value. In braces, it would need
    a ``yield``."""
    around = [node.type for node in ancestors(arm)]
    if around[0] != "switch_rule":
        return False
    # The rule is in a switch_block, and that in the switch_expression.
    holder = around[3]
    return holder not in ("block", "constructor_body", "switch_block_statement_group")


def _is_in_test(tree: SyntaxTree, node: Node) -> bool:
    """Return whether a node is in a Rust item with an attribute such as ``#[cfg(test)]``."""
    for outer in ancestors(node) if tree.suffix == "rs" else ():
        before = outer.prev_named_sibling
        while before is not None and (before.type == "attribute_item" or before.is_extra):
            if _RUST_TEST.match(tree.text, before.start_byte):
                return True
            before = before.prev_named_sibling
    return False
