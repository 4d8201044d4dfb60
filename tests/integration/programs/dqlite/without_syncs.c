/* A library for LD_PRELOAD that switches off the syncs of libraft's log, for which dqlite has no setting. */

#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <stdarg.h>
#include <sys/syscall.h>

int open64(const char *path, int flags, ...)
{
    va_list rest;
    va_start(rest, flags);
    int (*real)(const char *, int, ...) = dlsym(RTLD_NEXT, "open64");
    return real(path, flags & ~O_SYNC, va_arg(rest, int));
}

long syscall(long number, long a, long b, long c, long d, long e, long f)
{
    long (*real)(long, ...) = dlsym(RTLD_NEXT, "syscall");
    for (long i = 0; number == SYS_io_submit && i < b; i++) ((struct iocb **)c)[i]->aio_rw_flags = 0;
    return real(number, a, b, c, d, e, f);
}
