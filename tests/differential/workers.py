"""Rounds in several processes."""

import multiprocessing
import os
import signal
import sys
from collections.abc import Sequence
from multiprocessing.connection import Connection, wait
from multiprocessing.process import BaseProcess
from typing import Any

from model_check.support.deadline import Deadline
from tests.differential.harness import Comparison, Findings, Rounds, until


def in_parallel(
    comparisons: Sequence[Comparison[Any]], seed: int, deadline: Deadline, workers: int
) -> Findings:
    """The findings of all workers. Each has rounds of its own; the first disagreement ends all.

    Raises:
        EOFError: if a worker ends without a result.
    """
    running: dict[Connection, BaseProcess] = {}

    def work(first: int, results: Connection) -> None:
        rounds, sys.unraisablehook = Rounds(seed, deadline), _unless_interrupt
        with until(deadline):
            signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGINT})
            rounds.share_time(comparisons, first, workers)
        results.send(rounds.findings)

    def stop_all() -> None:
        for process in running.values():
            if process.pid is not None and process.is_alive():
                os.kill(process.pid, signal.SIGINT)

    def on_interrupt(*_: object) -> None:
        deadline.interrupted(KeyboardInterrupt())
        stop_all()

    # Workers inherit both: an early interrupt waits for them, and a late one loses no result.
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
    handler = signal.signal(signal.SIGINT, signal.SIG_IGN)
    findings = Findings()
    try:
        for first in range(workers):
            reader, writer = multiprocessing.Pipe(duplex=False)
            process = multiprocessing.get_context("fork").Process(target=work, args=(first, writer))
            process.start()
            writer.close()
            running[reader] = process
        signal.signal(signal.SIGINT, on_interrupt)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGINT})
        while running:
            findings.add(_next_result(running))
            if findings.disagreement is not None:
                stop_all()
    finally:
        stop_all()
        signal.signal(signal.SIGINT, handler)
    return findings


def _unless_interrupt(error: sys.UnraisableHookArgs) -> None:
    """An interrupt may arrive in a callback of the garbage collector. The deadline has noted it."""
    if not issubclass(error.exc_type, KeyboardInterrupt):
        sys.__unraisablehook__(error)


def _next_result(running: dict[Connection, BaseProcess]) -> Findings:
    """Wait for a worker to finish, and remove it from ``running``."""
    ready = wait([*running])
    reader = next(each for each in running if each in ready)
    del running[reader]
    with reader:
        findings: Findings = reader.recv()
    return findings
