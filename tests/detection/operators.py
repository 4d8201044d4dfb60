"""Operators for the slips that people make in Raft, which those of `tests.mutation` do not make."""

from collections.abc import Iterator

import libcst as cst
import libcst.matchers as m

_ALIKE = (
    ("state.commit_index", "state.log.last_index", "state.log.snapshot_index"),
    ("state.last_applied", "state.log.last_index", "state.log.snapshot_index"),
    ("state.current_term", "state.log.last_term"),
    ("log.last_index", "log.snapshot_index"),
    ("leader.match_index", "leader.next_index"),
    ("reads.round", "reads.confirmed", "reads.expired"),
    ("leader.reads.round", "leader.reads.confirmed"),
    ("old.voters", "old.servers", "new.voters"),
    ("self.voters", "self.outgoing", "self.servers"),
)
"""Values of one type that are in scope together."""
_FOR_THE_SERVERS = {"request.term": "state.current_term", "reply.term": "state.current_term"}
_MODULE = cst.Module([])


def confused(node: cst.CSTNode) -> Iterator[cst.CSTNode]:
    """Replacements that take a similar value, or forget a bound, a field or an update."""
    match node:
        case cst.Attribute():
            code = _MODULE.code_for_node(node)
            others = {other for group in _ALIKE if code in group for other in group}
            others |= {_FOR_THE_SERVERS.get(code, code)}
            yield from map(cst.parse_expression, sorted(others - {code}))
        case cst.Call(func=cst.Name("min" | "max"), args=[_, _, *_] as arguments):
            yield from (cst.parse_expression(f"({_code(each)})") for each in arguments)
        case cst.Call(func=cst.Name("replace"), args=[_, *fields] as arguments):
            for dropped in fields:
                yield node.with_changes(args=[each for each in arguments if each is not dropped])
        case cst.Assign(targets=[cst.AssignTarget(cst.Name(name))]) if m.findall(
            node.value, m.Name(name)
        ):
            yield cst.Pass()
        case _:
            pass


def _code(argument: cst.Arg) -> str:
    return _MODULE.code_for_node(argument.value)
