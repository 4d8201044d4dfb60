"""Replaying observed steps as actions of the extended proof, with their formulas evaluated.

The *extended proof* (`spec.proof.extended`) covers asynchronous disks and membership changes. It
splits a step into *actions*, each with hypotheses, some *constants* such as the new term, and
formulas for the next state. Here that state is a dict from each symbol to its value or function.

As in `replay`, no solver is asked. Here the actions are found from the steps of real servers. So a
replay shows that such servers satisfy the hypotheses of the proof, and that its state follows
theirs; or, if they break a rule, which invariant is lost.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cache, cached_property
from itertools import product
from typing import Any

from model_check.proof.replay import DEFAULTS, UNDEFINED, initial_parts, new_values
from raft_ref import Apply, Leader, Message, NodeId, Output, PersistentState, Receive, Send
from raft_ref.events import ReadLost, ReadReady, ReadRequest, Restore
from raft_ref.types import Entry, Index, Log
from spec.monitor.checker import atomic_steps
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import ObservedStep
from spec.proof.extended.actions import EXTENDED_ACTIONS
from spec.proof.extended.interpretation import (
    effective_index,
    leaving_messages,
    release_symbols,
    rigid_symbols,
)
from spec.proof.extended.invariants import EXTENDED_INVARIANTS
from spec.proof.extended.state import PRE, WRITTEN
from spec.proof.interpretation import role_number, step_symbols, subsets
from spec.proof.logic.evaluation import Interpretation, compiled
from spec.proof.logic.formulas import And, Expr, Sort, subexpressions
from spec.proof.state import parts_of

_ACTIONS = {each.name: each for each in EXTENDED_ACTIONS}


@dataclass(frozen=True, slots=True)
class TakenAction:
    """An action of a replay, and what was wrong with it."""

    action: str
    server: NodeId
    refused: tuple[str, ...]
    """The hypotheses that do not hold: the action is not possible."""
    symbols: Mapping[str, Any]
    """The state before it, and its constants."""
    broken: tuple[str, ...] = ()
    """If it is the last action of a step: the invariants that do not hold after it."""

    def __str__(self) -> str:
        return f"S{self.server} {_ACTIONS[self.action].does}"


@dataclass
class ExtendedReplay:
    """The state of the proof, while it follows the steps of a run from the initial state."""

    steps: Sequence[ObservedStep]
    servers: frozenset[NodeId]
    changes_members: bool = True
    completes_writes: bool = True
    """False if the disks stop, as those of most general servers do."""
    taken: list[TakenAction] = field(default_factory=list)

    def __post_init__(self) -> None:
        first = self.steps[0].before
        # By server: the durable state, followed by the outstanding writes, oldest first.
        self._writes = {each: [first.state.persistent] for each in self.servers}
        self._evaluators: dict[int, tuple[Expr, Callable[[Interpretation], object]]] = {}
        self._verdicts: dict[str, tuple[tuple[object, ...], bool]] = {}
        initial = first.members_at(0)
        self.state: dict[str, Any] = {
            **initial_parts(PRE, {"Quorum": frozenset(), "Members": initial}),
            **rigid_symbols(UNDEFINED, self.servers, initial),
            "changes_members": self.changes_members,
            "members_on_apply": first.evidence.effective_index is not None,
            "has_asynchronous_disks": any(each.after.disk for each in self.steps),
        }

    # --- evaluation ------------------------------------------------------------------------------

    @cached_property
    def domains(self) -> dict[Sort, Sequence[Any]]:
        """The ranges of quantifiers: all values that occur in the run, and one number more."""
        states = [each.after for each in self.steps]
        numbers = [max(it.state.current_term, it.state.log.last_index) for it in states]
        numbers += [len(it.disk.writes) for it in states if it.disk]
        logs = [each.state.log for each in states]
        sent = (it.message for each in self.steps for it in each.outputs if isinstance(it, Send))
        return {
            "Node": sorted(self.servers),
            "Quorum": subsets(self.servers),
            "Int": range(max(numbers) + 2),
            "Entry": list(dict.fromkeys(entry for log in logs for entry in log.entries)),
            "Message": list(dict.fromkeys(sent)),
            "Members": list(dict.fromkeys(each.members for each in states)),
        }

    def value(self, expr: Expr, symbols: Interpretation) -> Any:
        """The value of an expression."""
        if id(expr) not in self._evaluators:  # the expression is kept, so that its id stays its own
            self._evaluators[id(expr)] = expr, compiled(expr, self.domains)
        return self._evaluators[id(expr)][1](symbols)

    def broken_invariants(self) -> tuple[str, ...]:
        """The invariants that do not hold now."""
        for name, (formula, parts) in _invariants().items():
            read = tuple(self.state[part] for part in parts)
            # An invariant is evaluated again only if a part of the state that it reads is new.
            if name not in self._verdicts or self._verdicts[name][0] != read:
                self._verdicts[name] = read, self.value(formula, self.state)
        return tuple(name for name, (_, holds) in self._verdicts.items() if not holds)

    def _take(self, name: str, given: Mapping[str, Any], *choices: Mapping[str, Any]) -> None:
        """Take an action, with the first choice of constants that satisfies their definitions."""
        symbols = {**self.state, **given, "log_members": _log_members(self.state)}
        defined = (it for it in choices if self.value(_conditions(name), symbols | dict(it)))
        symbols |= next(defined, choices[0] if choices else {})
        hypotheses = _hypotheses(name).items()
        refused = tuple(each for each, formula in hypotheses if not self.value(formula, symbols))
        self.taken.append(TakenAction(name, given["server"], refused, symbols))
        changed = {part: self._part(*each, symbols) for part, each in _changes(name).items()}
        self.state = self.state | changed

    def _part(self, names: list[str], body: Expr, symbols: dict[str, Any]) -> object:
        if not names:
            return self.value(body, symbols)
        used = {name: symbols[name] for name in _symbols_of(body) if name in symbols}
        return cache(lambda *values: self.value(body, used | dict(zip(names, values, strict=True))))

    # --- steps -----------------------------------------------------------------------------------

    def run(self) -> Iterator[ObservedStep]:
        """Take the actions of each step, evaluate the invariants, and then yield the step."""
        for step in self.steps:
            given = {**DEFAULTS, "server": step.after.id, "effective_index": 0}
            if step.is_restart:
                self._crash(step.before, given)
            for part in atomic_steps(step):
                self._atomic_step(part, given | _event_constants(part))
            self._after_outputs(step, given)
            broken = self.broken_invariants()
            if broken:
                self.taken[-1] = replace(self.taken[-1], broken=broken)
            yield step

    def _atomic_step(self, step: ObservedStep, given: dict[str, Any]) -> None:
        """Take the actions of a step or a part of one, in the order in which the proof has them."""
        after = step.after.state
        quorums = self.domains["Quorum"]
        given = given | {"effective_index": _effective_within(step)}
        if step.is_restart:
            self._take("forget", given)
        if isinstance(step.event, ReadRequest):
            self._take("begin-read", given | {"read": step.event.id})
        self._term_vote_and_role(step, given)
        if step.before.state.log != after.log:
            self._take(_log_action(step), given | self._new_log(step))
        if isinstance(step.event, Receive) and step.event.message.term == after.current_term:
            self._take("receive", given)
        self._make_durable(step, given)
        if step.becomes_leader:
            inherited = {"last_inherited": after.log.last_index_of(after.current_term - 1)}
            self._take("win-election", given | inherited, *({"voters": q} for q in quorums))
        if step.becomes_leader or after.commit_index != self.state["commit_index"](step.after.id):
            counts = product(reversed(range(after.log.last_index + 1)), quorums)
            choices = ({"replicated_index": i, "replicas": q} for i, q in counts)
            self._take("commit", given | {"new_commit_index": after.commit_index}, *choices)
        if isinstance(after.role, Leader):
            self._check_reads(step.after.id, given)
            self._check_reads(
                step.after.id, given | {"effective_index": effective_index(step.after)}
            )
        for name, constants in filter(None, map(_output_action, step.outputs)):
            self._take(name, given | constants)

    def _check_reads(self, node: NodeId, given: dict[str, Any]) -> None:
        is_pending = self.state["read_is_pending"]
        is_confirmed = self.state["read_is_confirmed"]
        choices = [{"confirmers": each} for each in reversed(self.domains["Quorum"])]
        for read in self.domains["Int"]:
            if is_pending(node, read) and not is_confirmed(node, read):
                self._take("check-read", given | {"read": read}, *choices)

    def _term_vote_and_role(self, step: ObservedStep, given: dict[str, Any]) -> None:
        after = step.after.state
        node = step.after.id
        # 0 is a follower, 1 a candidate, and 2 a leader. Only "win-election" makes a leader.
        role = role_number(after)
        if not step.keeps_term:
            self._take(
                "enter-term", given | {"new_term": after.current_term, "new_role": min(role, 1)}
            )
        if after.voted_for != self._vote(node):
            vote = {
                "has_new_vote": after.voted_for is not None,
                "new_vote": after.voted_for or node,
            }
            self._take("vote", given | vote)
        if role not in (2, self.state["role"](node)):
            self._take("change-role", given | {"new_role": role})

    def _vote(self, node: NodeId) -> NodeId | None:
        return self.state["voted_for"](node) if self.state["has_voted"](node) else None

    def _new_log(self, step: ObservedStep) -> dict[str, Any]:
        """The constants of a change of the log, with the entries that it has discarded."""
        log = step.after.state.log
        node = step.after.id
        term = step.after.state.current_term
        own = self.state["log_entry"]
        leaders = self.state["leader_entry"]
        # The proof also knows the entries within a snapshot. Up to ``stays``, they are the server's
        # own; beyond it, those of the leader whose snapshot has replaced the log.
        before = max(step.before.state.log.snapshot_index, self.state["commit_index"](node))
        stays = (
            max(before, self.state["ever_applied"](node)) if step.replaces_log else log.last_index
        )

        def entry(index: Index) -> Entry:
            return log.entry_at(index) or (
                own(node, index) if index <= stays else leaders(term, index)
            )

        return {
            "new_entry": entry,
            "new_length": log.last_index,
            "new_base": log.snapshot_index,
            "new_base_term": log.snapshot_term,
            "new_members": step.after.members_at,
            "first_removed": step_symbols(step, UNDEFINED)["first_removed"],
        }

    # --- disks -----------------------------------------------------------------------------------

    def _crash(self, left: MonitorState, given: dict[str, Any]) -> None:
        """``left`` is the server as the monitor says that the crash has left it."""
        node = left.id
        state = left.state
        evidence = left.evidence
        # If the crash loses nothing, the proof needs no action for it.
        if left.disk is None or (state.persistent == self._writes[node][0] == self._memory[node]):
            self._store(state.persistent, given)
            return
        kept = max(state.commit_index, evidence.highest_applied, evidence.confirmed_index)
        if state.current_term != self.state["current_term"](node):
            kept = min(kept, self.state["written_known_index"](node, 0))
        confirmed = evidence.confirmed_index
        self._take("crash", given | {"kept_index": kept, "kept_confirmed_index": confirmed})
        del self._writes[node][1:]
        self._memory[node] = state.persistent

    @cached_property
    def _memory(self) -> dict[NodeId, PersistentState]:
        """By server, the persistent state in its memory."""
        return dict.fromkeys(self.servers, self.steps[0].before.state.persistent)

    def _make_durable(self, step: ObservedStep, given: dict[str, Any]) -> None:
        """Bring the disk of the proof to the durable state after a step or a part of one."""
        server = step.after
        disk = step.after.disk
        self._memory[server.id] = server.state.persistent
        is_done = disk is None or not disk.writes
        self._store(server.state.persistent if is_done else server.durable, given)

    def _store(self, durable: PersistentState, given: dict[str, Any]) -> None:
        """Make a state durable: submit it if it is new, and complete all writes up to it."""
        writes = self._writes[node := given["server"]]
        if durable not in writes:
            self._submit(durable, given)
        if number := writes.index(durable):
            self._take("complete", given | {"completed_write": number})
            del writes[:number]
            self.state = self.state | _renumbered(self.state, node, number)

    def _submit(self, stored: PersistentState, given: dict[str, Any]) -> None:
        writes = self._writes[node := given["server"]]
        constants = {
            "stored_term": stored.current_term,
            "stored_has_voted": stored.voted_for is not None,
            "stored_voted_for": stored.voted_for or node,
            "stores_log": stored.log != writes[-1].log or stored == self._memory[node],
        }
        self._take("submit", given | constants)
        writes.append(stored)

    def _after_outputs(self, step: ObservedStep, given: dict[str, Any]) -> None:
        server = step.after
        disk = step.after.disk
        for write in disk.writes if disk and self.completes_writes else ():
            if write.persistent not in self._writes[server.id]:
                self._submit(write.persistent, given)
        sent = [(each.message, server.durable) for each in step.outputs if isinstance(each, Send)]
        for message, made_in in leaving_messages(step) if disk else sent:
            constants = release_symbols(server, message, made_in)
            self._take("release", given | constants | self._first_unwritten(server, message))

    def _first_unwritten(self, server: MonitorState, message: Message) -> dict[str, object]:
        """The constant for the log with which a message was last made, in any part of a step."""
        base, last = (self.state[f"made_log_{part}"](message) for part in ("base", "length"))
        entries = tuple(self.state["made_log_entry"](message, i) for i in range(base + 1, last + 1))
        made_in = PersistentState(log=Log(entries, base, self.state["made_log_base_term"](message)))
        return {"first_unwritten": release_symbols(server, message, made_in)["first_unwritten"]}


def _event_constants(step: ObservedStep) -> dict[str, object]:
    symbols = step_symbols(step, UNDEFINED)
    return {
        "timed_out": symbols["is_timeout"],
        "restarted": symbols["is_restart"],
        "received": symbols["is_receipt"],
        "message": symbols["received_message"],
    }


def _effective_within(step: ObservedStep) -> Index:
    """As `spec.proof.extended.step_lemmas.WITHIN_STEP`."""
    base = step.after.state.log.snapshot_index
    if step.leads:
        return max(effective_index(step.before), base)
    return min(effective_index(step.after), max(step.before.state.commit_index, base))


def _log_action(step: ObservedStep) -> str:
    if step.before.state.log.base == step.after.state.log.base:
        return "propose" if step.leads else "append"
    return "compact" if step.advances_base and not step.replaces_log else "replace-log"


def _output_action(output: Output) -> tuple[str, dict[str, object]] | None:
    match output:
        case Send(message):
            return "send", {"sent_message": message}
        case Apply(index, entry):
            return "apply", {"applied_index": index, "applied_entry": entry}
        case Restore(index):
            return "restore", {"applied_index": index}
        case ReadReady(read, index):
            return "answer-read", {"read": read, "answered_index": index}
        case ReadLost(read):
            return "drop-read", {"read": read}
        case _:
            return None


def _log_members(state: Mapping[str, Any]) -> Callable[[NodeId, Index], object]:
    def members(node: NodeId, index: Index) -> object:
        named = (
            state["log_entry"](node, i).members for i in range(index, state["log_base"](node), -1)
        )
        return next(filter(None, named), state["base_members"](node))

    return members


def _renumbered(state: Mapping[str, Any], node: NodeId, first: int) -> dict[str, object]:
    """The writes of a server, numbered from its durable one, so that quantifiers reach them all."""

    def of_writes(part: Callable[..., object]) -> object:
        return cache(lambda n, w, *index: part(n, w + first if n == node else w, *index))

    def of_servers(part: Callable[[NodeId], int]) -> object:
        return cache(lambda n: part(n) - first if n == node else part(n))

    written = {name: of_writes(state[name]) for name in (f"written_{it}" for it in WRITTEN)}
    return written | {name: of_servers(state[name]) for name in ("durable_write", "latest_write")}


# --- the formulas, built once --------------------------------------------------------------------


@cache
def _hypotheses(action: str) -> dict[str, Expr]:
    return _ACTIONS[action].hypotheses


@cache
def _conditions(action: str) -> Expr:
    return And(*_ACTIONS[action].conditions.values())


@cache
def _changes(action: str) -> dict[str, tuple[list[str], Expr]]:
    return new_values(PRE, _ACTIONS[action].post)


def _symbols_of(expr: Expr) -> set[str]:
    return {each.head for each in subexpressions(expr)}


@cache
def _invariants() -> dict[str, tuple[Expr, list[str]]]:
    """By name: an invariant, and the parts of the state that it reads."""
    parts = parts_of(PRE).keys()
    formulas = {each.name: each.formula(PRE) for each in EXTENDED_INVARIANTS}
    return {name: (each, sorted(parts & _symbols_of(each))) for name, each in formulas.items()}
