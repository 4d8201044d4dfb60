"""A Go panic that ends the adapter's process is the same finding as a recovered one."""

from contextlib import closing

import pytest

from model_check.findings.monitor import BaselineMonitor
from model_check.findings.signature import Signature
from model_check.stepped.confirming.failures import failure_label
from model_check.stepped.protocol.process import AdapterProcess, Unanswered
from model_check.stepped.protocol.requests import CrashRequest

STACK = (
    """

goroutine 7 [running]:
panic({0x6a1, 0xc00})
\truntime/panic.go:783 +0x132
runtime.goPanicIndex(...)
\truntime/panic.go:115
log.(*Logger).Panicf(0x31e, {0x7b2?, 0x0?})
\tlog/log.go:329 +0x6a
example.org/raft.(*raftLog).next(0x31e, 0x1)
\t/my files/raft@v1.0.0/entries.go:236 +0xe9
"""
    + 90 * "example.org/raft.run(...)\n\texample.org/raft/node.go:363\n"
)
EXIT = Signature("Totality", "exit")


def signature_of(description):
    return BaselineMonitor((), 1).of_failure(failure_label(description))


def ended(stderr, code=2):
    command = "sh", "-c", f'printf %s "$0" >&2; exit {code}', stderr
    with closing(AdapterProcess(command)) as process, pytest.raises(Unanswered) as raised:
        process.exchange([CrashRequest(msg_id=1, node=1)])
    return signature_of(raised.value.how)


@pytest.mark.parametrize(
    "message",
    [
        "panic: no entry 7",
        "a log line\npanic: no entry 7\n\tand a second line",
        "panic: no entry 7\n[signal SIGSEGV: segmentation violation]",
        "panic: no entry 7 [recovered, repanicked]",
        "panic: another [recovered]\n\tpanic: no entry 7",
    ],
)
def test_it_has_the_key_of_a_recovered_panic(message):
    assert ended(message + STACK) == signature_of("panic at entries.go:236: no entry 8")


def test_an_entry_for_an_exit_covers_only_the_panic_that_ends_the_process():
    assert EXIT.covers(ended("panic: no entry" + STACK))
    assert not EXIT.covers(signature_of("panic at entries.go:236: no entry"))


@pytest.mark.parametrize(("stderr", "code"), [("panic: a", 2), (STACK, 2), ("panic: a" + STACK, 1)])
def test_another_exit_keeps_its_key(stderr, code):
    assert ended(stderr, code) == EXIT
