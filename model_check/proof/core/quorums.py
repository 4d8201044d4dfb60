"""Reads from the code under proof the sets of servers on which it elects and commits.

Its step is interpreted for a candidate with the votes of any set, and for a leader whose entry any
set holds. The condition under which a reply makes it leader, or makes it commit, defines a quorum.
That is not trusted: the cases prove that every step counts so, and `intersection` that these meet.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import cache, partial

from model_check.proof.core.subject import ProofSubject
from model_check.proof.core.views import ConfigView, is_a, part, term, with_fields
from model_check.proof.interpreter import values
from model_check.proof.interpreter.binders import rewritten, subterms
from model_check.proof.interpreter.evaluation import Valuation
from model_check.proof.interpreter.interpreter import new_machine
from model_check.proof.interpreter.terms import SERVERS, Sym, SymFunction, ite, term_of, variable
from model_check.proof.interpreter.values import OutsideSubset, SymObject, SymValue, lifted, set_of
from raft_ref import AppendEntriesReply, Config, MalformedEvent, Receive, RequestVoteReply
from raft_ref.types import Candidate, Entry, IndexMap, Leader, Log, NodeState, PersistentState

_OWN = SymFunction("counting server")()
_SENDER = SymFunction("sender")()
_IS_SERVER, _IS_COUNTED = (SymFunction(it, True, (SERVERS,)) for it in ("is server", "is counted"))
_PLAIN = lifted(Config(id=1, servers=frozenset({1})))
ANY_SERVER = ConfigView(with_fields(_PLAIN, id=_OWN, servers=set_of(_IS_SERVER)))
"""Any server of any cluster, without features."""


@dataclass(frozen=True, slots=True)
class QuorumFormula:
    """A kind of quorum, as a formula over the servers, a set of them, and the one that counts."""

    formula: Sym

    def __call__(self, config: ConfigView, holds: Callable[[Sym], Sym]) -> Sym:
        """Whether the servers for which ``holds`` are a quorum. It includes the one that counts."""
        meanings: dict[SymFunction, Callable[..., Sym]] = {
            _OWN.data: lambda: config.id,
            _IS_SERVER: config.is_server,
            _IS_COUNTED: lambda it: config.is_server(it) & holds(it),
        }
        return holds(config.id) & rewritten(
            self.formula, lambda it: meanings[it.data](*it.args) if it.op == "apply" else it
        )

    def accepts(self, own: int, servers: frozenset[int], some: frozenset[int]) -> bool:
        """Whether ``some`` of the ``servers`` are a quorum for the server ``own``."""
        sets = {_IS_SERVER: servers, _IS_COUNTED: some & servers}
        valuation = Valuation(lambda it, at: at[0] in sets[it] if at else own, sorted(servers))
        return own in some and bool(valuation.value(self.formula))


def read_quorums(subject: ProofSubject) -> dict[str, QuorumFormula]:
    """The quorums that "elect" and "commit". Raises `OutsideSubset` if they have no formula."""

    # A leader's indexes by peer: ``held`` for those in the set, and one less for the others.
    def indexes(held: int) -> SymValue:
        key = variable(SERVERS)
        pair = values.tuple_of([key, ite(_IS_COUNTED(key), term_of(held), term_of(held - 1))])
        pairs = values.SymSequence((values.Stretch(key, ANY_SERVER.is_peer(key), pair),))
        return SymObject(IndexMap, {"pairs": pairs})

    # The state of a server in term 1 after it has received a reply.
    def after(role: SymValue, log: Log, reply: object) -> SymValue:
        persistent = with_fields(lifted(PersistentState(current_term=1, log=log)), voted_for=_OWN)
        state = with_fields(lifted(NodeState()), persistent=persistent, role=role)
        message = with_fields(lifted(reply), source=_SENDER, destination=_OWN)
        machine = new_machine((MalformedEvent,))
        event = SymObject(Receive, {"message": message})
        with subject.in_force() as step:
            end = machine.attempt(
                partial(machine.call, lifted(step), ANY_SERVER.value, state, event)
            )
        return part(end.value if end else None, "state")

    leader = lifted(Leader(next_index=IndexMap(), match_index=IndexMap()))
    leader = with_fields(leader, next_index=indexes(2), match_index=indexes(1))
    vote = RequestVoteReply(source=2, destination=1, term=1, vote_granted=True)
    stored = AppendEntriesReply(source=2, destination=1, term=1, success=True, match_index=1)
    elected = after(SymObject(Candidate, {"votes_granted": set_of(_IS_COUNTED)}), Log(), vote)
    commits = term(after(leader, Log((Entry(1, "a"),)), stored), "commit_index") >= 1
    return {"elect": _formula(is_a(part(elected, "role"), Leader)), "commit": _formula(commits)}


quorums_of = cache(read_quorums)


def _formula(condition: Sym) -> QuorumFormula:
    """The reply only makes the server count, so its sender is taken for a peer in no set."""

    def without_sender(each: Sym) -> Sym:
        is_equated = each.op == "eq" and _SENDER in (each.args[0], *each.args[0].args)
        is_asked = each.op == "apply" and each.args == (_SENDER,)
        return term_of(each.data is _IS_SERVER) if is_equated or is_asked else each

    formula = rewritten(condition, without_sender)
    used = {it.data for it in subterms([formula], lambda _: True) if it.op == "apply"}
    if used - {_OWN.data, _IS_SERVER, _IS_COUNTED}:
        raise OutsideSubset("quorums that depend on more than the servers")
    return QuorumFormula(formula)
