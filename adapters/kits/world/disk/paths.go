// This file simulates the system calls that take a path, such as openat, renameat and unlinkat, in a
// server's process. Each handler redirects the path into the server's private directory (locate.go),
// may inject an error (errors.go), makes the real call, and notes a changed name as not yet durable
// (names.go). descriptors.go has the calls on open files.

package disk

import (
	"path"
	"slices"
	"strings"
	"syscall"
	"unsafe"

	"raftref/goroutines/wall"
)

// These calls have the same numbers on all architectures, and package syscall lacks them.
const sysOpenat2, sysFaccessat2, sysFchmodat2 = 437, 439, 452

// linkPrefix leads from a symbolic link to the private files.
const linkPrefix = "/proc/self/cwd/" + filesDir

var (
	// These are the positions of a directory's descriptor and a path, as in truncate(path, ...),
	// openat(dir, path, ...), and the target in renameat(oldDir, oldPath, newDir, newPath).
	first   = pathArgument{noDir, 0}
	firstAt = pathArgument{0, 1}
	thirdAt = pathArgument{2, 3}
)

// A pathHandler handles a call, given the absolute path that the server means.
type pathHandler func(c wall.Call, name string) (uintptr, syscall.Errno)

// Package syscall and golang.org/x/sys/unix use none of the older calls, such as open and rename.
func interceptPaths() {
	// on registers a handler for a call with a path. pointers has the positions of its other
	// arguments that are addresses, which package wall must know since Go may move the stack.
	on := func(trap uintptr, a pathArgument, handler pathHandler, pointers ...int) {
		intercept(trap, func(c wall.Call) (uintptr, syscall.Errno) {
			if a.dir != noDir && c.Text(a.name) == "" {
				return onDescriptorItself(c, c.Int(a.dir))
			}
			name, errno := a.resolve(&c)
			if errno != 0 {
				return 0, errno
			}
			return handler(c, name)
		}, append(pointers, a.name)...)
	}
	// redirect is on for a call that needs only its path replaced.
	redirect := func(trap uintptr, a pathArgument, locate func(string) string, call wall.Handler, pointers ...int) {
		on(trap, a, func(c wall.Call, name string) (uintptr, syscall.Errno) {
			a.set(&c, locate(name))
			return call(c)
		}, pointers...)
	}
	kernel := wall.Call.Kernel

	on(syscall.SYS_OPENAT, firstAt, open)
	on(syscall.SYS_UNLINKAT, firstAt, unlink)
	on(syscall.SYS_RENAMEAT, firstAt, rename, 3)
	on(sysRenameat2, firstAt, rename, 3)
	on(syscall.SYS_LINKAT, firstAt, hardLink, 3)
	on(syscall.SYS_SYMLINKAT, pathArgument{1, 2}, symlink, 0)
	on(syscall.SYS_READLINKAT, firstAt, readlink, 2)
	on(syscall.SYS_TRUNCATE, first, truncate)
	on(sysFstatat, firstAt, fstatat, 2)
	on(syscall.SYS_MKDIRAT, firstAt, makeNode)
	on(syscall.SYS_MKNODAT, firstAt, makeNode)
	on(syscall.SYS_CHDIR, first, func(_ wall.Call, name string) (uintptr, syscall.Errno) { return changeDir(name) })
	intercept(syscall.SYS_GETCWD, getcwd, 0)
	intercept(sysOpenat2, func(wall.Call) (uintptr, syscall.Errno) { return 0, syscall.ENOSYS })

	redirect(sysStatx, firstAt, toRead, kernel, 4)
	redirect(syscall.SYS_STATFS, first, toRead, statfs, 1)
	redirect(syscall.SYS_FACCESSAT, firstAt, toRead, kernel)
	redirect(sysFaccessat2, firstAt, toRead, kernel)
	redirect(syscall.SYS_INOTIFY_ADD_WATCH, pathArgument{noDir, 1}, toRead, kernel)
	redirect(syscall.SYS_UTIMENSAT, firstAt, toChange, kernel, 2)
	for _, trap := range []uintptr{syscall.SYS_FCHMODAT, sysFchmodat2, syscall.SYS_FCHOWNAT} {
		redirect(trap, firstAt, toChange, kernel)
	}
	for _, trap := range []uintptr{syscall.SYS_GETXATTR, syscall.SYS_LGETXATTR} {
		redirect(trap, first, toRead, kernel, 1, 2)
	}
	for _, trap := range []uintptr{syscall.SYS_SETXATTR, syscall.SYS_LSETXATTR} {
		redirect(trap, first, toChange, kernel, 1, 2)
	}
	for _, trap := range []uintptr{syscall.SYS_REMOVEXATTR, syscall.SYS_LREMOVEXATTR} {
		redirect(trap, first, toChange, kernel, 1)
	}
	// Landlock does not protect times, so the older calls that set them must fail.
	for _, trap := range olderTimeTraps {
		intercept(trap, func(wall.Call) (uintptr, syscall.Errno) { return 0, syscall.ENOSYS })
	}
}

