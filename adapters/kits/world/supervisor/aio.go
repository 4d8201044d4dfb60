// This file has Linux's asynchronous reads, writes and syncs, which libraft and ScyllaDB use; see io_submit(2).
// The supervisor serves these calls in place of the kernel. It makes each request an ordinary
// transfer or sync on the simulated disk, in a goroutine of its own.

package supervisor

import (
	"cmp"
	"fmt"
	"syscall"
)

// An aioRequest is a struct iocb.
type aioRequest struct {
	data              uint64
	_, transferFlags  uint32
	operation, _      uint16
	descriptor        int32
	buffer, size      uint64
	offset, _         int64
	flags, resultFile uint32
}

// An aioEvent is a struct io_event.
type aioEvent struct {
	data, request uint64
	result, _     int64
}

// aioEvents has the completed requests of each context. The id of a context is an address at which
// libraries look for a ring of events. They find none there, and so make the call.
var aioEvents = map[uint64][]aioEvent{}

// submit carries out a request in the background.
func (t *thread) submit(context, address uint64) int64 {
	// These are the values of IOCB_CMD_PREAD and the other operations, and IOCB_FLAG_RESFD.
	const read, write, sync, syncData, readVectors, writeVectors = 0, 1, 2, 3, 7, 8
	const signalsResult = 1
	request := get[aioRequest](t.process, address)
	f, vectors := t.file(int(request.descriptor)), []vector{{request.buffer, request.size}}
	real := streamOf[*kernelFile](t.process, int(request.descriptor), syscall.EINVAL)
	switch request.operation {
	case readVectors, writeVectors:
		vectors = getAll[vector](t.process, request.buffer, request.size)
	case read, write, sync, syncData:
	default:
		decline(fmt.Sprint("operation ", request.operation), syscall.EINVAL)
	}
	// Flags that are not modelled fail the request, as they would fail pwritev2.
	flags(0, transferFlags).or(syscall.EOPNOTSUPP).check(args{uint64(request.transferFlags)})
	// counter is the eventfd that counts completed requests, if the program has named one.
	var counter *pipe
	if request.flags&signalsResult != 0 {
		counter = streamOf[*pipe](t.process, int(request.resultFile), syscall.EINVAL)
	}
	// The file stays open until the request is done, even if the program closes it.
	f.users++
	worker := &thread{process: t.process} // for a buffer of its own
	go func() {
		defer f.release()
		result := worker.attempt(func() int64 {
			if request.operation == sync || request.operation == syncData {
				return hooked(syscall.SYS_FSYNC, real.number)
			}
			isWrite := request.operation == write || request.operation == writeVectors
			return worker.transferAt(isWrite, f, vectors, request.offset, uint64(request.transferFlags&^mustNotWait))
		})
		aioEvents[context] = append(aioEvents[context], aioEvent{data: request.data, request: address, result: result})
		if changed(); counter != nil && counter.own.users > 0 {
			counter.write(bytesOf(uint64(1)))
		}
	}()
	return 0
}

func init() {
	// io_setup(capacity, *context). The id is an address in the process's area of zeros.
	on("io_setup", func(t *thread, a args) int64 {
		context := uint64(zeros + len(aioEvents)%1024)
		aioEvents[context] = nil
		put(t.process, a[1], context)
		return 0
	})
	on("io_destroy", returns(0))
	on("io_cancel", returns(failure(syscall.EINVAL))) // as for all requests on files
	// io_submit(context, count, *requests). An error is reported only if no request was taken.
	on("io_submit", func(t *thread, a args) int64 {
		for count, address := range getAll[uint64](t.process, a[2], a[1]) {
			if result := t.attempt(func() int64 { return t.submit(a[0], address) }); result < 0 {
				return cmp.Or(int64(count), result)
			}
		}
		return int64(a[1])
	})
	// io_getevents(context, least, most, *events, *timeout)
	on("io_getevents", func(t *thread, a args) int64 {
		errno := t.await(t.deadlineAt(a[4], relative), func() bool { return len(aioEvents[a[0]]) >= a.int(1) })
		require(errno != syscall.EINTR, errno)
		count := min(len(aioEvents[a[0]]), a.int(2))
		put(t.process, a[3], aioEvents[a[0]][:count]...)
		aioEvents[a[0]] = aioEvents[a[0]][count:]
		return int64(count)
	})
}
