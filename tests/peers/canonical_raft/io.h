/* The library's I/O backend: disk, network and clock, all in memory. */
#ifndef IO_H
#define IO_H

#include "server.h"

/* The constant time, in milliseconds.
 *
 * No time passes between events. To let a timer fire, the adapter sets its start back. The library
 * cannot tell the difference, because it only compares the start of a timer with the time, and sets
 * the start to the time when it has handled the timer. So after every event each start is NOW (or 0
 * for never), and states can repeat however long a run is. Timers that do not fire behave as if
 * they had just been restarted, which is possible in an asynchronous system. */
#define NOW ((raft_time)1000 * 1000)

struct raft_io io_of(struct server *server);

#endif
