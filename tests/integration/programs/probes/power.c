// power DIR: in its first life, makes "new" durable in many ways; in the second, prints what a
// power loss has left.
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>
#define PAGE 4096
static int f;
static char *name;

static char *map(long size, long at) {
    return mmap(0, size, 3, MAP_SHARED, f, at);
}

static void put(int fd) {
    pwrite(fd, "new", 3, PAGE);
}

static void aio(int op, int flags) {
    aio_context_t x = 0;
    syscall(SYS_io_setup, 4, &x);
    struct io_event e;
    struct iocb r = {.aio_lio_opcode = op, .aio_rw_flags = flags, .aio_fildes = f}, *p = &r;
    if (op == 1)
        r.aio_buf = (long)"new", r.aio_nbytes = 3, r.aio_offset = PAGE;
    syscall(SYS_io_submit, x, 1, &p);
    syscall(SYS_io_getevents, x, 1, 1, &e, 0);
}

static struct {
    char *name, *expected;
    void (*run)(void);
} all[99];

static int count;
// "new" is promised. "old" is not promised, so the harshest power loss should take it.
#define P(n, e)                                                                                    \
    static void n(void);                                                                           \
    __attribute__((constructor)) static void add_##n(void) {                                       \
        all[count].name = #n;                                                                      \
        all[count].expected = e;                                                                   \
        all[count++].run = n;                                                                      \
    }                                                                                              \
    static void n(void)

P(no_sync, "old") {
    put(f);
}

P(by_fsync, "new") {
    put(f);
    fsync(f);
}

P(by_fdatasync, "new") {
    put(f);
    fdatasync(f);
}

P(by_reader, "new") {
    put(f);
    close(f);
    fsync(open(name, O_RDONLY));
}

P(by_dup, "new") {
    put(f);
    fsync(dup(f));
}

P(by_child, "new") {
    put(f);
    if (!fork())
        fsync(f), _exit(0);
    wait(0);
}

P(by_hard_link, "new") {
    put(f);
    link(name, "other");
    fsync(open("other", O_RDONLY));
}

P(o_dsync, "new") {
    put(open(name, O_WRONLY | O_DSYNC));
}

P(o_sync, "new") {
    put(open(name, O_WRONLY | O_SYNC));
}

P(o_direct_alone, "old") {
    static char page[PAGE] __attribute__((aligned(PAGE))) = "new";
    pwrite(open(name, O_WRONLY | O_DIRECT), page, PAGE, PAGE);
}

P(setfl_sync_is_ignored, "old") {
    fcntl(f, F_SETFL, O_SYNC);
    put(f);
}

P(o_dsync_other_page, "old") {
    put(f);
    pwrite(open(name, O_WRONLY | O_DSYNC), "x", 1, 0);
}

P(rwf_dsync, "new") {
    struct iovec v = {"new", 3};
    pwritev2(f, &v, 1, PAGE, RWF_DSYNC);
}

P(rwf_dsync_other_page, "old") {
    put(f);
    struct iovec v = {"x", 1};
    pwritev2(f, &v, 1, 0, RWF_DSYNC);
}

P(reopened_by_proc_with_dsync, "new") {
    char p[40];
    sprintf(p, "/proc/self/fd/%d", f);
    put(open(p, O_WRONLY | O_DSYNC));
}

P(range_sync, "old") {
    put(f);
    sync_file_range(f, 0, 0, 7);
}

P(only_directory, "old") {
    put(f);
    fsync(open(".", O_RDONLY));
}

P(only_close, "old") {
    put(f);
    close(f);
}

P(sendfile_then_fsync, "new") {
    int g = open("source", O_RDWR | O_CREAT, 0600);
    write(g, "new", 3);
    off_t o = 0;
    lseek(f, PAGE, 0);
    sendfile(f, g, &o, 3);
    fsync(f);
}

P(aio_plain, "old") {
    aio(1, 0);
}

P(aio_dsync, "new") {
    aio(1, RWF_DSYNC);
}

P(aio_fsync, "new") {
    aio(1, 0);
    aio(3, 0);
}

P(map_only, "old") {
    char *m = map(2 * PAGE, 0);
    strcpy(m + PAGE, "new");
    munmap(m, 2 * PAGE);
}

