"""The parts of a comprehension, and the comprehensions that `expressions` cannot rewrite.

In Python, all clauses of a comprehension share one scope. The rewritten form has a function for
each clause, and so new variables for each element. Code that could tell the difference is refused.
"""

import ast
import copy
from collections import Counter
from itertools import pairwise

from model_check.proof.symbolic.variables import is_consumer, read, stored_generators, targets_of

type Comprehension = ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp

_PART = "__part__"


def element_and_clauses(node: Comprehension) -> tuple[ast.expr, list[ast.comprehension]]:
    """The parts of a comprehension. Unpacking, as in ``[*x for x in xs]``, is one more clause."""
    parts: ast.expr
    match node:
        case ast.DictComp(value=ast.expr() as value):
            return ast.Tuple([node.key, value], ast.Load()), node.generators
        case ast.DictComp():
            items = ast.Attribute(ast.Dict([None], [node.key]), "items", ast.Load())
            parts = ast.fix_missing_locations(ast.copy_location(ast.Call(items, [], []), node))
        case _ if isinstance(node.elt, ast.Starred):
            parts = node.elt.value
        case _:
            return node.elt, node.generators
    clause = ast.comprehension(ast.Name(_PART, ast.Store()), parts, [], 0)
    return ast.Name(_PART, ast.Load()), [*node.generators, clause]


def obstacle(node: Comprehension, function: ast.AST) -> tuple[str, str] | None:
    """The reason to refuse a comprehension in a function, and the remedy; None if there is none."""
    inner = list(ast.walk(node))[1:]
    named = Counter(each.target.id for each in inner if isinstance(each, ast.NamedExpr))
    if any(each.is_async for each in node.generators):
        return "an asynchronous comprehension", "Use a `for` loop."
    if named and (max(named.values()) > 1 or _is_used_outside({*named}, {*inner}, function)):
        return "`:=` for a variable outside a comprehension", "Use a `for` loop."
    if not _read_later(node, inner).isdisjoint({*named, *targets_of(node.generators)}):
        what = "a `lambda` or a generator that outlives the variable of its comprehension"
        return what, "Use a list, or a default: `lambda x=x: ...`."
    if _reads_before_its_clause(node.generators):
        return "a variable of a comprehension that an earlier clause reads", "Rename it."
    if type(node) is ast.GeneratorExp and any(map(is_bare_super, inner)):
        is_in_source = {*filter(is_bare_super, inner)} <= {*ast.walk(node.generators[0].iter)}
        if not is_in_source:  # Python takes the generator's iterator for ``self``
            return "`super()` within a generator expression", "Use a list comprehension."
    return None


def is_bare_super(node: ast.AST) -> bool:
    """Whether a node is ``super()``."""
    match node:
        case ast.Call(ast.Name("super"), [], []):
            return True
        case _:
            return False


def _is_used_outside(names: set[str], inner: set[ast.AST], function: ast.AST) -> bool:
    return any(
        not names.isdisjoint(each.names)
        if isinstance(each, ast.Nonlocal | ast.Global)
        else getattr(each, "id", getattr(each, "arg", None)) in names
        for each in ast.walk(function)
        if each not in inner
    )


def _read_later(node: Comprehension, inner: list[ast.AST]) -> set[str]:
    """The variables that a lambda or a generator in a comprehension may read at any later time."""
    calls = (each for each in inner if isinstance(each, ast.Call) and is_consumer(each))
    keys = {it.value for each in calls for it in each.keywords if it.arg == "key"}
    names: set[str] = set()
    for each in inner:
        if isinstance(each, ast.Lambda) and each not in keys:
            arguments = copy.replace(each.args, defaults=[], kw_defaults=[])
            names |= read(ast.Lambda(arguments, each.body))
    for each in set(stored_generators(inner)) - {clause.iter for clause in node.generators}:
        first = copy.replace(each.generators[0], iter=ast.Tuple([]))
        names |= read(ast.GeneratorExp(each.elt, [first, *each.generators[1:]]))
    return names


def _reads_before_its_clause(clauses: list[ast.comprehension]) -> bool:
    earlier: set[str] = set()
    for before, clause in pairwise(clauses):
        earlier = earlier.union(*map(read, (before.target, *before.ifs, clause.iter)))
        if not earlier.isdisjoint(targets_of([clause])):
            return True
    return False