// onDescriptorItself makes a call whose path is empty, as with AT_EMPTY_PATH.
func onDescriptorItself(c wall.Call, number int) (uintptr, syscall.Errno) {
	switch d := descriptors[number]; c.Trap {
	case syscall.SYS_UTIMENSAT, sysFchmodat2, syscall.SYS_FCHOWNAT, syscall.SYS_LINKAT:
		if d == nil || c.Trap == syscall.SYS_LINKAT {
			return 0, syscall.ENOENT
		}
		return changeAttribute(c, d)
	}
	return c.Kernel()
}

// openFlagsAt is the position of the flags in the arguments of openat.
const openFlagsAt = 2

func open(c wall.Call, name string) (uintptr, syscall.Errno) {
	const unnamed = 0x400000 // O_TMPFILE, whose callers fall back to a named file
	flags := c.Int(openFlagsAt)
	if flags&unnamed != 0 {
		return 0, syscall.EOPNOTSUPP
	}
	isDevice := name == probesFile || slices.Contains(writableDevices, name)
	if isDevice || flags&(syscall.O_WRONLY|syscall.O_RDWR|syscall.O_CREAT|syscall.O_TRUNC) == 0 {
		return openUntracked(c, name)
	}
	pause()
	if errno := failOpen(name, flags); errno != 0 {
		return 0, errno
	}
	locate := toChange
	if flags&syscall.O_CREAT != 0 {
		locate = toCreate
	}
	var before syscall.Stat_t
	isCreated := syscall.Stat(locate(name), &before) != nil
	firstAt.set(&c, private(name))
	// The truncation and the syncs are simulated, so the kernel must not make them.
	c.Args[openFlagsAt] &^= syscall.O_TRUNC | syscall.O_SYNC | syscall.O_DIRECT
	result, errno := c.Kernel()
	if errno != 0 {
		return 0, errno
	}
	number, d := int(result), &descriptor{path: name, isPrivate: true, flags: flags, knownFailures: failedSyncs}
	if isRegular(number) {
		d.file = track(number, isCreated)
		defer d.file.release()
		d.file.isLog = d.file.isLog || !d.file.isSynced && settings.isLogFile(name)
	}
	setDescriptor(number, d)
	if isCreated {
		touch(number)
		beginNameChange(Create, name).end(true)
		changed(Change{Kind: Create, File: name})
	} else if d.file != nil && flags&syscall.O_TRUNC != 0 {
		d.resize(number, 0)
	}
	return result, 0
}

// failOpen returns the error of an open for writing, or 0.
func failOpen(name string, flags int) syscall.Errno {
	switch isNew := mayFail(Writes) && flags&syscall.O_CREAT != 0 && inodeOf(private(name)) == 0; {
	case isNew:
		return failure(Writes, "the creation of", name)
	case flags&syscall.O_TRUNC != 0:
		return failureToFree("a truncation of", name)
	case flags&syscall.O_RDWR != 0:
		return failureToRead("opening", name)
	}
	return 0
}

func openUntracked(c wall.Call, name string) (uintptr, syscall.Errno) {
	if errno := failureToRead("opening", name); errno != 0 {
		return 0, errno
	}
	located := toRead(name)
	firstAt.set(&c, located)
	c.Args[openFlagsAt] &^= syscall.O_DIRECT
	number, errno := c.Kernel()
	if errno == 0 && name != probesFile {
		setDescriptor(int(number), &descriptor{path: name, isPrivate: located != name, knownFailures: failedSyncs})
		descriptors[int(number)].reportRead(int(number))
		if located == name && isRegular(int(number)) {
			noteRead(name, status(int(number)).Size)
		}
	}
	return number, errno
}

func truncate(c wall.Call, name string) (uintptr, syscall.Errno) {
	length := int64(c.Args[1])
	pause()
	number, err := syscall.Open(toChange(name), syscall.O_WRONLY, 0)
	if err != nil {
		return 0, errnoOf(err)
	}
	defer syscall.Close(number)
	d := descriptor{path: name, file: track(number, false)}
	defer d.file.release()
	if errno := d.failResize(length); errno != 0 {
		return 0, errno
	}
	return 0, d.resize(number, length)
}

// makeNode makes a directory or a special file.
func makeNode(c wall.Call, name string) (uintptr, syscall.Errno) {
	firstAt.set(&c, toCreate(name))
	_, errno := c.Kernel()
	beginNameChange(Create, name).durableIfLenient().end(errno == 0)
	return 0, errno
}

// Bind makes the file of a Unix socket, and returns whether its name was free. A file of an earlier
// life stays until the server removes it.
func Bind(name string) bool {
	hasFile := workingDir != "" && !settings.IsFirstModel && !strings.HasPrefix(name, "@")
	return !hasFile || syscall.Mknod(name, syscall.S_IFSOCK|0o755, 0) != syscall.EEXIST
}

