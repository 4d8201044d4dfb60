"""The linearizability checker: on known anomalies, and compared with brute force."""

from dataclasses import dataclass

import pytest
from hypothesis import given, settings

from model_check.linearizability.check import (
    InconclusiveHistory,
    Linearizable,
    NotLinearizable,
    SearchBudget,
    UndecidedHistory,
    WitnessError,
    check,
)
from model_check.linearizability.explanation import explain, headline
from model_check.linearizability.history import ClientOperation, Completed, Pending
from model_check.linearizability.models import (
    CompareAndSet,
    Delete,
    Get,
    KeyValueAction,
    KeyValueResult,
    Set,
)
from model_check.linearizability.search import LinearizationSearch, Ordered
from model_check.linearizability.witness import refutation
from tests.support.histories import (
    STORE,
    KeyValueHistory,
    altered_histories,
    any_histories,
    crowd,
    done,
    is_linearizable,
    served_histories,
    unknown,
)

GET = Get("x")
SET_1, SET_2, SET_3 = Set("x", "1"), Set("x", "2"), Set("x", "3")


def found_linearizable(history: KeyValueHistory) -> bool:
    found = check(history, STORE)
    if all(isinstance(operation, Pending) for operation in history):
        assert isinstance(found, InconclusiveHistory)
        return True
    assert not isinstance(found, UndecidedHistory)
    return isinstance(found, Linearizable)


# --- known cases ---------------------------------------------------------------------------------

ANOMALIES: dict[str, KeyValueHistory] = {
    "stale read": [
        done("a", 1, 2, SET_1, "OK"),
        done("a", 3, 4, SET_2, "OK"),
        done("b", 5, 6, GET, "1"),
    ],
    "lost acknowledged write": [done("a", 1, 2, SET_1, "OK"), done("b", 3, 4, GET, None)],
    "lost update": [
        done("a", 1, 2, SET_1, "OK"),
        done("a", 3, 8, CompareAndSet("x", "1", "2"), 1),
        done("b", 4, 7, Set("x", "3"), "OK"),
        done("c", 9, 10, GET, "1"),
    ],
    "value that was never written": [done("a", 1, 2, SET_1, "OK"), done("b", 3, 4, GET, "3")],
    "value read before it was written": [done("a", 1, 2, GET, "1"), done("b", 3, 4, SET_1, "OK")],
    "two compare-and-sets of one value that both succeed": [
        done("a", 1, 2, SET_1, "OK"),
        done("a", 3, 6, CompareAndSet("x", "1", "2"), 1),
        done("b", 4, 5, CompareAndSet("x", "1", "3"), 1),
    ],
    "compare-and-set that fails, though nothing else happens": [
        done("a", 1, 2, SET_1, "OK"),
        done("a", 3, 4, CompareAndSet("x", "1", "2"), 0),
    ],
    "one key deleted twice": [
        done("a", 1, 2, SET_1, "OK"),
        done("a", 3, 6, Delete("x"), 1),
        done("b", 4, 5, Delete("x"), 1),
    ],
    "non-monotonic reads during a write": [
        done("a", 1, 9, SET_1, "OK"),
        done("b", 2, 3, GET, "1"),
        done("b", 4, 5, GET, None),
    ],
    "two readers that see two writes in two orders": [
        done("a", 1, 20, SET_1, "OK"),
        done("b", 1, 20, SET_2, "OK"),
        done("c", 2, 3, GET, "1"),
        done("d", 4, 5, GET, "2"),
        done("c", 6, 7, GET, "1"),
    ],
    "write of unknown outcome that is read, and then undone": [
        done("a", 1, 2, SET_1, "OK"),
        unknown("b", 3, SET_2),
        done("c", 4, 5, GET, "2"),
        done("c", 6, 7, GET, "1"),
    ],
    "write of unknown outcome that takes effect twice": [
        unknown("a", 1, SET_1),
        done("b", 2, 3, GET, "1"),
        done("b", 4, 5, SET_2, "OK"),
        done("c", 6, 7, GET, "1"),
    ],
    "write of unknown outcome that is read before its invocation": [
        done("b", 1, 2, GET, "1"),
        unknown("a", 3, SET_1),
    ],
    "one of two keys is wrong": [
        done("a", 1, 2, Set("y", "1"), "OK"),
        done("a", 3, 4, SET_1, "OK"),
        done("b", 5, 6, Get("y"), "1"),
        done("b", 7, 8, GET, None),
    ],
}

