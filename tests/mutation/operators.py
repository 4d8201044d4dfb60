"""The mutation operators: each yields the nodes that can replace a node of the syntax tree.

Most are mutmut's. Its operators that replace a value by None or remove an argument are left out:
nearly all their faults crash at once, or do not pass mypy, and would only raise the score. So are
those that change the letters of a string.

mutmut has no operators that take away a part of a check. Such faults matter most here, since a
checker with one of them still says ``holds``. They are added as `weakened`.
"""

from collections.abc import Iterator

import libcst as cst
import libcst.matchers as m
from mutmut.mutation.mutators import mutation_operators

_MUTMUT_KINDS = {
    "assignment.augmented",
    "if_expression",
    "keyword",
    "name",
    "number",
    "operator",
    "operator.unary",
}
_MUTMUT = [(node, apply) for node, kind, apply in mutation_operators if kind in _MUTMUT_KINDS]

_CONNECTIVE = m.Call(func=m.Name("And") | m.Name("Or"))
"""A conjunction or a disjunction in a formula of the proof."""
_EFFECT = m.Expr(value=m.Call() | m.Yield())
_QUANTIFIERS = {"all": "any", "any": "all", "ForAll": "Exists", "Exists": "ForAll"}


def altered(node: cst.CSTNode) -> Iterator[cst.CSTNode]:
    """Replacements with another operator, number, truth value, keyword or branch."""
    for kind, apply in _MUTMUT:
        if isinstance(node, kind):
            yield from apply(node)


def weakened(node: cst.CSTNode, parent: cst.CSTNode) -> Iterator[cst.CSTNode]:
    """Replacements that test or record less.

    A branch that raises or returns a result is never taken, a condition loses an operand, a call or
    a ``yield`` is skipped, or a quantifier is exchanged. This is decided by syntax alone, so some
    of these faults make a check stricter.
    """
    if isinstance(parent, cst.If) and node is parent.test and _reports(parent.body.body[-1]):
        yield cst.parse_expression(f"False and ({cst.Module([]).code_for_node(node)})")
    match node:
        case cst.BooleanOperation():
            for operand in (node.left, node.right):
                lpar, rpar = [*node.lpar, *operand.lpar], [*operand.rpar, *node.rpar]
                yield operand.with_changes(lpar=lpar, rpar=rpar)
        case cst.Call(args=arguments) if m.matches(node, _CONNECTIVE) and len(arguments) > 1:
            for dropped in arguments:
                yield node.with_changes(args=[each for each in arguments if each is not dropped])
        case cst.Expr() if m.matches(node, _EFFECT):
            yield cst.Pass()
        case cst.Name(value=name) if name in _QUANTIFIERS and isinstance(parent, cst.Call):
            yield node.with_changes(value=_QUANTIFIERS[name])
        case _:
            pass


def with_quantifiers(source: str) -> str:
    """``source`` with both quantifiers imported, or an exchanged one would only be a NameError."""
    formulas = "from spec.proof.logic.formulas import "
    return source.replace(formulas, f"{formulas}Exists, ForAll; {formulas}", 1)


def _reports(statement: cst.CSTNode) -> bool:
    """Whether ``statement`` raises, or returns something else than None."""
    match statement:
        case cst.SimpleStatementLine(body=[cst.Raise()]):
            return True
        case cst.SimpleStatementLine(body=[cst.Return(value=value)]):
            return value is not None and not m.matches(value, m.Name("None"))
        case _:
            return False
