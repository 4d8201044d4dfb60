// calls DIR [NAME...]: each probe runs in a child, and prints one line that is the same on every
// Linux. calls.txt is the output on Linux with DIR on ext4. Some probes race on a busy machine, so
// it is stored.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <linux/futex.h>
#include <linux/sockios.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>
#include <x86intrin.h>

static const char *R(long r) {
    static char b[8][32];
    static int i;
    char *s = b[i++ % 8];
    if (r < 0)
        return strerrorname_np(errno);
    sprintf(s, "%ld", r);
    return s;
}

#define SAY(...) dprintf(1, __VA_ARGS__)
static char buf[1 << 16];

static void ms(int n) {
    usleep(n * 1000);
}

static double now(int c) {
    struct timespec t;
    clock_gettime(c, &t);
    return t.tv_sec + t.tv_nsec / 1e9;
}

static int opt(int s, int l, int n) {
    int v = -1;
    socklen_t z = 4;
    return getsockopt(s, l, n, &v, &z) ? -errno : v;
}

static void set(int s, int l, int n, int v) {
    setsockopt(s, l, n, &v, 4);
}

static void rcvtimeo(int s, int n) {
    struct timeval t = {n / 1000, n % 1000 * 1000};
    setsockopt(s, SOL_SOCKET, SO_RCVTIMEO, &t, sizeof t);
}
static struct sockaddr_in at;
#define AT (struct sockaddr *)&at, sizeof at

static int bound(int kind) {
    int s = socket(AF_INET, kind, 0);
    socklen_t z = sizeof at;
    at = (struct sockaddr_in){AF_INET, 0, {htonl(INADDR_LOOPBACK)}};
    bind(s, AT);
    getsockname(s, (void *)&at, &z);
    return s;
}

static int c, s, l;

static void join(void) {
    listen(l, 9);
    c = socket(AF_INET, SOCK_STREAM, 0);
    connect(c, AT);
    s = accept(l, 0, 0);
}

static void tcp(void) {
    l = bound(SOCK_STREAM);
    join();
}

static void udp(void) {
    s = bound(SOCK_DGRAM);
    c = socket(AF_INET, SOCK_DGRAM, 0);
    connect(c, AT);
    rcvtimeo(s, 200);
}

static int file(const char *n, int flags) {
    return open(n, O_RDWR | O_CREAT | flags, 0600);
}

static void later(void *(*f)(void *)) {
    pthread_t t;
    pthread_create(&t, 0, f, 0);
}

static void *late_write(void *_) {
    ms(150);
    write(c, "CD", 2);
    return 0;
}

static int watch(int fd, int events) {
    int e = epoll_create1(0);
    struct epoll_event v = {events};
    epoll_ctl(e, EPOLL_CTL_ADD, fd, &v);
    return e;
}

static int ready(int e, int wait) {
    struct epoll_event v = {0};
    epoll_wait(e, &v, 1, wait);
    return v.events;
}

static void *shared(void) {
    return mmap(0, 4096, 3, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
}

static struct {
    const char *name;
    void (*run)(void);
} all[200];

static int count;
#define P(n)                                                                                       \
    static void n(void);                                                                           \
    __attribute__((constructor)) static void add_##n(void) {                                       \
        all[count].name = #n;                                                                      \
        all[count++].run = n;                                                                      \
    }                                                                                              \
    static void n(void)

// sockets

P(accept_inherits_rcvtimeo) {
    l = bound(SOCK_STREAM);
    rcvtimeo(l, 50);
    join();
    later(late_write);
    SAY("%s", R(read(s, buf, 9)));
}

P(accept_inherits_keepalive) {
    l = bound(SOCK_STREAM);
    set(l, SOL_SOCKET, SO_KEEPALIVE, 1);
    set(l, 6, TCP_KEEPIDLE, 3);
    set(l, 6, TCP_USER_TIMEOUT, 900);
    join();
    SAY("%d %d %d", opt(s, SOL_SOCKET, SO_KEEPALIVE), opt(s, 6, TCP_KEEPIDLE),
        opt(s, 6, TCP_USER_TIMEOUT));
}