SUBTLETIES: dict[str, KeyValueHistory] = {
    "nothing": [],
    "a write of unknown outcome that could explain an early read is needed for a late one": [
        unknown("a", 1, SET_1),
        done("b", 2, 9, SET_1, "OK"),
        done("c", 3, 8, SET_2, "OK"),
        done("d", 4, 7, GET, "1"),
        done("e", 10, 11, SET_2, "OK"),
        done("f", 20, 21, GET, "1"),
    ],
    "reads decide the order of concurrent writes": [
        done("a", 1, 9, SET_1, "OK"),
        done("b", 2, 8, SET_2, "OK"),
        done("c", 10, 11, GET, "1"),
    ],
    "reads decide on the opposite order": [
        done("a", 1, 9, SET_1, "OK"),
        done("b", 2, 8, SET_2, "OK"),
        done("c", 10, 11, GET, "2"),
    ],
    "a read during a write returns the new value, and so do later ones": [
        done("a", 1, 9, SET_1, "OK"),
        done("b", 2, 3, GET, None),
        done("b", 4, 5, GET, "1"),
        done("c", 6, 7, GET, "1"),
    ],
    "write of unknown outcome takes effect much later": [
        unknown("a", 1, SET_1),
        *(done("b", time, time + 1, GET, None) for time in range(2, 40, 2)),
        done("b", 50, 51, SET_2, "OK"),
        done("b", 52, 53, GET, "2"),
        done("b", 54, 55, GET, "1"),
    ],
    "write of unknown outcome never takes effect": [
        done("a", 1, 2, SET_1, "OK"),
        unknown("a", 3, SET_2),
        done("b", 4, 5, GET, "1"),
    ],
    "two compare-and-sets of unknown outcome in sequence explain a read": [
        unknown("a", 1, CompareAndSet("x", None, "1")),
        unknown("b", 1, CompareAndSet("x", "1", "2")),
        done("c", 2, 3, GET, "2"),
    ],
    "a delete of unknown outcome explains a failed compare-and-set": [
        done("a", 1, 2, SET_1, "OK"),
        unknown("a", 3, Delete("x")),
        done("b", 4, 5, CompareAndSet("x", "1", "2"), 0),
    ],
    "one of two writes of unknown outcome": [
        unknown("a", 1, SET_1),
        unknown("b", 1, SET_2),
        done("c", 2, 3, GET, "2"),
    ],
    "write of unknown outcome that only a delete reveals": [
        unknown("a", 1, SET_1),
        done("b", 2, 3, Delete("x"), 1),
    ],
    "a read decides which write of unknown outcome was deleted": [
        unknown("a", 1, SET_1),
        unknown("b", 1, SET_2),
        done("c", 2, 3, Delete("x"), 1),
        done("c", 4, 5, GET, "1"),
    ],
    "the same write twice of unknown outcome": [
        unknown("a", 1, SET_1),
        unknown("a", 2, SET_1),
        done("b", 3, 4, GET, "1"),
        done("b", 5, 6, SET_2, "OK"),
        done("b", 7, 8, GET, "1"),
    ],
    "operations are concurrent if one ends when the other begins": [
        done("a", 1, 2, SET_1, "OK"),
        done("b", 2, 3, GET, None),
    ],
    "only one of two compare-and-sets succeeds": [
        done("a", 1, 4, CompareAndSet("x", None, "1"), 0),
        done("b", 2, 3, CompareAndSet("x", None, "2"), 1),
    ],
}


@pytest.mark.parametrize("name", ANOMALIES)
def test_anomalies_are_not_linearizable(name: str) -> None:
    assert not is_linearizable(ANOMALIES[name])
    assert not found_linearizable(ANOMALIES[name])


@pytest.mark.parametrize("name", SUBTLETIES)
def test_unusual_histories_are_linearizable(name: str) -> None:
    assert found_linearizable(SUBTLETIES[name])


