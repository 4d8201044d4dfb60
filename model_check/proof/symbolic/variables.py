"""Finds which variables some statements assign, and which they may read before assigning them.

`rewriting` needs that for a loop. A variable that each iteration assigns before it reads it, and
that is not read after the loop, is no part of the loop's state.
"""

import ast
from collections.abc import Iterable, Iterator

_COMPREHENSIONS = (ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp)
_SCOPES = (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda, ast.ClassDef)
_CONSUMERS = frozenset({"all", "any", "dict", "frozenset", "list", "next", "set", "sum", "tuple"})
_WITH_A_KEY = frozenset({"max", "min", "sorted"})
_JUMPS = (ast.Return, ast.Raise, ast.Break, ast.Continue)


def in_scope(nodes: Iterable[ast.AST]) -> Iterator[ast.AST]:
    """The nodes, and all within them, but not within the bodies of functions and classes."""
    waiting = list(nodes)
    while waiting:
        yield (node := waiting.pop())
        if not isinstance(node, _SCOPES):
            waiting += ast.iter_child_nodes(node)
        elif not isinstance(node, ast.ClassDef):
            waiting += _defaults(node) + getattr(node, "decorator_list", [])


def _defaults(function: ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda) -> list[ast.expr]:
    return [*function.args.defaults, *filter(None, function.args.kw_defaults)]


def parameters_of(arguments: ast.arguments) -> set[str]:
    """The names of a function's parameters."""
    return {each.arg for each in ast.iter_child_nodes(arguments) if isinstance(each, ast.arg)}


def targets_of(clauses: list[ast.comprehension]) -> set[str]:
    """The variables of some clauses of a comprehension."""
    return assigned(each.target for each in clauses)


def assigned(nodes: Iterable[ast.AST]) -> set[str]:
    """The variables of the enclosing function that some nodes assign or delete."""
    names: set[str] = set()
    of_comprehensions: set[ast.AST] = set()
    for node in in_scope(nodes):
        match node:
            case ast.comprehension():
                of_comprehensions.update(ast.walk(node.target))
            case ast.Name(ctx=ast.Store() | ast.Del()) if node not in of_comprehensions:
                names.add(node.id)
            case ast.alias():
                names.add((node.asname or node.name).partition(".")[0])
            case ast.MatchMapping(rest=str(name)):
                names.add(name)
            case ast.FunctionDef() | ast.AsyncFunctionDef() | ast.ClassDef():
                names.add(node.name)
            case ast.ExceptHandler(name=str(name)) | ast.MatchAs(name=str(name)):
                names.add(name)
            case ast.MatchStar(name=str(name)):
                names.add(name)
            case _:
                pass
    return names


def has_mangled_twins(function: ast.AST) -> bool:
    """Whether a function may name one variable in two ways, as ``__x`` and as ``_Class__x``."""
    names = (each.id for each in ast.walk(function) if type(each) is ast.Name)
    found = {name for name in names if name.startswith("_") and "__" in name}
    return any(other.endswith(name) for name in found for other in found - {name})


def read(node: ast.AST) -> set[str]:
    """The variables that a node may read."""
    if isinstance(node, ast.Name):
        return set() if isinstance(node.ctx, ast.Store) else {node.id}
    if isinstance(node, ast.Lambda):
        return (read(node.body) - parameters_of(node.args)).union(*map(read, _defaults(node)))
    names: set[str] = set().union(*map(read, ast.iter_child_nodes(node)))
    if isinstance(node, ast.AugAssign) and isinstance(node.target, ast.Name):
        return names | {node.target.id}
    if isinstance(node, _COMPREHENSIONS):
        return names - targets_of(node.generators) | read(node.generators[0].iter)
    if isinstance(node, ast.Nonlocal):
        return set(node.names)
    return names


def captured(block: list[ast.stmt]) -> set[str]:
    """The variables that the functions within a block, and the generators that it stores, may read
    at any time."""
    nodes = list(in_scope(block))
    functions = [each for each in nodes if isinstance(each, _SCOPES)]
    generators = [*stored_generators(nodes)]
    return set().union(*map(read, functions), *map(read, generators))


def is_consumer(call: ast.Call) -> bool:
    """Whether a call is, by its name, of a built-in function that keeps neither its first argument
    nor its ``key``."""
    if isinstance(call.func, ast.Attribute):
        return call.func.attr == "join" and isinstance(call.func.value, ast.Constant)
    name = getattr(call.func, "id", None)
    if name in _WITH_A_KEY:  # with several arguments, `max` returns one of them
        return len(call.args) == 1 or ast.GeneratorExp not in map(type, call.args)
    return name in _CONSUMERS and all(each.arg != "key" for each in call.keywords)


def stored_generators(nodes: list[ast.AST]) -> Iterator[ast.GeneratorExp]:
    """The generator expressions among some nodes that may not be consumed where they stand."""
    consumed: set[ast.AST] = set()
    for node in nodes:
        match node:
            case ast.Call() if is_consumer(node):
                consumed.update(node.args[:1])
            case ast.For(iter=source) | ast.Starred(value=source):
                consumed.add(source)
            case _:
                pass
    return (each for each in nodes if type(each) is ast.GeneratorExp and each not in consumed)


def read_first(block: list[ast.stmt], known: set[str]) -> set[str]:
    """The variables that a block may read before it assigns them, other than the ``known`` ones.
    Those that it assigns on every way to its end are added to ``known``."""
    names: set[str] = set()
    for statement in block:
        if isinstance(statement, ast.If):
            names |= read(statement.test) - known
            ends = []
            for branch in (statement.body, statement.orelse):
                names |= read_first(branch, own := set(known))
                ends += [] if branch and isinstance(branch[-1], _JUMPS) else [own]
            known |= set.intersection(*ends) if ends else set()
        elif isinstance(statement, ast.For):
            names |= read(statement.iter) - known | read_in_iteration(statement) - known
            names |= read_first(statement.orelse, set(known))
        elif isinstance(statement, ast.While):
            names |= read_in_iteration(statement) - known | read_first(statement.orelse, set(known))
        else:
            names |= read(statement) - known
            known |= _surely_assigned(statement)
    return names


def _surely_assigned(statement: ast.stmt) -> set[str]:
    if isinstance(statement, ast.AnnAssign) and statement.value:
        return _plain_targets([statement.target])
    return _plain_targets(statement.targets) if isinstance(statement, ast.Assign) else set()


def _plain_targets(targets: list[ast.expr]) -> set[str]:
    """The variables that assigning to these targets sets, whatever happens."""
    conditional = {it.target.id for it in in_scope(targets) if isinstance(it, ast.NamedExpr)}
    return assigned(targets) - conditional


def read_in_iteration(loop: ast.For | ast.While) -> set[str]:
    """The variables that an iteration may read before it assigns them."""
    if isinstance(loop, ast.For):
        return read(loop.target) | read_first(loop.body, _plain_targets([loop.target]))
    return read(loop.test) | read_first(loop.body, set())