P(rcvtimeo_expires) {
    tcp();
    rcvtimeo(s, 50);
    SAY("%s", R(read(s, buf, 9)));
}

P(accept_times_out) {
    l = bound(SOCK_STREAM);
    listen(l, 1);
    rcvtimeo(l, 50);
    SAY("%s", R(accept(l, 0, 0)));
}

P(get_rcvtimeo) {
    tcp();
    rcvtimeo(s, 500);
    struct timeval t;
    socklen_t z = sizeof t;
    getsockopt(s, SOL_SOCKET, SO_RCVTIMEO, &t, &z);
    SAY("%ld", t.tv_sec * 1000 + t.tv_usec / 1000);
}

P(linger_zero_resets) {
    tcp();
    struct linger g = {1, 0};
    setsockopt(c, SOL_SOCKET, SO_LINGER, &g, sizeof g);
    close(c);
    ms(20);
    SAY("%s", R(read(s, buf, 9)));
}

P(close_with_unread_resets) {
    tcp();
    write(s, "x", 1);
    ms(20);
    close(c);
    ms(20);
    SAY("%s", R(read(s, buf, 9)));
}

P(write_after_peer_close) {
    signal(SIGPIPE, SIG_IGN);
    tcp();
    close(s);
    ms(20);
    SAY("%s", R(write(c, "x", 1)));
    ms(20);
    SAY(" %s", R(write(c, "x", 1)));
}

P(half_close) {
    tcp();
    shutdown(c, SHUT_WR);
    ms(20);
    SAY("%s", R(read(s, buf, 9)));
    write(s, "ab", 2);
    SAY(" %s", R(read(c, buf, 9)));
}

P(refused_nonblocking) {
    close(bound(SOCK_STREAM));
    c = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    SAY("%s", R(connect(c, AT)));
    struct pollfd p = {c, POLLOUT};
    poll(&p, 1, 200);
    SAY(" %x %d", p.revents, opt(c, SOL_SOCKET, SO_ERROR));
}

P(reconnect_after_refusal) {
    l = bound(SOCK_STREAM);
    c = socket(AF_INET, SOCK_STREAM, 0);
    SAY("%s", R(connect(c, AT)));
    listen(l, 1);
    ms(5);
    SAY(" %s", R(connect(c, AT)));
}

P(connect_again_when_done) {
    l = bound(SOCK_STREAM);
    listen(l, 1);
    c = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    connect(c, AT);
    ms(20);
    SAY("%s", R(connect(c, AT)));
}

P(waitall) {
    tcp();
    write(c, "AB", 2);
    later(late_write);
    long n = recv(s, buf, 4, MSG_WAITALL);
    SAY("%s %s", R(n), buf);
}

P(peek_waitall) {
    tcp();
    write(c, "AB", 2);
    later(late_write);
    long n = recv(s, buf, 4, MSG_PEEK | MSG_WAITALL);
    SAY("%s %s", R(n), buf);
}

P(rcvlowat) {
    tcp();
    set(s, SOL_SOCKET, SO_RCVLOWAT, 4);
    write(c, "AB", 2);
    ms(20);
    struct pollfd p = {s, POLLIN};
    SAY("%d", poll(&p, 1, 20));
}

P(poll_rdnorm) {
    tcp();
    write(c, "AB", 2);
    struct pollfd p = {s, POLLRDNORM};
    SAY("%d", poll(&p, 1, 100));
    p.events = POLLWRNORM;
    SAY(" %d", poll(&p, 1, 100));
}

P(tcp_info) {
    tcp();
    struct tcp_info i = {0};
    socklen_t z = sizeof i;
    SAY("%s", R(getsockopt(c, 6, TCP_INFO, &i, &z)));
    SAY(" %d", i.tcpi_state);
}

P(siocoutq) {
    tcp();
    int n;
    SAY("%s", R(ioctl(c, SIOCOUTQ, &n)));
}