# --- compared with brute force -------------------------------------------------------------------


@pytest.mark.expensive
@given(any_histories())
@settings(max_examples=25)
def test_the_search_agrees_with_brute_force(history: KeyValueHistory) -> None:
    assert found_linearizable(history) == is_linearizable(history)


@pytest.mark.expensive
@given(served_histories())
@settings(max_examples=12)
def test_the_results_of_a_store_are_linearizable(history: KeyValueHistory) -> None:
    assert found_linearizable(history)


@pytest.mark.parametrize("seed", range(4))
def test_the_results_of_many_concurrent_clients_are_linearizable(seed: int) -> None:
    assert found_linearizable(list(crowd(clients=10, operations=500, keys=2, seed=seed)))


def test_an_altered_result_is_usually_detected() -> None:
    """With little concurrency: the first value that is read is replaced by another one."""
    caught = 0
    for seed in range(50):
        history = list(crowd(clients=3, operations=60, keys=1, seed=seed))
        number = next(
            number
            for number, each in enumerate(history)
            if isinstance(each, Completed) and isinstance(each.action, Get) and each.result
        )
        read = history[number]
        assert isinstance(read, Completed)
        history[number] = Completed(read.client, read.action, read.invoked, read.responded, "v7")
        caught += not found_linearizable(history)
    assert caught >= 35


# --- explanations --------------------------------------------------------------------------------


def test_a_linearizable_history_comes_with_an_order() -> None:
    history = SUBTLETIES["reads decide the order of concurrent writes"]
    found = check(history, STORE)
    assert isinstance(found, Linearizable)
    assert [str(each) for each in found.orders["x"]] == [
        "b: SET x 2 -> 'OK'",
        "a: SET x 1 -> 'OK'",
        "c: GET x -> '1'",
    ]


def test_a_wrong_order_is_refuted() -> None:
    first, second, read = SUBTLETIES["reads decide the order of concurrent writes"]
    history = [first, second, read]
    assert refutation(history, {"x": [second, first, read]}, STORE) is None
    refused = {
        "the result of the model is '2'": [first, second, read],
        "but is placed after it": [second, read, first],
        "is not placed": [second, first],
        "more often than it occurs": [second, first, first, read],
    }
    for reason, order in refused.items():
        assert reason in (refutation(history, {"x": order}, STORE) or "")
    assert refutation(history, {}, STORE) == "the orders are not for the same keys"


def test_a_wrong_order_from_the_search_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    first, second, read = SUBTLETIES["reads decide the order of concurrent writes"]

    def wrong(*_: object) -> Ordered[KeyValueAction, KeyValueResult]:
        return Ordered((first, second, read))

    monkeypatch.setattr(LinearizationSearch, "run", wrong)
    with pytest.raises(
        WitnessError, match=r"a bug in the search: .*the result of the model is '2'"
    ):
        check([first, second, read], STORE)


def test_a_negative_result_is_explained_and_drawn() -> None:
    history = [*ANOMALIES["stale read"], unknown("d", 4, CompareAndSet("x", "7", "8"))]
    found = check(history, STORE)
    assert isinstance(found, NotLinearizable)
    assert headline(found) == (
        "key 'x': no order of its operations explains the answer '1' to GET x, which b got at 6"
    )
    assert "\n".join(line.rstrip() for line in explain(found)) == WHY


WHY = """\
Of 4 operations, 2 completed ones can be put in an order, which leads to the state '2'.
Each completed operation that could come next would then have another result:
  b: GET x -> '1', but the result would be '2'
It does not help to assume that any of these took effect:
  d: CAS x 7 8, outcome unknown

  a: SET x 1 -> 'OK'             |-|            number 1
  a: SET x 2 -> 'OK'                 |-|        number 2
  d: CAS x 7 8, outcome unknown        |---...  does not help
  b: GET x -> '1'                        |-|    cannot come next"""


