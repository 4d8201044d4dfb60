// This file declares what is modelled: each system call, with its flags, options and commands.
// All else is declined; see declines.go.

package supervisor

import "syscall"

// direct are the calls that concern only the caller's own memory, signal handlers and identity, and never block.
// They do not stop a thread. Nor do an mmap without a file, and an madvise that changes no file.
const direct = `rt_sigprocmask mprotect munmap brk rt_sigaction rt_sigreturn rt_sigpending sigaltstack arch_prctl
	set_robust_list mincore getuid geteuid getgid getegid getgroups getresuid getresgid getrlimit clock_getres
	sched_get_priority_max sched_get_priority_min pkey_alloc pkey_free pkey_mprotect get_mempolicy`

// tuning are the calls that change only the speed of a program. They succeed, and have no effect.
const tuning = `sched_setaffinity sched_setscheduler sched_setparam sched_getscheduler sched_setattr ioprio_set ioprio_get
	mlock mlock2 munlock mlockall munlockall mbind set_mempolicy`

// optional are the declined calls that many kernels, file systems or containers lack too, so that runtimes try them
// and can do without. "syscall" is any call that is newer than this table.
var optional = []string{
	"syscall", "io_uring_setup", "io_pgetevents", "userfaultfd", "perf_event_open", "bpf", "futex_waitv", "cachestat", "memfd_secret",
	"process_madvise", "move_pages", "landlock_create_ruleset", "name_to_handle_at", "openat2", "clone3",
	"setsockopt(1, 60)",                          // SO_ZEROCOPY
	"setsockopt(6, 36)",                          // TCP_INQ
	"setsockopt(6, 31)",                          // TCP_ULP, for TLS in the kernel
	"setsockopt(17, 103)", "getsockopt(17, 103)", // UDP_SEGMENT
	"setsockopt(17, 104)", "getsockopt(17, 104)", // UDP_GRO
	"ioctl(0x80086601)", // FS_IOC_GETFLAGS
}

const (
	newFile = syscall.O_NONBLOCK | syscall.O_CLOEXEC
	// openFlags lacks O_ASYNC, since no descriptor sends signals.
	openFlags = syscall.O_ACCMODE | newFile | syscall.O_CREAT | syscall.O_EXCL | syscall.O_TRUNC | syscall.O_APPEND | syscall.O_SYNC |
		syscall.O_DIRECT | syscall.O_DIRECTORY | syscall.O_NOFOLLOW | syscall.O_NOCTTY | syscall.O_NOATIME | largeFile | onlyPath | unnamed
	transferFlags = highPriority | dataSync | fullSync | mustNotWait | appends
	sendFlags     = syscall.MSG_DONTWAIT | syscall.MSG_NOSIGNAL | syscall.MSG_MORE | syscall.MSG_EOR | syscall.MSG_DONTROUTE |
		syscall.MSG_CONFIRM | syscall.MSG_WAITALL | withoutCopy
	receiveFlags = syscall.MSG_DONTWAIT | syscall.MSG_NOSIGNAL | syscall.MSG_PEEK | syscall.MSG_WAITALL | syscall.MSG_TRUNC |
		syscall.MSG_CMSG_CLOEXEC | syscall.MSG_ERRQUEUE | syscall.MSG_OOB
	// cloneFlags lacks namespaces. The lowest byte is the signal at the child's end.
	cloneFlags = 0xff | threadFlags | syscall.CLONE_VFORK | syscall.CLONE_SYSVSEM | syscall.CLONE_SETTLS | syscall.CLONE_PARENT_SETTID |
		syscall.CLONE_CHILD_SETTID | syscall.CLONE_CHILD_CLEARTID | syscall.CLONE_DETACHED | syscall.CLONE_IO | wantsPidfd
	waitFlags = syscall.WNOHANG | syscall.WUNTRACED | syscall.WCONTINUED | syscall.WEXITED | syscall.WNOWAIT | syscall.WALL | syscall.WCLONE
	// The flags of splice(2) are hints, except for spliceNonblocking.
	spliceFlags = 0xf
)

// timerClocks are the clocks by which a thread can wait. The time of a processor hardly passes.
var timerClocks = []uint32{realTime, monotonic, bootTime, atomicTime}

