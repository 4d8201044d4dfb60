"""The workload that a run in Maelstrom's store names, and swaps as ``[key old new]``."""

import pytest

from tests.support.damaged_files import command
from tests.support.untested import UNTESTED_HISTORY

RUN = "20260105T100000.000+0100"
LOGS = {
    "command": "INFO jepsen.core Command line:\nlein run test -w %s --bin raft.rb\n",
    "test": "INFO jepsen.core Running test:\n{:args []\n :workload :%s\n :rate 5.0}\n",
}


def history(*calls):
    """EDN for calls that follow one another: a function, its value, and any other answer."""
    return "".join(
        f"{{:type :{kind}, :f :{f}, :value {value}, :process 0}}\n"
        for f, *values in calls
        for kind, value in (("invoke", values[0]), ("ok", values[-1]))
    )


READS_UNWRITTEN = history(("read", "[0 nil]", "[0 3]"), ("write", "[0 1]"))


def stored(directory, log=None):
    directory.mkdir(parents=True)
    (directory / "history.edn").write_text(READS_UNWRITTEN)
    if log:
        (directory / "jepsen.log").write_text(log)
    return directory


@pytest.mark.parametrize("log", LOGS.values(), ids=LOGS)
@pytest.mark.parametrize("given", ["", "history.edn"])
def test_the_log_says_that_lin_kv_begins_empty(log, given, tmp_path):
    code, text = command("linearizable", str(stored(tmp_path / "run", log % "lin-kv") / given))
    assert code == 1, text


@pytest.mark.parametrize(("workload", "code"), [("lin-kv", 1), ("registers", 4)])
def test_without_a_log_the_store_names_the_workload(workload, code, tmp_path):
    stored(tmp_path / workload / RUN)
    assert command("linearizable", str(tmp_path))[0] == code


def test_another_workload_may_begin_with_values(tmp_path):
    assert command("linearizable", str(stored(tmp_path / "run", LOGS["test"] % "cas")))[0] == 4


def test_the_option_has_the_last_word(tmp_path):
    run = stored(tmp_path / "run", LOGS["command"] % "lin-kv")
    assert command("linearizable", UNTESTED_HISTORY, str(run), "--initial", "3")[0] == 0


@pytest.mark.parametrize(("read", "code"), [("[1 6]", 0), ("[1 5]", 1)])
@pytest.mark.parametrize("options", [[], ["--independent"]])
def test_a_swap_may_be_written_flat(read, code, options, tmp_path):
    calls = ("write", "[1 5]"), ("write", "[2 7]"), ("cas", "[1 5 6]"), ("read", "[1 nil]", read)
    (path := tmp_path / "h.edn").write_text(history(*calls))
    assert command("linearizable", UNTESTED_HISTORY, str(path), *options)[0] == code


@pytest.mark.parametrize("write", ["5", "[1 5]"])
def test_three_values_that_begin_with_no_key_are_refused(write, tmp_path):
    (path := tmp_path / "h.edn").write_text(history(("write", write), ("cas", "[5 6 1]")))
    code, text = command("linearizable", str(path))
    assert (code, "[key [old new]]" in " ".join(text.split())) == (2, True)
