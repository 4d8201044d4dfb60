// This file simulates the files in /proc that show a traced process's id, descriptors, threads and
// working directory. The real ones would be wrong: the program sees a simulated id (id, while pid is
// the real one), and its descriptors and working directory exist only in the supervisor.

package supervisor

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

var (
	processDir   = regexp.MustCompile(`^/proc/(self|thread-self|\d+)(/task/\d+)?(/|$)`)
	ownLink      = regexp.MustCompile(`^/proc/(\d+)/(?:cwd|fd/(\d+))(/|$)`)
	standardFile = []string{"/dev/stdin", "/dev/stdout", "/dev/stderr"}
)

// inProc returns the real path for one in /proc, and any other unchanged.
func (t *thread) inProc(name string) string {
	if number := slices.Index(standardFile, name); number >= 0 {
		name = fmt.Sprint("/proc/self/fd/", number)
	} else if strings.HasPrefix(name+"/", "/dev/fd/") {
		name = "/proc/self" + name[len("/dev"):]
	}
	if !strings.HasPrefix(name, "/proc/") {
		return name
	}
	found := processDir.FindStringSubmatch(name)
	if found == nil {
		return name
	}
	id, _ := strconv.Atoi(found[1])
	// Only the traced processes are visible. A path below an open directory has the real id already.
	index := slices.IndexFunc(processes, func(p *process) bool {
		return p.id == cmp.Or(id, t.process.id) && p.pid != 0 || p == t.process && p.pid == id
	})
	require(index >= 0, syscall.ENOENT)
	return path.Join("/proc", strconv.Itoa(processes[index].pid), name[len(found[0]):])
}

// linkAt returns the target of the link of /proc with which a real path begins, and the rest. The target is a file, or nil for the
// working directory.
func (t *thread) linkAt(name string) (target *file, rest string, exists bool) {
	if !strings.HasPrefix(name, "/proc/") {
		return nil, "", false
	}
	found := ownLink.FindStringSubmatch(name)
	if found == nil {
		return nil, "", false
	}
	if found[1] != strconv.Itoa(t.pid) {
		decline("a link of another process in /proc", syscall.EACCES)
	}
	if number, err := strconv.Atoi(found[2]); err == nil {
		target = t.fileOrNil(number)
		require(target != nil, syscall.ENOENT)
	}
	return target, name[len(found[0]):], true
}

// descriptorAt returns the file for a path such as /proc/self/fd/3, or nil.
func (t *thread) descriptorAt(name string) *file {
	if target, rest, _ := t.linkAt(name); rest == "" {
		return target
	}
	return nil
}

// followProc replaces the link of /proc at the start of a real path by its target.
func (t *thread) followProc(name string) string {
	target, rest, exists := t.linkAt(name)
	if !exists {
		return name
	}
	if target == nil {
		return path.Join(t.dir, rest)
	}
	if k, isReal := target.stream.(*kernelFile); isReal && k.path != "" && k.rawStatus().Nlink > 0 {
		return path.Join(k.name(), rest)
	}
	return path.Join(fmt.Sprint("/proc/self/fd/", target.real()), rest)
}

// targetInProc returns the target of a link in /proc that the kernel would not know, or "".
func (t *thread) targetInProc(dir uint64, given string) string {
	if given == "/proc/self" {
		return strconv.Itoa(t.process.id)
	}
	if given == "" {
		return ""
	}
	name := t.absolute(dir, given)
	if _, rest, exists := t.linkAt(name); !exists || rest != "" || strings.HasPrefix(t.followProc(name), "/proc/self/") {
		return ""
	}
	return t.followProc(name)
}

// readsProcLinks returns a handler for readlinkat that knows those links.
// The arguments are (dirFd, *path, *buffer, size).
func readsProcLinks(readOther handler) handler {
	return func(t *thread, a args) int64 {
		target := t.targetInProc(a[0], t.text(a[1]))
		if target == "" {
			return readOther(t, a)
		}
		target = target[:min(len(target), max(a.int(3), 0))]
		t.poke(a[2], []byte(target))
		return int64(len(target))
	}
}

// listsProc returns a handler for getdents64 that lists the descriptors and threads of the process.
// The arguments are (fd, *buffer, size).
func listsProc(listOther handler) handler {
	return func(t *thread, a args) int64 {
		k := streamOf[*kernelFile](t.process, a.int(0), syscall.ENOTDIR)
		var numbers []int
		kind := byte(syscall.DT_LNK)
		switch rest, _ := strings.CutPrefix(k.path, fmt.Sprint("/proc/", t.pid)); rest {
		case "/fd":
			for number, each := range t.descriptors {
				if each.file != nil {
					numbers = append(numbers, number)
				}
			}
		case "/task":
			for _, member := range t.members {
				numbers, kind = append(numbers, member.id), syscall.DT_DIR
			}
		default:
			return listOther(t, a)
		}
		// The position is the least number that has not been listed.
		const size = 32
		var batch []byte
		for _, number := range numbers {
			if int64(number) >= k.position() && len(batch)+size <= a.int(2) {
				// A struct linux_dirent64: the inode, the next offset, the size, the kind, and the
				// padded name.
				entry := binary.LittleEndian.AppendUint16(bytesOf(number+1, number+1), size)
				batch = append(batch, append(strconv.AppendInt(append(entry, kind), int64(number), 10), make([]byte, size)...)[:size]...)
				raw(syscall.SYS_LSEEK, k.number, uintptr(number+1))
			}
		}
		t.poke(a[1], batch)
		return int64(len(batch))
	}
}
