"""Rewrites expressions and patterns for the second body of a function; see `rewriting`."""

import ast
import copy
from collections.abc import Callable
from typing import Any

from model_check.proof.symbolic.comprehensions import (
    Comprehension,
    element_and_clauses,
    is_bare_super,
    obstacle,
)
from model_check.proof.symbolic.hooks import NAME
from model_check.proof.symbolic.operations import names_of_stand_ins
from model_check.proof.symbolic.variables import is_consumer

_COLLECTED = {ast.ListComp: "list", ast.SetComp: "set", ast.DictComp: "dict"}
_UNASKED = (ast.Is, ast.IsNot, ast.In, ast.NotIn)
"""The comparisons that a stand-in cannot answer by a method of its own."""


def load(name: str) -> ast.expr:
    """A variable that is read."""
    return ast.Name(name, ast.Load())


def store(name: str) -> ast.Name:
    """A variable that is assigned."""
    return ast.Name(name, ast.Store())


def hook_value(name: str) -> ast.expr:
    """A name of the module `hooks`."""
    return ast.Attribute(load(NAME), name, ast.Load())


def hook(name: str, *arguments: ast.expr) -> ast.expr:
    """A call of a function of `hooks`."""
    return ast.Call(hook_value(name), list(arguments), [])


def is_on() -> ast.expr:
    """Whether the run is symbolic."""
    return ast.Attribute(hook_value("run"), "is_on", ast.Load())


def unsupported(what: str, remedy: str) -> ast.expr:
    """An expression that is refused if it is reached."""
    return hook("unsupported", ast.Constant(what), ast.Constant(remedy))


def mapped[N: ast.AST](node: N, change: Callable[[Any], Any]) -> N:
    """A node with each child changed; the node itself if none is."""
    result = node
    for name, old in ast.iter_fields(node):
        if isinstance(old, list):
            new = [change(each) if isinstance(each, ast.AST) else each for each in old]
        else:
            new = change(old) if isinstance(old, ast.AST) else old
        if new != old:
            result = copy.copy(node) if result is node else result
            setattr(result, name, new)
    return result


def with_noting(new: Any, source: ast.AST) -> Any:
    """A new form of a node, which notes its value if `number_operands` has given it a number."""
    if (number := vars(source).get("number")) is None:
        return new
    return ast.copy_location(hook("noted", ast.Constant(number), new), source)


def lambda_of(parameters: list[str], body: ast.expr) -> ast.expr:
    """A lambda with these parameters."""
    return ast.Lambda(ast.arguments([], [*map(ast.arg, parameters)], None, [], [], None, []), body)


def _may_have_effects(parts: list[ast.expr]) -> bool:
    """Whether evaluating some parts of an f-string may run any code."""
    inert = ast.Constant | ast.FormattedValue | ast.JoinedStr | ast.Load | ast.Name
    return not all(isinstance(each, inert) for part in parts for each in ast.walk(part))


def _passed_to_be_called(node: ast.Call) -> list[ast.expr]:
    """The attributes that a call gives to a built-in function, which only calls them."""
    match node.func:
        case ast.Name("map" | "filter"):
            given = node.args[:1]
        case ast.Name("sorted" | "min" | "max"):
            given = [each.value for each in node.keywords if each.arg == "key"]
        case _:
            given = []
    return [each for each in given if isinstance(each, ast.Attribute)]


def depth_of(target: ast.expr) -> int:
    """How many levels of a value an assignment to this target takes apart."""
    if isinstance(target, ast.Starred):
        return depth_of(target.value)
    is_divided = isinstance(target, ast.Tuple | ast.List)
    return 1 + max(map(depth_of, getattr(target, "elts", ())), default=0) if is_divided else 0


def _opened(node: ast.MatchSequence | ast.MatchMapping) -> ast.pattern:
    """The form of a pattern for a value that is `patterns.Open`."""
    parts = [*node.patterns]
    if isinstance(node, ast.MatchMapping) and node.rest:
        parts.append(ast.MatchStar(node.rest))
    star = "".join(str(place) for place, it in enumerate(parts) if type(it) is ast.MatchStar)
    name = f"{'list' if isinstance(node, ast.MatchSequence) else 'dict'}_{len(parts)}_{star}"
    plain = [ast.MatchAs(None, it.name) if type(it) is ast.MatchStar else it for it in parts]
    inner = ast.MatchClass(hook_value("anything"), [], [name], [ast.MatchSequence(plain)])
    return ast.MatchClass(hook_value("Open"), [], ["__parts__"], [inner])


