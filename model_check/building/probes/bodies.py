"""Decides where in a Rust or Java file the call of a probe may be inserted.

A *probe* is a call that records that its block has run. raft-ref inserts probes into a copy of the
Raft under test, to measure coverage and to locate bugs.

A call in the wrong place would break the user's build. So code gets no probe if the compiler may
evaluate it, or if its syntax is not understood. The arguments of Rust's macros are not parsed, and
so get none either.
"""

from typing import TYPE_CHECKING

from model_check.building.syntax_trees import ancestors

if TYPE_CHECKING:
    from tree_sitter import Node

_FUNCTIONS = {
    "function_item",
    "method_declaration",
    "constructor_declaration",
    "compact_constructor_declaration",
}
_RUST_CONSTANTS = {"const_item", "static_item", "const_block", "array_type", "enum_variant"}
_RUST_GENERICS = {"type_arguments", "type_parameters"}


def may_have_probe(node: Node) -> bool:
    """Return whether a call may be inserted at the start of a body or of a branch.

    Of the nodes that hold a syntax error, only the body of a function may have a probe.
    """
    around = list(ancestors(node))
    if node.has_error and not (around and around[0].type in _FUNCTIONS):
        return False
    is_in_function = any(outer.type in _FUNCTIONS for outer in around)
    return is_in_function and not any(outer.is_error or _is_constant(outer) for outer in around)


def _is_constant(node: Node) -> bool:
    """Return whether rustc may evaluate the code in a node."""
    if node.type != "function_item":
        return node.type in _RUST_CONSTANTS or node.type in _RUST_GENERICS
    modifiers = (child for child in node.children if child.type == "function_modifiers")
    return any(word.type == "const" for child in modifiers for word in child.children)
