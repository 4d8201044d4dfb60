"""Seeded random programs for asyncio, and single calls of its loop. The results are returned."""

import asyncio
import datetime
import os
import random
import time


async def program(seed):  # noqa: C901
    """Tasks that take random steps without timers, so that asyncio fixes their order."""
    chance, log, tasks = random.Random(seed), [], []  # noqa: S311
    loop, lock, queue = asyncio.get_running_loop(), asyncio.Lock(), asyncio.Queue(2)
    event, semaphore = asyncio.Event(), asyncio.Semaphore(2)
    if seed % 3 == 0:
        loop.set_task_factory(asyncio.eager_task_factory)

    async def holding(guard):
        async with guard:
            await asyncio.sleep(0)

    async def grouped(name):
        async with asyncio.TaskGroup() as group:
            group.create_task(worker(f"{name}.child", 2))  # several would be cancelled in any order
            await worker(f"{name}.body", 2)

    async def through_future():
        future = loop.create_future()
        loop.call_soon(lambda: future.done() or future.set_result("set"))
        return await future

    async def worker(name, length):
        steps = [
            lambda: asyncio.sleep(0),
            lambda: holding(lock),
            lambda: holding(semaphore),
            lambda: queue.put(name),
            queue.get,
            event.wait,
            through_future,
            lambda: loop.call_soon(log.append, f"callback of {name}") and None,
            lambda: chance.choice([event.set, event.clear])(),
            lambda: tasks and chance.choice(tasks).cancel(),
        ]
        if length > 2:
            steps += [
                lambda: grouped(name),
                lambda: asyncio.gather(worker(f"{name}a", 2), worker(f"{name}b", 1)),
                lambda: asyncio.shield(through_future()),
                lambda: tasks.append(asyncio.create_task(worker(f"{name}+", 2))),
            ]
        for _ in range(length):
            result = steps[number := chance.randrange(len(steps))]()
            try:
                result = await result if hasattr(result, "__await__") else result
            except asyncio.CancelledError:
                log.append(f"{name} is cancelled in {number}")
                raise
            log.append(f"{name} {number} {bool(result) and result}")

    tasks += [asyncio.create_task(worker(str(number), 8)) for number in range(5)]
    for _ in range(200):
        await asyncio.sleep(0)
    result = [*log], [task.done() for task in tasks]
    for task in tasks:
        task.cancel()
    await asyncio.wait(tasks)
    loop.set_task_factory(None)
    return result


async def exception_handler():
    loop, seen = asyncio.get_running_loop(), []
    loop.set_exception_handler(lambda _, context: seen.append(repr(context["exception"])))
    loop.call_soon(int, "x")
    await asyncio.sleep(0)
    loop.set_exception_handler(None)
    return seen, loop.get_exception_handler(), loop.slow_callback_duration


async def eager_start():
    order = []

    async def child():
        order.append("child")

    task = asyncio.create_task(child(), name="x", eager_start=True)
    order.append("parent")
    await task
    return order, task.get_name()


async def from_an_executor():
    loop = asyncio.get_running_loop()

    def wait():
        return asyncio.run_coroutine_threadsafe(asyncio.sleep(0, "slept"), loop).result()

    return await asyncio.to_thread(wait)


async def closed_listener():
    server = await asyncio.start_server(lambda *_: None, "127.0.0.1", 0)
    serving, has_descriptor = (
        asyncio.create_task(server.serve_forever()),
        server.sockets[0].fileno(),
    )
    await asyncio.sleep(0)
    server.close_clients()
    server.close()
    await asyncio.wait([serving])
    return serving.cancelled(), server.is_serving(), has_descriptor > 0


async def clocks():
    """Whether each clock agrees with `time.time`, which in a server is years off."""
    now, today = time.time(), datetime.date.fromtimestamp(time.time())
    with open("file", "w") as file:
        changed = os.fstat(file.fileno()).st_mtime
    readings = [
        time.clock_gettime(time.CLOCK_REALTIME),
        time.mktime(time.localtime()),
        time.mktime(time.strptime(time.ctime())),
        time.mktime(time.strptime(time.asctime())),
        time.mktime(time.strptime(time.strftime("%c"), "%c")),
        datetime.datetime.now().timestamp(),
        datetime.datetime.today().timestamp(),
        changed,
        os.path.getctime("file"),
    ]
    return [abs(each - now) < 86_400 for each in readings], (datetime.date.today() - today).days < 2


CALLS = {
    each.__name__: each
    for each in (exception_handler, eager_start, from_an_executor, closed_listener, clocks)
}


def results(seed):
    return CALLS[seed]() if seed in CALLS else program(seed)
