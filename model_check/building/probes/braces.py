"""Instruments a copy of a Rust or Java Raft library, so that a bug can be located in its source.

It inserts *probes*: calls that each set one byte in a file, by which the checker sees which code a
step of a server has run.

A call follows the opening brace of each function and branch. Branches without braces get no probe,
nor do Rust's macros and ``const`` functions. The coverage tools of these languages would need an
installation and a slower build, and take too long to report on each single step.
"""

from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from model_check.building.checkout import Checkout
from model_check.building.probes.bodies import may_have_probe
from model_check.building.probes.table import RUNTIMES, ProbeTable, SourceProbe
from model_check.building.syntax_trees import first_line, last_line, tree_of

if TYPE_CHECKING:
    from tree_sitter import Node

_BRANCHES = {
    "rs": """(function_item body: (block) @body)
             (if_expression consequence: (block) @body)
             (else_clause (block) @body)
             (let_declaration alternative: (block) @body)
             (match_arm value: (block) @body)
             (for_expression body: (block) @body)
             (while_expression body: (block) @body)
             (loop_expression body: (block) @body)""",
    "java": """(method_declaration body: (block) @body)
               (constructor_body) @body
               (if_statement (block) @body)
               (switch_rule (block) @body)
               (for_statement body: (block) @body)
               (enhanced_for_statement body: (block) @body)
               (while_statement body: (block) @body)
               (catch_clause body: (block) @body)
               (lambda_expression body: (block) @body)""",
}
"""Queries for the bodies of functions and branches."""
_MUST_BE_FIRST = {"inner_attribute_item", "explicit_constructor_invocation"}
"""No call may precede Rust's ``#![...]``, or Java's ``super(...)`` and ``this(...)``."""


class _ProbeSyntax(NamedTuple):
    folder: str
    """The folder of a package's sources."""
    call: str
    runtime: str
    """The file that defines the called function."""
    host: str
    """The file in `folder` to which that definition is appended."""


_SYNTAX = {
    "rust": _ProbeSyntax("src", "crate::raft_ref_probe", "probes.rs", "lib.rs"),
    "java": _ProbeSyntax(
        "src/main/java", "raftref.Probes.hit", "Probes.java", "raftref/Probes.java"
    ),
}


def library_sources(checkout: Checkout, language: str) -> dict[str, str]:
    """Return the text of the library's source files, by their paths in its package."""
    syntax = _SYNTAX[language]
    folder = checkout.package / syntax.folder
    suffix = Path(syntax.runtime).suffix
    return {
        Path(name).relative_to(checkout.package).as_posix(): content.decode(errors="replace")
        for name, content in sorted(checkout.files.items())
        if name.endswith(suffix) and Path(name).is_relative_to(folder)
    }


def with_probes(checkout: Checkout, language: str) -> tuple[Checkout, ProbeTable]:
    """Return ``checkout`` with probes in the library's sources, and the table of these probes."""
    syntax = _SYNTAX[language]
    sources = library_sources(checkout, language)
    files = dict(checkout.files)
    probes = list[SourceProbe]()
    for name, text in sources.items():
        pieces = list[str]()
        copied = 0
        for body in _bodies(name, text):
            after_brace = body.start_byte + 1
            pieces += text[copied:after_brace], f"{syntax.call}({len(probes)});"
            probes.append(SourceProbe(name, first_line(body), last_line(body)))
            copied = after_brace
        files[(checkout.package / name).as_posix()] = "".join([*pieces, text[copied:]]).encode()
    host = (checkout.package / syntax.folder / syntax.host).as_posix()
    files[host] = files.get(host, b"") + b"\n" + (RUNTIMES / syntax.runtime).read_bytes()
    return replace(checkout, files=files), ProbeTable(sources, probes)


def _bodies(file: str, text: str) -> list[Node]:
    """Return the bodies in a file whose opening brace a call may follow."""
    tree = tree_of(file, text)
    return [
        body
        for body in tree.find(_BRANCHES[tree.suffix])
        if may_have_probe(body) and _MUST_BE_FIRST.isdisjoint(node.type for node in body.children)
    ]
