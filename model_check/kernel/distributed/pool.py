"""A process pool on a Ray cluster, behind the interface of `concurrent.futures`.

A check consists of many independent calls, such as searches with different seeds. With `actor_pool`
in place of a local pool, the same code spreads them over several machines. A call whose worker is
lost is repeated.
"""

from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import CancelledError, Executor, Future, ThreadPoolExecutor
from contextlib import contextmanager, suppress
from functools import partial
from queue import SimpleQueue
from threading import Event
from typing import Any, cast

from model_check.kernel.distributed.connection import (
    answers,
    connected,
    end_actors,
    processors,
    restore_environment,
    start_actors,
)
from model_check.support.deadline import Deadline, interrupts_deferred
from model_check.support.worker_processes import WorkerLost

RETRIES = 3
"""How often a call is repeated after the loss of its worker. Then it raises `WorkerLost`."""
_PINGS = 300
"""How often Ray tries to reach a lost actor, about once a second. It restarts the actors of a node
only when that has missed several health checks, which would use up the few `RETRIES`."""
_packers: list[Callable[[], Callable[[], None]]] = []


@contextmanager
def sent_to_actors(pack: Callable[[], Callable[[], None]]) -> Iterator[None]:
    """Register set-up code for the actors of every pool that starts in this context.

    ``pack`` is called here, once for each pool. Each actor calls its result whenever it starts.
    """
    _packers.append(pack)
    try:
        yield
    finally:
        _packers.remove(pack)


class _CallingActor:
    def __init__(
        self, initializer: Callable[[], None] | None, *installers: Callable[[], None]
    ) -> None:
        restore_environment()
        for install in installers:
            install()
        if initializer is not None:
            initializer()

    def call[T](self, function: Callable[[], T]) -> T:
        return function()


class ActorExecutor(Executor):
    """Gives each call to the next idle actor. It must do no harm to repeat a call."""

    def __init__(self, actors: Sequence[Any]) -> None:
        self.count = len(actors)
        self._actors = actors
        self._waiting = ThreadPoolExecutor(self.count)
        self._closed = Event()
        self._idle: SimpleQueue[Any] = SimpleQueue()
        for actor in actors:
            self._idle.put(actor)

    def submit[T](self, fn: Callable[..., T], /, *args: Any, **kwargs: Any) -> Future[T]:
        """Have ``fn`` called on the cluster."""
        return self._waiting.submit(self._call, partial(fn, *args, **kwargs))

    def close(self) -> None:
        """Cancel all calls, and kill the actors."""
        with interrupts_deferred():  # a thread that is left inside Ray would crash its shutdown
            self._closed.set()
            self._waiting.shutdown(cancel_futures=True)
            end_actors(self._actors)

    def _call[T](self, function: Callable[[], T]) -> T:
        actor = self._idle.get()
        try:
            for _ in range(RETRIES):
                with suppress(WorkerLost):
                    return self._answer(actor.call, function)
                self._answer(actor.call.options(max_task_retries=_PINGS), bool)
            return self._answer(actor.call, function)
        finally:
            self._idle.put(actor)

    def _answer[T](self, method: Any, function: Callable[[], T]) -> T:
        return cast(T, answers([method.remote(function)], self._require_open)[0])

    def _require_open(self) -> None:
        if self._closed.is_set():
            raise CancelledError


@contextmanager
def actor_pool(
    address: str | None,
    count: int | None,
    initializer: Callable[[], None] | None = None,
    deadline: Deadline | None = None,
) -> Iterator[ActorExecutor]:
    """As `model_check.support.worker_processes.workers`; by default, one for each processor.

    Raises:
        ClusterUnavailable, OutOfTime: as `connected` does.
    """
    deadline = deadline or Deadline()
    with connected(address, deadline):
        import ray

        # A node fetches each once. The references outlive the pool, for actors that restart.
        installers = [ray.put(pack()) for pack in _packers]
        # The actors reserve no processor, so that those of a lost node can restart on the others.
        options = {"num_cpus": 0, "max_restarts": -1}
        pool = ActorExecutor(
            start_actors(_CallingActor, count or processors(), initializer, *installers, **options)
        )
        try:
            yield pool
        finally:
            with deadline.finishing():
                pool.close()