P(map_async, "old") {
    char *m = map(2 * PAGE, 0);
    strcpy(m + PAGE, "new");
    msync(m, 2 * PAGE, MS_ASYNC);
}

P(map_msync, "new") {
    char *m = map(2 * PAGE, 0);
    strcpy(m + PAGE, "new");
    msync(m, 2 * PAGE, MS_SYNC);
}

P(map_at_offset, "new") {
    char *m = map(PAGE, PAGE);
    strcpy(m, "new");
    msync(m, 3, MS_SYNC);
}

P(map_other_page, "old") {
    char *m = map(2 * PAGE, 0);
    strcpy(m + PAGE, "new");
    msync(m, PAGE, MS_SYNC);
}

P(map_after_close, "new") {
    char *m = map(2 * PAGE, 0);
    close(f);
    strcpy(m + PAGE, "new");
    msync(m, 2 * PAGE, MS_SYNC);
}

P(unmap_then_fsync, "new") {
    char *m = map(2 * PAGE, 0);
    strcpy(m + PAGE, "new");
    munmap(m, 2 * PAGE);
    fsync(f);
}

P(write_then_msync, "new") {
    char *m = map(2 * PAGE, 0);
    put(f);
    msync(m, 2 * PAGE, MS_SYNC);
}

P(map_grown, "new") {
    char *m = mremap(map(PAGE, 0), PAGE, 2 * PAGE, MREMAP_MAYMOVE);
    strcpy(m + PAGE, "new");
    msync(m, 2 * PAGE, MS_SYNC);
}

P(map_protected_later, "new") {
    char *m = mmap(0, 2 * PAGE, PROT_READ, MAP_SHARED, f, 0);
    mprotect(m, 2 * PAGE, 3);
    strcpy(m + PAGE, "new");
    msync(m, 2 * PAGE, MS_SYNC);
}

P(msync_over_two_maps, "new") {
    char *m = mmap(0, 2 * PAGE, 0, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    for (int i = 0; i < 2; i++)
        mmap(m + i * PAGE, PAGE, 3, MAP_SHARED | MAP_FIXED, f, i * PAGE);
    strcpy(m + PAGE, "new");
    msync(m, 2 * PAGE, MS_SYNC);
}

P(msync_without_flags_0, "old") {
    char *m = map(2 * PAGE, 0);
    strcpy(m + PAGE, "new");
    msync(m, 2 * PAGE, 0);
}

P(renamed_then_fsync, "new") {
    int g = open("tmp", O_RDWR | O_CREAT, 0600);
    put(g);
    rename("tmp", name);
    fsync(g);
}

P(fsync_then_renamed, "new") {
    int g = open("tmp", O_RDWR | O_CREAT, 0600);
    put(g);
    fsync(g);
    rename("tmp", name);
    fsync(open(".", O_RDONLY));
}

P(fallocated_then_fdatasync, "new") {
    ftruncate(f, 0);
    fallocate(f, 0, 0, 9 * PAGE);
    put(f);
    fdatasync(f);
}

P(size_after_rename_and_msync, "whole") {
    f = open("tmp", O_RDWR | O_CREAT, 0600);
    fallocate(f, 0, 0, 9 * PAGE);
    rename("tmp", name);
    char *m = map(9 * PAGE, 0);
    *m = 1;
    msync(m, PAGE, MS_SYNC);
    fsync(open(".", O_RDONLY));
}

int main(int n, char **words) {
    chdir(words[1]);
    int again = !access("no_sync", F_OK);
    for (int i = 0; i < count; i++) {
        char text[4] = "";
        f = open(name = all[i].name, O_RDWR | O_CREAT, 0600);
        if (again && *all[i].expected == 'w') {
            dprintf(1, "%s: whole %s\n", name, lseek(f, 0, SEEK_END) == 9 * PAGE ? "whole" : "cut");
            continue;
        }
        if (again) {
            pread(f, text, 3, PAGE);
            dprintf(1, "%s: %s %s\n", name, all[i].expected, text);
            continue;
        }
        ftruncate(f, 2 * PAGE);
        pwrite(f, "old", 3, PAGE);
        fsync(f);
        all[i].run();
    }
}
