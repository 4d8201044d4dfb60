"""What the kinds of random calls share."""

import ctypes
import os
import select

SHOWN_EVENTS = (
    select.POLLIN | select.POLLOUT | select.POLLRDHUP | select.POLLRDNORM | select.POLLWRNORM
)
_LIBC = ctypes.CDLL(None, use_errno=True)


def libc(name, *arguments):
    """Return the result of a function that Python lacks, or raise its error."""
    wide = (ctypes.c_long(it) if isinstance(it, int) else it for it in arguments)
    if (result := getattr(_LIBC, name)(*wide)) < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def some_of(draw, *flags):
    """Return the union of a few of these flags."""
    return sum({it for it in flags if draw.random() < 0.3})


def events(descriptor):
    poll = select.poll()
    poll.register(descriptor, SHOWN_EVENTS)
    return [happened for _, happened in poll.poll(0)]


def epoll_calls(draw, descriptor):
    """Return the calls on one epoll instance. An edge may be spurious, so none is asked for."""
    epoll = select.epoll()

    def wanted():
        return select.EPOLLIN | some_of(draw, select.EPOLLONESHOT, select.EPOLLRDHUP)

    return {
        "register": lambda: epoll.register(descriptor(), wanted()),
        "modify": lambda: epoll.modify(descriptor(), wanted()),
        "unregister": lambda: epoll.unregister(descriptor()),
        "epoll": lambda: sorted(epoll.poll(0)),
        "poll": lambda: events(descriptor()),
    }