class ExpressionRewriter:
    """Rewrites the expressions of one function."""

    def __init__(self, double: Callable[[Any], Any], function: Any) -> None:
        """``double`` gives a lambda both bodies. ``function`` is a definition or a lambda."""
        self._double = double
        self._function = function
        self._called: set[ast.expr] = set()
        """The attributes and calls whose values are only called."""
        parameters = [*function.args.posonlyargs, *function.args.args]
        self._own_name = parameters[0].arg if parameters else None

    def visit(self, node: Any) -> Any:
        """The rewritten form of an expression, or of a part of one."""
        rewrite = getattr(self, f"_{type(node).__name__.lower()}", None)
        new = ast.copy_location(rewrite(node), node) if rewrite else mapped(node, self.visit)
        return with_noting(new, node)

    def assignment(self, target: ast.expr, value: ast.expr) -> tuple[ast.expr, ast.expr]:
        """The rewritten form of a target, and a rewritten value as it is assigned to that."""
        if isinstance(target, ast.Attribute) and target.attr == "__class__":
            owner = hook("with_writable_attribute", self.visit(target.value))
            return ast.Attribute(owner, "__class__", ast.Store()), hook("require_followed", value)
        if not isinstance(target, ast.Tuple | ast.List):
            return self.visit(target), value
        kinds = [*map(type, target.elts)]
        star = kinds.index(ast.Starred) if ast.Starred in kinds else None
        parts = [self.visit(it.value if type(it) is ast.Starred else it) for it in target.elts]
        counts = ast.Constant(len(parts)), ast.Constant(star)
        value = hook("unpacked", value, *counts)
        if any(depths := tuple(map(depth_of, parts))):
            value = hook("with_ordered_parts", value, ast.Constant(depths))  # type: ignore[arg-type]
        return ast.Tuple(parts, ast.Store()), value

    def check_of(self, pattern: ast.pattern) -> list[ast.match_case]:
        """A case that never matches, and checks the class patterns within a pattern, if any."""
        checks: list[ast.expr] = []
        for each in ast.walk(pattern):
            if isinstance(each, ast.MatchClass):
                root, *names = ast.unparse(each.cls).split(".")
                parts: list[Any] = [tuple(names), len(each.patterns), tuple(each.kwd_attrs)]
                find = lambda_of([], load(root))
                checks.append(ast.Tuple([find, *map(ast.Constant, parts)], ast.Load()))
        test = ast.copy_location(hook("require_plain_patterns", *checks), pattern)
        return [ast.match_case(ast.MatchAs(), test, [ast.Pass()])] if checks else []

    def _within_pattern(self, node: ast.AST) -> ast.AST:
        if isinstance(node, ast.pattern):
            return self.pattern(node)  # type: ignore[no-any-return]
        if isinstance(node, ast.Attribute):
            value = ast.Attribute(hook("boxed", self.visit(node)), "value", ast.Load())
            return ast.copy_location(value, node)
        return node

    def pattern(self, node: Any) -> Any:
        """The rewritten form of a pattern."""
        if isinstance(node, ast.MatchSingleton):
            return ast.copy_location(
                ast.MatchClass(hook_value(f"Is{node.value}"), [], [], []), node
            )
        kind = node.cls if isinstance(node, ast.MatchClass) else None
        own = mapped(node, lambda each: each if each is kind else self._within_pattern(each))
        if isinstance(own, ast.MatchClass):
            own = ast.MatchClass(hook_value("Followed"), [own], [], [])
        elif isinstance(own, ast.MatchSequence | ast.MatchMapping):
            own = ast.MatchOr([_opened(own), ast.MatchClass(hook_value("Counted"), [own], [], [])])
        return ast.copy_location(own, node)

    # --- one method for each kind of expression, by its name --------------------------------------

    def _lambda(self, node: ast.Lambda) -> ast.expr:
        return ast.Lambda(mapped(node.args, self.visit), self._double(node).body)

    def _arg(self, node: ast.arg) -> ast.arg:
        return ast.arg(node.arg)

    def _call(self, node: ast.Call) -> ast.expr:
        if isinstance(node.func, ast.Attribute | ast.Call):
            self._called.add(node.func)
        passed = _passed_to_be_called(node)
        self._called.update(passed)
        function = self.visit(node.func)
        is_super = is_bare_super(node) and self._own_name is not None
        is_lazy = any(type(it) is ast.GeneratorExp for it in node.args[:1])
        is_lazy = is_lazy or any(type(it.value) is ast.Lambda for it in node.keywords)
        if isinstance(node.func, ast.Name) and (
            is_super or passed or (is_lazy and is_consumer(node))
        ):
            function = hook("built_in", function, ast.Constant(node.func.id))
        is_getter = node in self._called and getattr(node.func, "id", None) == "getattr"
        function = hook("getter_of_callee" if is_getter else "callee", function)
        keywords = [self.visit(each) for each in node.keywords]
        match node.args:
            case [] if is_super:  # it may now be in an inner function
                return ast.Call(function, [load("__class__"), load(str(self._own_name))], [])
            case [ast.Starred(value)]:  # Python reads such a value only after the keywords
                return ast.Call(
                    hook_value("call_with_all"), [function, self.visit(value)], keywords
                )
            case _:
                arguments = self._items(node.args).elts
        if ast.Starred in map(type, node.args):
            return ast.Call(hook_value("call_with_items"), [function, *arguments], keywords)
        return ast.Call(function, arguments, keywords)

    def _yieldfrom(self, node: ast.YieldFrom) -> ast.expr:
        return ast.YieldFrom(hook("native", self.visit(node.value)))

    def _attribute(self, node: ast.Attribute) -> ast.expr:
        value = self.visit(node.value)
        if not isinstance(node.ctx, ast.Load):
            name = "losing_attribute" if type(node.ctx) is ast.Del else "with_writable_attribute"
            owner = hook(name, value, ast.Constant(node.attr))
            return ast.Attribute(owner, node.attr, node.ctx)
        if node.attr == "__dict__":
            return hook("attributes", value)
        if node.attr == "__class__":
            return hook("class_of", value)
        is_special = node.attr.startswith("__") and node.attr.endswith("__")
        if is_special or node.attr in names_of_stand_ins():
            read = hook("attribute", value, ast.Constant(node.attr))
        else:
            read = ast.Attribute(value, node.attr, node.ctx)
        return read if node in self._called else hook("uncalled", ast.copy_location(read, node))

    def _subscript(self, node: ast.Subscript) -> ast.expr:
        value, key = self.visit(node.value), self.visit(node.slice)
        if isinstance(node.ctx, ast.Load):
            return hook("item", value, key)
        name = "losing_item" if type(node.ctx) is ast.Del else "writable"
        return ast.Subscript(hook(name, value), key, node.ctx)

    def _slice(self, node: ast.Slice) -> ast.expr:
        parts = (each or ast.Constant(None) for each in (node.lower, node.upper, node.step))
        return hook("new_slice", *map(self.visit, parts))

    def _compare(self, node: ast.Compare) -> ast.expr:
        if not any(isinstance(each, _UNASKED) for each in node.ops):
            return mapped(node, self.visit)
        if len(node.ops) > 1:
            return unsupported("a chain of comparisons with `is` or `in`", "Join them with `and`.")
        name = "identical" if isinstance(node.ops[0], ast.Is | ast.IsNot) else "is_in"
        test = hook(name, self.visit(node.left), self.visit(node.comparators[0]))
        return test if isinstance(node.ops[0], ast.Is | ast.In) else ast.UnaryOp(ast.Not(), test)

    def _binop(self, node: ast.BinOp) -> ast.expr:
        if isinstance(node.op, ast.Mod):
            return hook("modulo", self.visit(node.left), self.visit(node.right))
        if isinstance(node.op, ast.BitOr):
            return hook("union", self.visit(node.left), self.visit(node.right))
        return mapped(node, self.visit)

    def _keyword(self, node: ast.keyword) -> ast.keyword:
        value = self.visit(node.value)
        return ast.keyword(node.arg, value if node.arg else hook("require_plain_mapping", value))

    def _dict(self, node: ast.Dict) -> ast.expr:
        new = mapped(node, self.visit)
        items = zip(new.keys, new.values, strict=True)
        values = [it if key else hook("require_plain_mapping", it) for key, it in items]
        return ast.Dict(new.keys, values)

    def _joinedstr(self, node: ast.JoinedStr) -> ast.expr:
        parts = []
        for place, value in enumerate(node.values):
            part = self.visit(value)
            # Python shows a field before it evaluates the next, which may change the value.
            if isinstance(value, ast.FormattedValue) and _may_have_effects(
                node.values[place + 1 :]
            ):
                part = hook("shown_now", part)
            parts.append(part)
        return hook("formatted", *parts)

    def _formattedvalue(self, node: ast.FormattedValue) -> ast.expr:
        conversion = ast.Constant("" if node.conversion < 0 else chr(node.conversion))
        specification = self.visit(node.format_spec or ast.Constant(""))
        value = self.visit(node.value)
        if conversion.value and node.format_spec and _may_have_effects([node.format_spec]):
            value = hook("formatted", ast.Tuple([value, conversion, ast.Constant("")], ast.Load()))
            conversion = ast.Constant("")
        return ast.Tuple([value, conversion, specification], ast.Load())

    def _templatestr(self, _: ast.TemplateStr) -> ast.expr:
        return unsupported("a template string", "Use an f-string.")

    def _items(self, elements: list[ast.expr]) -> ast.List:
        parts = [
            ast.Starred(hook("spliced", self.visit(each.value)), ast.Load())
            if isinstance(each, ast.Starred)
            else self.visit(each)
            for each in elements
        ]
        return ast.List(parts, ast.Load())

    def _list(self, node: ast.List) -> ast.expr:
        is_read = isinstance(node.ctx, ast.Load)
        return hook("sequence", self._items(node.elts)) if is_read else mapped(node, self.visit)

    def _tuple(self, node: ast.Tuple) -> ast.expr:
        if isinstance(node.ctx, ast.Load) and any(type(it) is ast.Starred for it in node.elts):
            return hook("new_tuple", self._items(node.elts))
        return mapped(node, self.visit)

    def _set(self, node: ast.Set) -> ast.expr:
        if not any(isinstance(each, ast.Starred) for each in node.elts):
            return mapped(node, self.visit)
        parts = (  # a later part may change the container of an earlier one
            hook("new_set", self.visit(it.value))
            if isinstance(it, ast.Starred)
            else self.visit(ast.Tuple([it], ast.Load()))
            for it in node.elts
        )
        return hook("new_set", *parts)

    def _listcomp(self, node: Comprehension) -> ast.expr:
        """``(x for x in xs if c)`` becomes a function that passes each x to the body of a loop."""
        if found := obstacle(node, self._function):
            return unsupported(*found)
        element, clauses = element_and_clauses(node)
        result: ast.expr = ast.Call(load("__consumer__"), [self.visit(element)], [])
        for clause in reversed(clauses):
            for test in reversed(clause.ifs):
                result = ast.IfExp(self.visit(test), result, ast.Constant(None))
            # Only a comprehension can assign to a target within an expression.
            target, value = self.assignment(clause.target, load("__element__"))
            binding = ast.comprehension(target, ast.Tuple([value], ast.Load()), [], 0)
            body = ast.Subscript(ast.ListComp(result, [binding]), ast.Constant(0), ast.Load())
            is_first = clause is node.generators[0]
            source = load("__source__") if is_first else self.visit(clause.iter)
            result = hook("each", source, lambda_of(["__element__"], body))
        producer = lambda_of(["__source__", "__consumer__"], result)
        source = self.visit(node.generators[0].iter)
        if kind := _COLLECTED.get(type(node)):
            return hook("collected", ast.Constant(kind), hook("generated", source, producer))
        return hook("generated", hook("opened", source), producer)

    _setcomp = _dictcomp = _generatorexp = _listcomp