// table has the calls that have a handler, and the limits of their arguments. An older form of a call, such as open
// for openat, has those of the general one; see alias.
// A key lists calls, and nil allows any arguments. flags(2, x) allows only the bits x in argument
// 2, counted from 0, and oneOf only some values. Anything else fails with EINVAL, or the error
// after "or".
var table = map[string][]limit{
	// Descriptors, reads and writes.
	"close dup dup2 read write pread64 pwrite64 sendfile lseek fadvise64 readahead": nil,
	"dup3":             {flags(2, syscall.O_CLOEXEC)},
	"close_range":      {flags(2, unsharesTable|onlyOnExec)},
	"preadv2 pwritev2": {flags(5, transferFlags).or(syscall.EOPNOTSUPP)},
	"splice":           {flags(5, spliceFlags)},
	"tee vmsplice":     {flags(3, spliceFlags)},
	"copy_file_range":  {flags(5, 0)},
	"flock":            {flags(1, syscall.LOCK_SH|syscall.LOCK_EX|syscall.LOCK_UN|syscall.LOCK_NB)},
	"fcntl": {
		oneOf(1, syscall.F_DUPFD, syscall.F_DUPFD_CLOEXEC, syscall.F_GETFD, syscall.F_SETFD, syscall.F_GETFL, syscall.F_SETFL,
			syscall.F_GETLK, syscall.F_SETLK, syscall.F_SETLKW, getOpenFileLock, setOpenFileLock, awaitOpenFileLock,
			syscall.F_GETPIPE_SZ, syscall.F_SETPIPE_SZ, addSeals, getSeals, setWriteHint),
		flags(2, ^uint32(syscall.O_ASYNC)).with(1, syscall.F_SETFL),
	},
	"ioctl": {oneOf(1, append(requestsForOthers,
		unreadBytes, unacknowledgedBytes, unsentBytes, setNonblocking, closeOnExec, keepOnExec, syscall.SIOCATMARK, shareBlocks, shareRange,
		syscall.SIOCGIFCONF, syscall.SIOCGIFNAME, syscall.SIOCGIFFLAGS, syscall.SIOCGIFINDEX, syscall.SIOCGIFMTU, syscall.SIOCGIFADDR,
		syscall.SIOCGIFBRDADDR, syscall.SIOCGIFHWADDR, syscall.SIOCGIFNETMASK)...).or(syscall.ENOTTY)},
	"io_setup io_destroy io_submit io_getevents io_cancel": nil,

	// Files.
	"openat":  {flags(2, openFlags)},
	"openat2": nil,
	`fstat statfs fstatfs truncate ftruncate fsync fdatasync syncfs sync getdents64 umask mkdirat symlinkat readlinkat fchmod fchown
		chdir fchdir getcwd utime futimesat getxattr lgetxattr fgetxattr listxattr llistxattr flistxattr`: nil,
	"newfstatat":      {flags(3, noFollow|emptyPath|noMount)},
	"statx":           {flags(2, noFollow|emptyPath|noMount|syncsStatus)},
	"faccessat2":      {flags(3, noFollow|emptyPath|byEffectiveID)},
	"fchmodat2":       {flags(3, noFollow|emptyPath)},
	"fchownat":        {flags(4, noFollow|emptyPath)},
	"utimensat":       {flags(3, noFollow|emptyPath)},
	"unlinkat":        {flags(2, removeDir)},
	"linkat":          {flags(4, follow|emptyPath)},
	"renameat2":       {flags(4, noReplace|exchange)},
	"mknodat":         {oneOf(2, syscall.S_IFIFO, syscall.S_IFSOCK).under(syscall.S_IFMT).or(syscall.EPERM)},
	"fallocate":       {flags(1, keepSize|punchHole|zeroRange).or(syscall.EOPNOTSUPP)},
	"sync_file_range": {flags(3, 7)},
	"memfd_create":    {flags(1, memoryFileFlags)},
	"mmap mremap":     nil, // the kernel maps the same file
	"msync":           {flags(2, syscall.MS_SYNC|syscall.MS_ASYNC|syscall.MS_INVALIDATE)},
	"madvise":         nil,

	// Sockets. The table in options.go has their options.
	"socket": {
		oneOf(0, syscall.AF_INET, syscall.AF_INET6, syscall.AF_UNIX, syscall.AF_NETLINK).or(syscall.EAFNOSUPPORT),
		flags(1, socketKind|newFile),
		oneOf(2, 0, syscall.IPPROTO_TCP, syscall.IPPROTO_UDP, multipathTCP).or(syscall.EPROTONOSUPPORT),
	},
	"socketpair": {oneOf(0, syscall.AF_UNIX).or(syscall.EOPNOTSUPP), flags(1, socketKind|newFile)},
	"bind listen connect getsockname getpeername shutdown": nil,
	"accept4":               {flags(3, newFile)},
	"sendto sendmmsg":       {flags(3, sendFlags).or(syscall.EOPNOTSUPP)},
	"sendmsg":               {flags(2, sendFlags).or(syscall.EOPNOTSUPP)},
	"recvfrom":              {flags(3, receiveFlags).or(syscall.EOPNOTSUPP)},
	"recvmsg":               {flags(2, receiveFlags).or(syscall.EOPNOTSUPP)},
	"recvmmsg":              {flags(3, receiveFlags|syscall.MSG_WAITFORONE).or(syscall.EOPNOTSUPP)},
	"setsockopt getsockopt": {knownOption},

	// Waiting.
	"poll ppoll select pselect6 epoll_pwait epoll_pwait2 nanosleep pause sched_yield": nil,
	"epoll_create1": {flags(0, syscall.O_CLOEXEC)},
	"epoll_ctl":     {oneOf(1, syscall.EPOLL_CTL_ADD, syscall.EPOLL_CTL_MOD, syscall.EPOLL_CTL_DEL)},
	"pipe2":         {flags(1, newFile|syscall.O_DIRECT)},
	"eventfd2":      {flags(1, newFile|asSemaphore)},
	"futex": {oneOf(1, futexWait, futexWake, futexRequeue, futexCompareAndRequeue, futexWaitForBits, futexWakeBits,
		futexLock, futexLockByClock, futexTryLock, futexUnlock).under(futexOperation).or(syscall.ENOSYS)},

	// Clocks, timers and signals.
	"clock_gettime gettimeofday time times getrusage": nil,
	"clock_nanosleep":               {oneOf(0, timerClocks...), flags(1, isAbsolute)},
	"timerfd_create":                {oneOf(0, timerClocks...), flags(1, newFile)},
	"timer_create":                  {oneOf(0, timerClocks...)},
	"timerfd_settime timer_settime": {flags(1, isAbsolute)},
	"timerfd_gettime timer_gettime timer_getoverrun timer_delete alarm getitimer setitimer": nil,
	"kill tkill tgkill rt_sigqueueinfo rt_tgsigqueueinfo rt_sigsuspend rt_sigtimedwait":     nil,
	"signalfd4":         {flags(3, newFile)},
	"pidfd_send_signal": {flags(3, 0)},

	// Threads and processes.
	"clone":      {flags(0, cloneFlags)},
	"wait4":      {flags(2, waitFlags)},
	"waitid":     {flags(3, waitFlags)},
	"pidfd_open": {flags(1, syscall.O_NONBLOCK)},
	`clone3 execve exit exit_group getpid gettid getppid getpgid setpgid getsid setsid set_tid_address rseq getpriority setpriority
		setuid setgid setreuid setregid setresuid setresgid`: nil,
	"prlimit64":  nil,
	"prctl":      {oneOf(0, processOptions...)},
	"membarrier": nil, // one processor needs no barrier

	// The machine.
	"getrandom getcpu sched_getparam sched_getaffinity capget sysinfo uname": nil,
	tuning: nil,
}