P(fionread) {
    tcp();
    write(c, "abc", 3);
    ms(20);
    int n;
    ioctl(s, FIONREAD, &n);
    SAY("%d", n);
}

P(so_acceptconn) {
    tcp();
    SAY("%d", opt(l, SOL_SOCKET, SO_ACCEPTCONN));
}

P(small_sndbuf_gives_short_write) {
    l = bound(SOCK_STREAM);
    set(l, SOL_SOCKET, SO_RCVBUF, 8192);
    join();
    set(c, SOL_SOCKET, SO_SNDBUF, 8192);
    SAY("%s", send(c, calloc(1, 1 << 20), 1 << 20, MSG_DONTWAIT) < 1 << 20 ? "short" : "whole");
}

P(bind_in_time_wait) {
    tcp();
    close(s);
    ms(10);
    close(c);
    close(l);
    ms(10);
    SAY("%s", R(bind(socket(AF_INET, SOCK_STREAM, 0), AT)));
}

static void *shut(void *_) {
    ms(30);
    shutdown(l, SHUT_RDWR);
    return 0;
}

P(shutdown_wakes_accept) {
    tcp();
    later(shut);
    SAY("%s", R(accept(l, 0, 0)));
}

P(shutdown_wakes_read) {
    tcp();
    l = s;
    later(shut);
    SAY("%s", R(read(s, buf, 9)));
}

P(udp_boundaries) {
    udp();
    write(c, "AB", 2);
    write(c, "CDE", 3);
    ms(10);
    SAY("%s", R(read(s, buf, 99)));
    SAY(" %s", R(read(s, buf, 99)));
}

P(udp_waitall) {
    udp();
    write(c, "AB", 2);
    write(c, "CDE", 3);
    ms(10);
    long n = recv(s, buf, 99, MSG_WAITALL);
    SAY("%s %s", R(n), buf);
}

P(udp_peek_trunc) {
    udp();
    write(c, "ABCDE", 5);
    ms(10);
    SAY("%s", R(recv(s, buf, 1, MSG_PEEK | MSG_TRUNC)));
}

P(udp_trunc_flag) {
    udp();
    write(c, "ABCDE", 5);
    ms(10);
    struct iovec v = {buf, 2};
    struct msghdr m = {.msg_iov = &v, .msg_iovlen = 1};
    recvmsg(s, &m, 0);
    SAY("%x", m.msg_flags);
}

P(udp_refused) {
    udp();
    close(s);
    rcvtimeo(c, 100);
    write(c, "A", 1);
    ms(10);
    SAY("%s", R(read(c, buf, 9)));
}

P(udp_too_long) {
    udp();
    SAY("%s", R(write(c, buf, 65508)));
}

P(udp_pktinfo) {
    udp();
    set(s, IPPROTO_IP, IP_PKTINFO, 1);
    write(c, "A", 1);
    ms(10);
    struct iovec v = {buf, 2};
    struct msghdr m = {
        .msg_iov = &v, .msg_iovlen = 1, .msg_control = buf + 64, .msg_controllen = 99};
    recvmsg(s, &m, 0);
    SAY("%zu", m.msg_controllen);
}

P(unix_stale_socket) {
    struct sockaddr_un u = {AF_UNIX, "sock"};
    l = socket(AF_UNIX, SOCK_STREAM, 0);
    bind(l, (void *)&u, sizeof u);
    listen(l, 1);
    close(l);
    SAY("%s", R(connect(socket(AF_UNIX, SOCK_STREAM, 0), (void *)&u, sizeof u)));
    SAY(" %s", R(bind(socket(AF_UNIX, SOCK_STREAM, 0), (void *)&u, sizeof u)));
}

P(unix_write_is_there_at_once) {
    struct sockaddr_un u = {AF_UNIX, "sock2"};
    l = socket(AF_UNIX, SOCK_STREAM, 0);
    bind(l, (void *)&u, sizeof u);
    listen(l, 1);
    c = socket(AF_UNIX, SOCK_STREAM, 0);
    connect(c, (void *)&u, sizeof u);
    s = accept(l, 0, 0);
    write(c, "A", 1);
    SAY("%s", R(recv(s, buf, 1, MSG_DONTWAIT)));
}