@pytest.mark.expensive
@given(altered_histories())
@settings(max_examples=15)
def test_the_partial_linearization_is_correct(history: KeyValueHistory) -> None:
    """Its order is valid, and each operation that could come next has another result."""
    found = check(history, STORE)
    if isinstance(found, NotLinearizable):
        order = found.impasse.order
        assert refutation(order, {found.key: order} if order else {}, STORE) is None
        for refusal in found.impasse.refusals:
            result = STORE.apply(found.impasse.state, refusal.operation.action)[1]
            assert result == refusal.expected != refusal.operation.result


# --- other services ------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Read:
    """Reads the value."""

    def __str__(self) -> str:
        return "read"


@dataclass(frozen=True, slots=True)
class Write:
    """Replaces the value."""

    value: int

    def __str__(self) -> str:
        return f"write {self.value}"


type RegisterAction = Read | Write


class Register:
    """A single number, initially 0. The result of a write is None."""

    def key(self, action: RegisterAction) -> None:
        """None: there is only one register."""

    def initial(self) -> int:
        """Zero."""
        return 0

    def apply(self, state: int, action: RegisterAction) -> tuple[int, int | None]:
        """Execute ``action`` where the register has the value ``state``."""
        match action:
            case Read():
                return state, state
            case Write(value):
                return value, None


def test_a_register() -> None:
    history: list[ClientOperation[RegisterAction, int | None]] = [
        Completed("a", Write(1), 1, 4, None),
        Completed("b", Read(), 2, 3, 1),
        Completed("b", Read(), 5, 6, 0),
    ]
    assert isinstance(check(history[:2], Register()), Linearizable)
    found = check(history, Register())
    assert isinstance(found, NotLinearizable)
    assert headline(found).startswith("no order of its operations explains the answer 0 to read")


@pytest.mark.expensive
def test_a_long_history_needs_few_search_states() -> None:
    history = list(crowd(clients=10, operations=6000, keys=20, seed=1))
    found = check(history, STORE)
    assert isinstance(found, Linearizable)
    assert found.work.configurations < 1.2 * len(history)


def test_pending_operations_do_not_multiply_the_search() -> None:
    writes = [unknown(f"c{number}", 1, Set("x", f"{number}")) for number in range(20)]
    found = check([*writes, done("d", 2, 3, GET, "never")], STORE, SearchBudget(max_states=1000))
    assert isinstance(found, NotLinearizable)
    assert found.work.configurations == 21


def hopeless() -> KeyValueHistory:
    """Concurrent operations that lead to many states, none of which explains the last result."""
    swaps = [
        done(f"c{number}", 1, 2, CompareAndSet("x", "abc"[number % 3], f"{number}"), 0)
        for number in range(12)
    ]
    writes = [done(f"d{number}", 1, 2, Set("x", f"w{number}"), "OK") for number in range(12)]
    return [*swaps, *writes, done("e", 3, 4, GET, "never")]


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("budget", "resource"),
    [(SearchBudget(max_states=1000), "states"), (SearchBudget(None, 0.1), "seconds")],
)
def test_an_exhausted_budget_is_undecided(budget: SearchBudget, resource: str) -> None:
    found = check([*hopeless(), done("f", 1, 2, Get("y"), None)], STORE, budget)
    assert isinstance(found, UndecidedHistory)
    assert found.keys == {"x": resource}


def test_an_undecided_key_does_not_hide_another_violation() -> None:
    wrong = [done("f", 1, 2, Get("y"), "1")]
    found = check([*hopeless(), *wrong], STORE, SearchBudget(max_states=1000))
    assert isinstance(found, NotLinearizable)
    assert found.key == "y"


# --- times ---------------------------------------------------------------------------------------


@pytest.mark.parametrize(("invoked", "responded"), [(2, 1), (float("nan"), 1), (1, float("nan"))])
def test_a_response_before_its_invocation_is_refused(invoked: float, responded: float) -> None:
    with pytest.raises(ValueError, match="use one clock"):
        Completed("a", GET, invoked, responded, None)


def test_times_are_compared_exactly() -> None:
    late = 2**60
    history = [
        done("a", late, late + 1, SET_1, "OK"),
        done("b", late + 2, late + 3, GET, None),
    ]
    assert isinstance(check(history, STORE), NotLinearizable)