// requestsForOthers are the ioctls of terminals and block devices. The machine has neither, so they fail as on Linux.
var requestsForOthers = []uint32{
	syscall.TCGETS, syscall.TCSETS, syscall.TCSETS + 1, syscall.TCSETS + 2, syscall.TIOCGWINSZ, syscall.TIOCSWINSZ, syscall.TIOCGPGRP,
	syscall.TIOCSPGRP, syscall.TIOCGSID, syscall.TIOCSCTTY, syscall.TIOCNOTTY,
	0x802c542a,                 // TCGETS2
	0x1268, 0x127b, 0x80081272, // BLKSSZGET, BLKPBSZGET, BLKGETSIZE64
}

// processOptions are the commands of prctl(2) that concern only the caller.
var processOptions = []uint32{
	syscall.PR_SET_NAME, syscall.PR_GET_NAME, syscall.PR_SET_PDEATHSIG, syscall.PR_GET_PDEATHSIG, syscall.PR_SET_DUMPABLE,
	syscall.PR_GET_DUMPABLE, syscall.PR_SET_KEEPCAPS, syscall.PR_GET_KEEPCAPS, syscall.PR_SET_TIMERSLACK, syscall.PR_GET_TIMERSLACK,
	syscall.PR_CAPBSET_READ, syscall.PR_GET_SECCOMP, syscall.PR_SET_PTRACER,
	syscall.PR_GET_SECUREBITS, 37, 52, // PR_GET_CHILD_SUBREAPER, PR_GET_SPECULATION_CTRL
	38, 39, // PR_SET_NO_NEW_PRIVS, PR_GET_NO_NEW_PRIVS
	41, 42, // PR_SET_THP_DISABLE, PR_GET_THP_DISABLE
	0x41555856, 0x53564d41, // PR_GET_AUXV, PR_SET_VMA
}