P(socketpair_waitall_dgram) {
    int p[2];
    socketpair(AF_UNIX, SOCK_DGRAM, 0, p);
    rcvtimeo(p[1], 50);
    write(p[0], "AB", 2);
    write(p[0], "C", 1);
    SAY("%s", R(recv(p[1], buf, 9, MSG_WAITALL)));
}

P(splice_socket_to_pipe) {
    tcp();
    int p[2];
    pipe(p);
    write(c, "AB", 2);
    SAY("%s", R(splice(s, 0, p[1], 0, 2, 0)));
}

P(sendfile_to_socket) {
    tcp();
    int f = file("sf", 0);
    write(f, "abcd", 4);
    off_t o = 1;
    SAY("%s", R(sendfile(c, f, &o, 9)));
    read(s, buf, 9);
    SAY(" %ld %s", o, buf);
}

// waiting

P(edge_once_then_again) {
    tcp();
    int e = watch(s, EPOLLIN | EPOLLET);
    write(c, "A", 1);
    SAY("%x", ready(e, 99));
    SAY(" %x", ready(e, 20));
    write(c, "B", 1);
    SAY(" %x", ready(e, 99));
}

P(edge_out_after_eagain) {
    tcp();
    int e = watch(c, EPOLLOUT | EPOLLET);
    ready(e, 9);
    while (send(c, buf, sizeof buf, MSG_DONTWAIT) > 0)
        ;
    ms(20);
    while (recv(s, buf, sizeof buf, MSG_DONTWAIT) > 0)
        ms(1);
    SAY("%x", ready(e, 99));
}

P(edge_rdhup) {
    tcp();
    int e = watch(s, EPOLLIN | EPOLLRDHUP | EPOLLET);
    close(c);
    SAY("%x", ready(e, 99));
}

P(edge_eventfd_each_write) {
    int f = eventfd(0, 0), e = watch(f, EPOLLIN | EPOLLET);
    eventfd_write(f, 1);
    SAY("%x", ready(e, 9));
    eventfd_write(f, 1);
    SAY(" %x", ready(e, 9));
}

P(edge_nested_epoll) {
    int f = eventfd(0, 0), in = watch(f, EPOLLIN), e = watch(in, EPOLLIN | EPOLLET);
    eventfd_t v;
    for (int i = 0; i < 2; i++) {
        eventfd_write(f, 1);
        SAY("%x ", ready(e, 50));
        ready(in, 0);
        eventfd_read(f, &v);
        ready(in, 0);
    }
}

P(oneshot_rearm) {
    tcp();
    int e = watch(s, EPOLLIN | EPOLLONESHOT);
    write(c, "A", 1);
    SAY("%x", ready(e, 99));
    SAY(" %x", ready(e, 9));
    struct epoll_event v = {EPOLLIN | EPOLLONESHOT};
    epoll_ctl(e, EPOLL_CTL_MOD, s, &v);
    SAY(" %x", ready(e, 9));
}

P(epoll_regular_file) {
    struct epoll_event v = {EPOLLIN};
    SAY("%s", R(epoll_ctl(epoll_create1(0), EPOLL_CTL_ADD, file("e", 0), &v)));
}

P(eventfd_semaphore) {
    int f = eventfd(2, EFD_SEMAPHORE | EFD_NONBLOCK);
    eventfd_t v;
    for (int i = 0; i < 3; i++)
        SAY("%s ", R(read(f, &v, 8)));
}

P(timerfd_counts) {
    int t = timerfd_create(CLOCK_MONOTONIC, 0);
    struct itimerspec i = {{0, 100e6}, {0, 100e6}};
    timerfd_settime(t, 0, &i, 0);
    ms(350);
    long n;
    read(t, &n, 8);
    SAY("%ld", n);
}

