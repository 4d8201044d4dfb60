"""The state of a Raft cluster in first-order logic, as the proof of safety models it.

`ClusterState` has all servers, the network, and ghost variables. The invariants are formulas over
it, and each *action*, one atomic change of a server, maps it to the next state.

Ghost (or history) variables record what the paper says about the past, such as "the leader of term
T". No server has them, and no rule refers to them.

Each part of a state is a function that yields expressions. An action's post-state is the pre-state
with some of these functions replaced, so no frame conditions are needed for the others.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, fields, replace
from typing import Annotated, Any, get_type_hints

from spec.proof.logic.formulas import FALSE, Expr, FunctionSymbol, Sort, expr_of
from spec.proof.step import SymbolicEvidence, SymbolicRead, SymbolicServer
from spec.proof.vocabulary import SymbolicLog

type StateSymbol = Callable[..., Expr]


@dataclass(frozen=True, slots=True)
class ClusterState:
    """The state of the cluster. Each part is annotated with the sort of its values, and the number
    of its arguments."""

    # --- servers, by server ----------------------------------------------------------------------
    current_term: Annotated[StateSymbol, "Int", 1]
    has_voted: Annotated[StateSymbol, "Bool", 1]
    voted_for: Annotated[StateSymbol, "Node", 1]
    role: Annotated[StateSymbol, "Int", 1]
    log_entry: Annotated[StateSymbol, "Entry", 2]
    """By server and index; up to the base, a ghost (`spec.proof.discarded`)."""
    log_length: Annotated[StateSymbol, "Int", 1]
    log_base: Annotated[StateSymbol, "Int", 1]
    log_base_term: Annotated[StateSymbol, "Int", 1]
    commit_index: Annotated[StateSymbol, "Int", 1]

    # --- evidence, by server: see `SymbolicEvidence` ---------------------------------------------
    votes_granted: Annotated[StateSymbol, "Bool", 2]
    acknowledged_index: Annotated[StateSymbol, "Int", 2]
    confirmed_index: Annotated[StateSymbol, "Int", 1]
    received_leader_commit: Annotated[StateSymbol, "Int", 1]
    ever_applied: Annotated[StateSymbol, "Int", 1]
    last_applied: Annotated[StateSymbol, "Int", 1]

    # --- evidence on rounds, by server: see `spec.observation.extensions.reads` -------------------
    sent_round: Annotated[StateSymbol, "Int", 1]
    received_round: Annotated[StateSymbol, "Int", 1]
    acknowledged_round: Annotated[StateSymbol, "Int", 2]
    """The highest round that another server is known to have answered."""
    led_commit_index: Annotated[StateSymbol, "Int", 1]
    inherited_index: Annotated[StateSymbol, "Int", 1]
    """Meaningful only if the server has been leader in its current term."""

    # --- evidence on reads, by server and id: see `SymbolicRead` ----------------------------------
    read_is_pending: Annotated[StateSymbol, "Bool", 2]
    read_round: Annotated[StateSymbol, "Int", 2]
    read_commit_index: Annotated[StateSymbol, "Int", 2]
    read_has_led: Annotated[StateSymbol, "Bool", 2]
    read_inherited_index: Annotated[StateSymbol, "Int", 2]
    read_is_confirmed: Annotated[StateSymbol, "Bool", 2]

    # --- outputs ---------------------------------------------------------------------------------
    sent: Annotated[StateSymbol, "Bool", 1]
    """Whether a message was ever sent. It may arrive at any time, any number of times, or never."""
    applied: Annotated[StateSymbol, "Bool", 2]
    """Whether any server has ever applied this entry at this index."""
    answered: Annotated[StateSymbol, "Bool", 3]
    """Whether any server has ever answered a read with these three numbers: `highest_commit` when
    it began (0 if it was not pending), the index of the answer, and `highest_commit` then."""

    # --- ghost variables: elections --------------------------------------------------------------
    voted: Annotated[StateSymbol, "Bool", 3]
    """Whether a server has voted, in a term, for a candidate."""
    was_leader: Annotated[StateSymbol, "Bool", 2]
    """Whether a server has been leader in a term."""
    has_leader: Annotated[StateSymbol, "Bool", 1]
    """Whether any server has been leader in a term."""
    leader: Annotated[StateSymbol, "Node", 1]
    """The leader of a term."""
    election_quorum: Annotated[StateSymbol, "Quorum", 1]
    """The majority that elected the leader of a term."""

    # --- ghost variables: logs -------------------------------------------------------------------
    leader_entry: Annotated[StateSymbol, "Entry", 2]
    """The log of the leader of a term, as it was when it last led: see `leader_log`."""
    leader_length: Annotated[StateSymbol, "Int", 1]
    start_entry: Annotated[StateSymbol, "Entry", 3]
    """The log that a server had when it entered a term: see `start_log`."""
    start_length: Annotated[StateSymbol, "Int", 2]
    matched: Annotated[StateSymbol, "Bool", 3]
    """Whether a server has *matched* the leader of a term up to an index: in that term, a
    request has confirmed its log up to the index, or it is the leader's own."""

    # --- ghost variables: commits ----------------------------------------------------------------
    committed_index: Annotated[StateSymbol, "Int", 1]
    """The highest index of an entry of a term that its leader committed by counting replicas; 0 if
    there is none. The entry and all that precede it are *committed in* the term."""
    commit_quorum: Annotated[StateSymbol, "Quorum", 1]
    """The majority whose replicas were counted for `committed_index`."""
    known_index: Annotated[StateSymbol, "Int", 1]
    """The highest index that a server has ever known to be committed, by its commit index or by a
    snapshot that it installed."""
    commit_term: Annotated[StateSymbol, "Int", 1]
    """The term in which the entries up to that index were committed."""
    committed_while_held: Annotated[StateSymbol, "Bool", 2]
    """Whether any server has committed an entry that it had not discarded: by its index and
    term."""
    known_committed: Annotated[StateSymbol, "Bool", 3]
    """Whether any server has, in a term, known an entry to be committed: by index, entry and
    term."""
    known_committed_in: Annotated[StateSymbol, "Int", 3]
    """The term in which that entry was committed."""
    leader_commit_index: Annotated[StateSymbol, "Int", 1]
    """The highest `known_index` that the leader of a term has had in it."""
    leader_commit_term: Annotated[StateSymbol, "Int", 1]
    """The term in which the entries up to that index were committed."""
    applied_term: Annotated[StateSymbol, "Int", 2]
    """The term in which an applied entry was committed, by index and entry."""

    # --- ghost variables: reads -------------------------------------------------------------------
    highest_commit: Annotated[StateSymbol, "Int", 0]
    """The highest commit index or base that any server has had."""
    highest_commit_term: Annotated[StateSymbol, "Int", 0]
    """The term of the server that first had that commit index."""
    leader_round: Annotated[StateSymbol, "Int", 1]
    """The highest round sent in a term."""
    answered_round: Annotated[StateSymbol, "Int", 2]
    """The highest round that a server has answered in a term."""
    required_index: Annotated[StateSymbol, "Int", 2]
    """By server and id of a read: `highest_commit` when it began, the index that it
    *requires*."""
    required_term: Annotated[StateSymbol, "Int", 2]
    """`highest_commit_term` at that time."""
    required_quorum: Annotated[StateSymbol, "Quorum", 2]
    """The `election_quorum` of that term."""

    def server(self, node: Expr) -> SymbolicServer:
        """The state of a server."""
        return SymbolicServer(
            current_term=self.current_term(node),
            has_voted=self.has_voted(node),
            voted_for=self.voted_for(node),
            role=self.role(node),
            log=replace(
                self.log(node), base=self.log_base(node), base_term=self.log_base_term(node)
            ),
            commit_index=self.commit_index(node),
        )

    def evidence(self, node: Expr, read: Expr) -> SymbolicEvidence:
        """The evidence that a server has received, with that about one of its reads."""
        return SymbolicEvidence(
            votes_granted=lambda m: self.votes_granted(node, m),
            match_index=lambda m: self.acknowledged_index(node, m),
            confirmed_index=self.confirmed_index(node),
            leader_commit=self.received_leader_commit(node),
            ever_applied=self.ever_applied(node),
            last_applied=self.last_applied(node),
            received_round=self.received_round(node),
            read=SymbolicRead(
                is_pending=self.read_is_pending(node, read),
                commit_index=self.read_commit_index(node, read),
                has_led=self.read_has_led(node, read),
                inherited_index=self.read_inherited_index(node, read),
                is_confirmed=self.read_is_confirmed(node, read),
            ),
        )

    def log(self, node: Expr) -> SymbolicLog:
        """A server's whole log, with the entries that it has discarded."""
        return SymbolicLog(self.log_length(node), lambda i: self.log_entry(node, i))

    def leader_log(self, term: Expr) -> SymbolicLog:
        """The log of the leader of a term."""
        return SymbolicLog(self.leader_length(term), lambda i: self.leader_entry(term, i))

    def start_log(self, node: Expr, term: Expr) -> SymbolicLog:
        """The log that a server had when it entered a term."""
        return SymbolicLog(self.start_length(node, term), lambda i: self.start_entry(node, term, i))


