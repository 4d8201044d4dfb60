"""What is not modelled fails as if Linux lacked it, and no verdict hides that."""

import errno

import pytest

from model_check.cli.main import run
from model_check.world.runs import RefusedSettings, run_and_check
from model_check.world.scenes import scene_seed
from tests.support.answers import flat
from tests.support.linux_programs import example_harness, needs_supervisor, python

pytestmark = needs_supervisor

BLACKOUT = scene_seed("blackout")
START = "journal.seek(0)"
WITHOUT_SYNC = "example.py", "os.fsync(journal.fileno())", ""
INOTIFY, IO_URING = "inotify_init1(0)", "syscall(425, 0, 0)"
DECLINED = {
    "libc.inotify_init1(0)": ("inotify_init1", errno.ENOSYS),
    "libc.fcntl(file, 1024, 0)": ("fcntl(1024)", errno.EINVAL),
    "libc.fcntl(link, 4, os.O_ASYNC)": ("fcntl(4, 0x2000)", errno.EINVAL),
    "libc.ioctl(link, 0x8906, bytes(16))": ("ioctl(0x8906)", errno.ENOTTY),
    "libc.setsockopt(link, 1, 35, bytes(4), 4)": ("setsockopt(1, 35)", errno.ENOPROTOOPT),
    "libc.send(link, b'a', 1, socket.MSG_OOB)": ("sendto(0x1)", errno.EOPNOTSUPP),
    "libc.socket(socket.AF_PACKET, 2, 0)": ("socket(17)", errno.EAFNOSUPPORT),
    "libc.fallocate(file, 8, 0, 4096)": ("fallocate(0x8)", errno.EOPNOTSUPP),
    "libc.fsetxattr(file, b'user.a', b'b', 1, 0)": ("fsetxattr", errno.EOPNOTSUPP),
    "libc.timer_create(2, None, bytes(8))": ("timer_create(0xfffffffa)", errno.EINVAL),
}


def calling(call, *, is_needed=False):
    """Return the edit by which each life of the example begins with a call of the C library."""
    made = f"__import__('ctypes').CDLL(None).{call}"
    return "example.py", START, f"assert {made} >= 0 or not {is_needed}; {START}"


def declaring(calls):
    return "adapter.py", "    def command(", f"    harmless_calls = {calls}\n\n    def command("


@pytest.fixture
def blackout(tmp_path):
    def play(*edits):
        harness = example_harness(tmp_path / "example", *edits)
        return run_and_check(harness, BLACKOUT, tmp_path, frozenset())

    return play


@pytest.mark.parametrize("code", DECLINED)
def test_a_call_flag_or_option_is_declined_and_named(supervised, code):
    program = f"""
        import ctypes, os, socket
        libc, file = ctypes.CDLL(None, use_errno=True), os.open("DIR/file", os.O_CREAT | os.O_RDWR)
        link = socket.socket().detach()
        print({code}, ctypes.get_errno())
        """
    (call, error), (lines, made) = DECLINED[code], supervised(*python(program))
    assert lines == [f"-1 {error}"]
    assert made.inconclusive_reason.startswith(f"the system call {call} of python")
    assert made.findings == []


def test_a_lost_write_after_an_unknown_call_is_no_finding_but_is_told(blackout):
    made = blackout(calling(INOTIFY), WITHOUT_SYNC)
    assert made.findings == []
    assert "inotify_init1" in made.inconclusive_reason
    assert "That may be why" in made.inconclusive_reason


@pytest.mark.parametrize(
    ("edits", "call"),
    [
        ([calling(IO_URING)], "io_uring_setup"),
        ([calling(INOTIFY), declaring({"inotify_init1": errno.ENOSYS})], "inotify_init1"),
    ],
)
def test_a_finding_names_an_optional_or_harmless_call(tmp_path, monkeypatch, capsys, edits, call):
    example_harness(tmp_path, *edits, WITHOUT_SYNC)
    monkeypatch.chdir(tmp_path)
    assert run(["conform", "replay", str(BLACKOUT)]) == 1
    assert f"the system call {call} of python" in flat(capsys.readouterr().out)


@pytest.mark.parametrize("call", [INOTIFY, IO_URING])
def test_a_server_that_cannot_start_without_a_call_has_no_verdict(blackout, call):
    made = blackout(calling(call, is_needed=True))
    assert made.findings == []
    assert "That may be why server" in made.inconclusive_reason


def test_a_harmless_call_can_succeed_and_the_pass_says_so(tmp_path, monkeypatch, capsys):
    example_harness(tmp_path, calling(INOTIFY, is_needed=True), declaring({"inotify_init1": 0}))
    monkeypatch.chdir(tmp_path)
    assert run(["adapter", "test"]) == 0
    assert "has no effect; the adapter declares it harmless" in flat(capsys.readouterr().out)


@pytest.mark.parametrize(
    ("calls", "problem"),
    [
        ({"inotify": 0}, '"inotify", which is no system call'),
        (["inotify_init1"], "give each call with its error"),
        ({"inotify_init1": -1}, "give each call with its error"),
    ],
)
def test_a_wrong_declaration_is_a_mistake_in_the_adapter(blackout, calls, problem):
    with pytest.raises(RefusedSettings, match=problem):
        blackout(declaring(calls))