P(timerfd_disarm) {
    int t = timerfd_create(CLOCK_MONOTONIC, 0);
    struct itimerspec i = {{0}, {0, 30e6}}, z = {0};
    timerfd_settime(t, 0, &i, 0);
    timerfd_settime(t, 0, &z, 0);
    SAY("%x", ready(watch(t, EPOLLIN), 80));
}

P(timerfd_absolute_past) {
    int t = timerfd_create(CLOCK_MONOTONIC, 0);
    struct itimerspec i = {{0}, {0, 1}};
    timerfd_settime(t, TFD_TIMER_ABSTIME, &i, 0);
    SAY("%x", ready(watch(t, EPOLLIN | EPOLLET), 80));
}

P(cond_timedwait) {
    pthread_mutex_t m = PTHREAD_MUTEX_INITIALIZER;
    pthread_cond_t v = PTHREAD_COND_INITIALIZER;
    struct timespec t;
    clock_gettime(CLOCK_REALTIME, &t);
    if ((t.tv_nsec += 50e6) >= 1e9)
        t.tv_sec++, t.tv_nsec -= 1e9;
    pthread_mutex_lock(&m);
    SAY("%s", strerrorname_np(pthread_cond_timedwait(&v, &m, &t)));
}

static int timed(sem_t *m) {
    struct timespec t;
    clock_gettime(CLOCK_REALTIME, &t);
    t.tv_sec++;
    double a = now(1);
    sem_timedwait(m, &t);
    return now(1) - a < .8;
}

P(futex_parent_child) {
    sem_t *m = shared();
    sem_init(m, 1, 0);
    if (!fork()) {
        ms(30);
        sem_post(m);
        _exit(0);
    }
    SAY("%s", timed(m) ? "woken" : "never woken");
    wait(0);
}

P(futex_siblings) {
    sem_t *m = shared();
    sem_init(m, 1, 0);
    if (!fork()) {
        SAY("%s", timed(m) ? "woken" : "never woken");
        _exit(0);
    }
    if (!fork()) {
        ms(30);
        sem_post(m);
        _exit(0);
    }
    wait(0);
    wait(0);
}

P(robust_mutex) {
    pthread_mutex_t *m = shared();
    pthread_mutexattr_t a;
    pthread_mutexattr_init(&a);
    pthread_mutexattr_setpshared(&a, 1);
    pthread_mutexattr_setrobust(&a, 1);
    pthread_mutex_init(m, &a);
    if (!fork()) {
        pthread_mutex_lock(m);
        _exit(0);
    }
    wait(0);
    SAY("%s", strerrorname_np(pthread_mutex_trylock(m)));
}

P(clocks_advance) {
    int ids[] = {0, 1, 4, 5, 6, 7, 11};
    for (int i = 0; i < 7; i++) {
        double a = now(ids[i]);
        ms(30);
        SAY("%d", now(ids[i]) - a > .02);
    }
}

P(cpu_clock_stands_in_sleep) {
    double a = now(CLOCK_THREAD_CPUTIME_ID);
    ms(100);
    SAY("%d", now(CLOCK_THREAD_CPUTIME_ID) - a < .05);
}

P(rdtsc_advances) {
    unsigned long a = __rdtsc();
    ms(10);
    SAY("%d", __rdtsc() - a > 1e6);
}

static void nothing(int _) {
}

static void *poke(void *_) {
    ms(20);
    syscall(SYS_tgkill, getpid(), getpid(), SIGUSR1);
    return 0;
}

P(signal_interrupts_sleep) {
    signal(SIGUSR1, nothing);
    later(poke);
    SAY("%s", R(usleep(500000)));
}

P(sigchld_ignored_reaps) {
    signal(SIGCHLD, SIG_IGN);
    if (!fork())
        _exit(0);
    ms(30);
    SAY("%s", wait(0) < 0 ? "ECHILD" : "a zombie");
}

P(system_status) {
    SAY("%d", WEXITSTATUS(system("exit 3")));
}