def uninterpreted[State: ClusterState](kind: type[State]) -> State:
    """The state of which all parts are uninterpreted functions."""
    parts = get_type_hints(kind, include_extras=True).items()
    return kind(**{name: FunctionSymbol(name, *part.__metadata__) for name, part in parts})


def initial[State: ClusterState](pre: State, values: Mapping[Sort, Expr]) -> State:
    """An `uninterpreted` state in which each part has the value of its sort, if there is one."""

    def initially(symbol: FunctionSymbol) -> StateSymbol:
        value = values.get(symbol.sort)
        return symbol if value is None else lambda *_: value

    return replace(pre, **{name: initially(symbol) for name, symbol in parts_of(pre).items()})


def parts_of(state: ClusterState) -> dict[str, Any]:
    """The parts of a state, by name. In an `uninterpreted` one, each is a `FunctionSymbol`."""
    return {part.name: getattr(state, part.name) for part in fields(state)}


def changed_parts(pre: ClusterState, post: ClusterState) -> dict[str, StateSymbol]:
    """The parts of a post-state that an action has replaced."""
    return {name: part for name, part in parts_of(post).items() if part is not getattr(pre, name)}


PRE = uninterpreted(ClusterState)
"""The pre-state of every action."""

ZEROS: Mapping[Sort, Expr] = {"Bool": FALSE, "Int": expr_of(0)}

INITIAL = initial(PRE, ZEROS)
"""The initial state: all servers are followers in term 0 with empty logs, and nothing has
happened."""
