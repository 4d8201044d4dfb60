"""A process in virtual time: its link to the world, its seeded choices, and its ends."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.integration.go_runtime.conftest import PROGRAM

SOURCE = (PROGRAM / "scenarios.go").read_text().splitlines()


def said(seen):
    return [line.partition(" ")[2][1:-1] for line in seen["Sent"] or ()]


def times(seen):
    """In milliseconds, less the one that the world and the server each need to start."""
    texts = [line.split()[0] for line in seen["Sent"]]
    return [
        round(float(text[:-2]) if text.endswith("ms") else float(text[:-1]) * 1000) - 2
        for text in texts
    ]


def test_requests_and_messages_arrive_at_their_time(world):
    seen = world("exchange")
    assert (said(seen), times(seen)) == (["abab", "got 200000"], [500, 999])
    assert seen["Ending"] is None


def test_a_suspended_process_gets_its_messages_late(world):
    assert times(world("exchange", "suspend")) == [500, 1999]


def test_the_world_can_see_where_a_process_waits(world):
    assert "main.waitForEver" in world("exchange", "stacks")["Stacks"]


def test_threads_signals_and_a_console_do_not_stop_the_clock(world):
    assert said(world("threads")) == ["true true 1"]


def test_main_can_be_replaced(world):
    assert said(world("replaced main")) == ["replaced true"]


def test_an_observer_gives_up_at_a_taken_lock(world):
    assert said(world("observe")) == ["true 0", "false 0", "true 1"]


def test_the_seed_decides_each_source_of_randomness(world):
    first, again, other = (said(world("randomness", seed=seed)) for seed in (1, 1, 2))
    assert first == again
    assert first[0].startswith("n1 ")  # in a package that Go would initialise before the kit
    assert all(one != two for one, two in zip(first, other, strict=True))


@pytest.mark.parametrize("pauses", ["shuffle", "yield", "sleep"])
def test_pauses_vary_the_order_of_goroutines(pauses, world):
    assert len({said(world("order", seed=seed))[0] for seed in range(4)}) == 1
    assert len({said(world("order", pauses, seed=seed))[0] for seed in range(4)}) == 4


@pytest.mark.parametrize("pauses", ["yield", "sleep"])
def test_pauses_show_a_race_between_two_critical_sections(pauses, world):
    assert said(world("race")) == ["50"]
    assert int(said(world("race", pauses))[0]) < 50


def test_a_run_repeats_under_load_whatever_the_world_does_meanwhile(world):
    """The run needs both kinds of garbage collection."""
    variants = [(), ("split",), ("output",), ()] * 2
    with ThreadPoolExecutor(len(variants)) as pool:
        runs = list(pool.map(lambda each: world("garbage", "all", "patient", *each), variants))
    assert runs[0]["Ending"] is None
    assert len(runs[0]["Sent"]) == 10
    assert all(each["Sent"] == runs[0]["Sent"] for each in runs)
    assert runs[2]["Output"].splitlines() == [f"round {index}" for index in range(1200)]


@pytest.mark.parametrize("loop", ["lock", "clock", "yield", "log", "select", "chain", "sleep"])
def test_time_passes_beside_a_busy_loop(loop, world):
    seen = world(f"busy {loop}", "patient")
    assert (said(seen), seen["Ending"]) == (["woken"], None)
    assert seen["Busy"].startswith("main.") == (loop != "sleep")


def test_loops_that_wait_for_variables_run_and_repeat(world):
    first, *others = (world("waits", "all", "patient", *it) for it in ((), ("split",), ("output",)))
    assert (len(first["Sent"]), first["Ending"]) == (50, None)
    assert first["Busy"].startswith("main.waits")
    assert all(each["Sent"] == first["Sent"] for each in others)


def test_memory_counts_from_what_a_start_has_reserved(world):
    """The limit is 48 MiB. The start takes 96, and a collector needs as much again."""
    seen = world("reserve", "patient")
    assert seen["Ending"]["Kind"] == "memory"
    assert 96 <= int(said(seen)[-1]) <= 144


def test_a_loop_that_polls_wakes_once_a_millisecond(world):
    assert 1000 < int(said(world("polls"))[0]) < 1100


def test_a_long_computation_is_no_busy_loop(world):
    seen = world("long computation")
    assert (times(seen), seen["Busy"]) == ([1], "")


def test_a_loop_that_keeps_its_progress_on_the_heap_does_not_wait(world):
    seen = world("progress on the heap", "patient")
    assert (times(seen), seen["Busy"]) == ([0], "")


@pytest.mark.parametrize(
    ("scenario", "kind", "message", "place"),
    [
        ("panic", "panic", "assignment to entry in nil map", "m[0] = 1"),
        ("nil", "panic", "nil pointer dereference", "say(p.Busy)"),
        ("unlock", "fatal", "sync: unlock of unlocked mutex", "Mutex).Unlock()"),
        ("recursion", "fatal", "stack overflow", "func recurse"),
        ("log.Fatal", "exit", "no peer", "log.Fatal("),
        ("refusal", "refused", "not here", "link.Fail("),
        ("empty loop", "spin", "without ever blocking", "without an exit"),
        ("locked count", "spin", "without ever blocking", "turns++"),
        ("count", "unsure", "without ever blocking", "turns++"),
        ("memory", "memory", "out of memory", "append(kept"),
        ("list", "memory", "out of memory", "&cell{head}"),
        ("goroutines", "memory", "out of memory", "waitForEver"),
    ],
)
def test_the_world_learns_how_and_where_a_process_ends(scenario, kind, message, place, world):
    seen = world(scenario, *(() if "count" in scenario else ["patient"]))
    ending = seen["Ending"]
    assert (said(seen), ending["Kind"]) == (["last"], kind)
    assert ending["Message"].endswith(message)
    assert ending["Output"].startswith("before the end\n")
    frame = next(each for each in ending["Stack"] if each["Function"].startswith("main."))
    # Go's compiler gives the jump of an empty loop the line 1, and the signal may come there.
    if (scenario, frame["Line"]) != ("empty loop", 1):
        assert any(place in line for line in SOURCE[frame["Line"] - 2 : frame["Line"]]), frame


def test_the_return_of_main_is_an_exit(world):
    ending = world("return")["Ending"]
    assert (ending["Kind"], ending["Code"]) == ("exit", 0)


def test_a_program_without_the_kit_is_told_apart(world):
    ending = world("exchange", "foreign")["Ending"]
    assert (ending["Kind"], ending["Code"]) == ("not linked", 7)
    assert ending["Message"].endswith("no kit here")