P(pipe_size) {
    int p[2];
    pipe(p);
    SAY("%s", R(fcntl(p[0], F_SETPIPE_SZ, 1 << 17)));
}

P(nofile_limit) {
    struct rlimit r = {40, 40};
    setrlimit(RLIMIT_NOFILE, &r);
    int f = 0;
    for (int i = 0; i < 60 && f >= 0; i++)
        f = dup(1);
    SAY("%s", f < 0 ? "EMFILE" : "no limit");
}

// files

P(flock_conflicts) {
    flock(file("k", 0), LOCK_EX);
    SAY("%s", R(flock(file("k", 0), LOCK_EX | LOCK_NB)));
}

P(flock_ends_at_close) {
    int f = file("k2", 0);
    flock(f, LOCK_EX);
    close(f);
    SAY("%s", R(flock(file("k2", 0), LOCK_EX | LOCK_NB)));
}

P(flock_ends_after_munmap_and_close) {
    int f = file("k3", 0);
    ftruncate(f, 4096);
    flock(f, LOCK_EX);
    munmap(mmap(0, 4096, PROT_READ, MAP_SHARED, f, 0), 4096);
    close(f);
    SAY("%s", R(flock(file("k3", 0), LOCK_EX | LOCK_NB)));
}
static struct flock whole = {F_WRLCK};

P(ofd_lock_conflicts) {
    fcntl(file("o", 0), F_OFD_SETLK, &whole);
    SAY("%s", R(fcntl(file("o", 0), F_OFD_SETLK, &whole)));
}

P(posix_lock_excludes_a_child) {
    fcntl(file("p", 0), F_SETLK, &whole);
    if (!fork()) {
        SAY("%s", R(fcntl(file("p", 0), F_SETLK, &whole)));
        _exit(0);
    }
    wait(0);
}

P(readdir_is_unordered) {
    mkdir("d", 0700);
    for (int i = 0; i < 30; i++) {
        sprintf(buf, "d/%04d", i);
        close(file(buf, 0));
    }
    DIR *d = opendir("d");
    struct dirent *e;
    int last = -1, sorted = 1;
    while ((e = readdir(d)))
        if (*e->d_name != '.')
            sorted &= atoi(e->d_name) > last, last = atoi(e->d_name);
    SAY("%s", sorted ? "sorted" : "unsorted");
}

P(direct_needs_alignment) {
    SAY("%s", R(write(file("x", O_DIRECT), buf + 1, 3)));
}

P(direct_aligned) {
    SAY("%s", R(write(file("x2", O_DIRECT | O_DSYNC), aligned_alloc(4096, 4096), 4096)));
}

P(pwritev2_dsync) {
    struct iovec v = {"ab", 2};
    SAY("%s", R(pwritev2(file("v", 0), &v, 1, 0, RWF_DSYNC)));
}

P(pwritev2_append) {
    struct iovec v = {"ab", 2};
    SAY("%s", R(pwritev2(file("v2", 0), &v, 1, 0, RWF_APPEND)));
}

P(pwrite_with_append) {
    int f = file("a", O_APPEND);
    write(f, "ab", 2);
    pwrite(f, "c", 1, 0);
    pread(f, buf, 9, 0);
    SAY("%s", buf);
}

P(fallocate_modes) {
    int f = file("fa", 0);
    struct stat t;
    write(f, "abcd", 4);
    int modes[] = {1, 0, 3, 16};
    for (int i = 0; i < 4; i++) {
        SAY("%s", R(fallocate(f, modes[i], 2, 8192)));
        fstat(f, &t);
        SAY(":%ld ", t.st_size);
    }
    pread(f, buf, 4, 0);
    SAY("%s", buf);
}

P(fallocate_reserves_blocks) {
    int f = file("fb", 0);
    struct stat t;
    fallocate(f, 0, 0, 1 << 20);
    fstat(f, &t);
    SAY("%d", t.st_blocks >= 2048);
}

P(ftruncate_readonly) {
    close(file("t", 0));
    SAY("%s", R(ftruncate(open("t", O_RDONLY), 3)));
}