func unlink(c wall.Call, name string) (uintptr, syscall.Errno) {
	pause()
	const removeDir = 0x200 // AT_REMOVEDIR, which os.Remove tries after any error
	if flags := c.Int(2); mayFail(Writes) && flags&removeDir == 0 && inodeOf(private(name)) != 0 {
		if errno := failureToFree("the removal of", name); errno != 0 {
			return 0, errno
		}
	}
	located := toCreate(name)
	change := beginNameChange(Remove, name)
	var status syscall.Stat_t
	syscall.Lstat(located, &status)
	firstAt.set(&c, located)
	_, errno := c.Kernel()
	if change.end(errno == 0); errno == 0 {
		forget(&status)
	}
	// A real file of that name is only hidden from this server.
	if (errno == 0 || errno == syscall.ENOENT) && hide(name) {
		errno = 0
	}
	if errno == 0 {
		changed(Change{Kind: Remove, File: name})
	}
	return 0, errno
}

func rename(c wall.Call, name string) (uintptr, syscall.Errno) {
	const exchange = 2 // RENAME_EXCHANGE
	flags := c.Int(4)
	target, errno := thirdAt.resolve(&c)
	if errno != 0 {
		return 0, errno
	}
	pause()
	if errno := failure(Writes, "a rename to", target); errno != 0 {
		return 0, errno
	}
	var moved, replaced syscall.Stat_t
	syscall.Lstat(toChange(name), &moved)
	located := toCreate(target)
	change := beginNameChange(Rename, target, name)
	syscall.Lstat(located, &replaced)
	isExchange := c.Trap == sysRenameat2 && flags&exchange != 0
	if isExchange {
		change.exchanges()
	}
	old, err := syscall.Open(private(target), syscall.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err == nil {
		defer syscall.Close(old)
	}
	firstAt.set(&c, private(name))
	thirdAt.set(&c, private(target))
	_, errno = c.Kernel()
	// A rename between two links of one file does nothing.
	isMade := errno == 0 && moved.Ino != replaced.Ino
	if change.end(isMade); !isMade {
		return 0, errno
	}
	if !isExchange {
		// If names need no sync, as in older releases, a new file replaces the old one atomically.
		if f := files[moved.Ino]; f != nil && f.isNew && err == nil && !settings.losesNames() {
			f.replaces(old)
		}
		forget(&replaced)
		hide(name)
		for _, d := range descriptors {
			if d.isPrivate && isWithin(d.path, name) {
				d.path = target + d.path[len(name):]
			}
		}
	}
	reportCall("move", target, name)
	reportUse(name)
	changed(Change{Kind: Rename, File: target})
	return 0, 0
}

func hardLink(c wall.Call, name string) (uintptr, syscall.Errno) {
	target, errno := thirdAt.resolve(&c)
	if errno != 0 {
		return 0, errno
	}
	pause()
	firstAt.set(&c, toChange(name))
	thirdAt.set(&c, toCreate(target))
	reportUse(name)
	return created(c, target)
}

// symlink makes a link that cannot lead out of the private files.
func symlink(c wall.Call, name string) (uintptr, syscall.Errno) {
	const targetAt = 0
	pause()
	if target := c.Text(targetAt); path.IsAbs(target) {
		c.SetText(targetAt, linkPrefix+path.Clean(target))
	} else if slices.Contains(strings.Split(target, "/"), "..") {
		c.SetText(targetAt, linkPrefix+path.Join(path.Dir(name), target))
	}
	pathArgument{1, 2}.set(&c, toCreate(name))
	return created(c, name)
}

func created(c wall.Call, name string) (uintptr, syscall.Errno) {
	_, errno := c.Kernel()
	if beginNameChange(Create, name).end(errno == 0); errno == 0 {
		changed(Change{Kind: Create, File: name})
	}
	return 0, errno
}

func readlink(c wall.Call, name string) (uintptr, syscall.Errno) {
	// readlinkat(dir, path, buffer, size)
	result, size := (*byte)(c.Pointers[2]), c.Args[3]
	count, err := syscall.Readlink(toRead(name), buffer[:])
	if err != nil {
		return 0, errnoOf(err)
	}
	target := strings.TrimPrefix(string(buffer[:count]), linkPrefix)
	return uintptr(copy(unsafe.Slice(result, size), target)), 0
}

func changeDir(name string) (uintptr, syscall.Errno) {
	var status syscall.Stat_t
	if err := syscall.Stat(toRead(name)+"/", &status); err != nil {
		return 0, errnoOf(err)
	}
	workingDir = name
	return 0, 0
}

func getcwd(c wall.Call) (uintptr, syscall.Errno) {
	result, size := (*byte)(c.Pointers[0]), c.Args[1]
	if len(workingDir) >= int(size) {
		return 0, syscall.ERANGE
	}
	return uintptr(copy(unsafe.Slice(result, size), workingDir+"\x00")), 0
}