P(rename_flags) {
    write(file("r1", 0), "1", 1);
    write(file("r2", 0), "2", 1);
    SAY("%s", R(renameat2(AT_FDCWD, "r1", AT_FDCWD, "r2", RENAME_NOREPLACE)));
    SAY(" %s", R(renameat2(AT_FDCWD, "r1", AT_FDCWD, "r2", RENAME_EXCHANGE)));
    read(file("r1", 0), buf, 1);
    SAY(" %s", buf);
}

P(rename_onto_full_dir) {
    mkdir("d1", 0700);
    mkdir("d2", 0700);
    file("d2/f", 0);
    SAY("%s", R(rename("d1", "d2")));
}

P(link_counts) {
    struct stat t;
    int f = file("l1", 0);
    link("l1", "l2");
    SAY("%s", R(link("l1", "l2")));
    fstat(f, &t);
    SAY(" %ld", t.st_nlink);
}

P(tmpfile_linkat) {
    SAY("%s", open(".", O_TMPFILE | O_RDWR, 0600) < 0 ? strerrorname_np(errno) : "ok");
}

P(copy_range) {
    int f = file("c1", 0);
    write(f, "abc", 3);
    off_t o = 0;
    SAY("%s", R(copy_file_range(f, &o, file("c2", 0), 0, 3, 0)));
}

P(sync_calls) {
    int f = file("y", 0);
    write(f, "a", 1);
    SAY("%d %d %d %d", fsync(f), fdatasync(f), syncfs(f), sync_file_range(f, 0, 0, 7));
    SAY(" %d", fsync(open(".", O_RDONLY)));
    int p[2];
    pipe(p);
    SAY(" %s", R(fsync(p[0])));
}

P(map_is_coherent) {
    int f = file("m", 0);
    ftruncate(f, 8192);
    char *m = mmap(0, 8192, 3, MAP_SHARED, f, 0);
    *m = 'a';
    pwrite(f, "b", 1, 1);
    pread(f, buf, 2, 0);
    SAY("%s %s %s", buf, m, R(msync(m + 1, 9, MS_SYNC)));
}

P(seek_hole) {
    int f = file("h", 0);
    pwrite(f, "a", 1, 1 << 20);
    SAY("%s", R(lseek(f, 0, SEEK_DATA)));
}

P(mtime_of_directory) {
    struct stat t;
    mkdir("md", 0700);
    stat("md", &t);
    SAY("%s", labs(time(0) - t.st_mtime) < 9 ? "now" : "1970");
}

P(mtime_of_mapped_file) {
    struct stat t;
    int f = file("mm", 0);
    ftruncate(f, 9);
    char *m = mmap(0, 9, 3, MAP_SHARED, f, 0);
    *m = 1;
    msync(m, 9, MS_SYNC);
    fstat(f, &t);
    SAY("%s", labs(time(0) - t.st_mtime) < 9 ? "now" : "1970");
}

P(aio_write) {
    aio_context_t x = 0;
    syscall(SYS_io_setup, 4, &x);
    struct iocb r = {.aio_data = 7,
                     .aio_lio_opcode = 1,
                     .aio_fildes = file("i", 0),
                     .aio_buf = (long)"abc",
                     .aio_nbytes = 3},
                *p = &r;
    struct io_event e;
    SAY("%s", R(syscall(SYS_io_submit, x, 1, &p)));
    SAY(" %s", R(syscall(SYS_io_getevents, x, 1, 1, &e, 0)));
    SAY(" %lld %lld", e.data, e.res);
}

int main(int n, char **words) {
    chdir(words[1]);
    for (int i = 0; i < count; i++) {
        int wanted = n == 2, status;
        for (int k = 2; k < n; k++)
            wanted |= !strcmp(words[k], all[i].name);
        if (!wanted)
            continue;
        SAY("%s: ", all[i].name);
        if (!fork())
            all[i].run(), _exit(0);
        wait(&status);
        SAY(status ? " (status %x)\n" : "\n", status);
    }
}
