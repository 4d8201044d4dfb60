// This file decides which real file a server gets for a path. All servers run on one machine, and may
// use the same paths, but must neither share files nor change the user's. So, as in an overlay file
// system, writes go to a private directory of the server: /tmp/raft/log becomes files/tmp/raft/log.
//
// The handlers in paths.go call toRead, toCreate or toChange for each path. A real file may also be
// left over from a real run of the Raft. Since a run must start from an empty disk, files that look
// like a Raft's state are hidden or refused.

package disk

import (
	"bytes"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"unicode/utf8"

	"raftref/goroutines/wall"
)

// A path becomes private when the server writes it. Until then it is read from the real file system,
// as a configuration file must be. The real working directory is that of the Disk, so its random
// name appears nowhere.

const atWorkingDir = -100 // AT_FDCWD

var (
	// workingDir is the working directory that the server sees.
	workingDir string
	// removed has the real paths that are gone for this server.
	removed []string
	// readReally has the real files that this life has opened.
	readReally = map[string]bool{}
	// readState has one of those for each directory, if its name is that of a Raft's state. A server
	// that creates files beside it has begun from a real run, as from an old snapshot.
	readState = map[string]string{}
	// writableDevices are the DEVICES of raft_ref.support.landlock.
	writableDevices = []string{"/dev/null", "/dev/zero", "/dev/full", "/dev/tty", "/dev/stdout", "/dev/stderr"}
	probesFile      = os.Getenv("RAFT_REF_PROBES")
)

func private(name string) string { return filesDir + name }

func isWithin(name, dir string) bool {
	rest, found := strings.CutPrefix(name, dir)
	return found && (rest == "" || rest[0] == '/')
}

// isShared returns whether a path is always the real one.
func isShared(name string) bool {
	isDevice := isWithin(name, "/dev") && !isWithin(name, "/dev/shm")
	return isDevice || isWithin(name, "/proc") || isWithin(name, "/sys") || name == probesFile
}

// isReal returns whether a server that reads a path gets the real one.
func isReal(name string) bool {
	var status syscall.Stat_t
	return isShared(name) || syscall.Lstat(private(name), &status) == syscall.ENOENT && !isRemoved(name)
}

func isRemoved(name string) bool {
	return slices.ContainsFunc(removed, func(gone string) bool { return isWithin(name, gone) })
}

// realType returns the type of the real file, such as S_IFDIR, or 0 if the server can see none.
func realType(name string) uint32 {
	var status syscall.Stat_t
	if isRemoved(name) || syscall.Stat(name, &status) != nil {
		return 0
	}
	return status.Mode & syscall.S_IFMT
}

// toRead returns the path for a call that changes nothing.
func toRead(name string) string {
	if isReal(name) {
		return name
	}
	return private(name)
}

// toCreate returns the path for a call that may create a file. A real file of that name is the data
// of a real server, so it does not count.
func toCreate(name string) string {
	// A real file that the server has read must keep its content, so it needs a private copy.
	if isShared(name) || readReally[name] && isReal(name) && !adoptFile(name) {
		refuseChange(name)
	}
	if state, isRead := readState[path.Dir(name)]; isRead && isReal(state) {
		wall.Refuse("has read "+state+", which seems to have the state of a real server", leftoverAdvice)
	}
	adoptDir(path.Dir(name))
	return private(name)
}

// noteRead records that the server has opened a real regular file.
func noteRead(name string, size int64) {
	readReally[name] = true
	if size > 0 && !isShared(name) && isNamedBy(name, stateNames) {
		readState[path.Dir(name)] = name
	}
}

// isNamedBy returns whether a file has one of some words in its name, and is no file of settings.
func isNamedBy(name string, words []string) bool {
	base := strings.ToLower(path.Base(name))
	return hasAny(base, words) && !hasAny(path.Ext(base), settingsTypes)
}

// mayBeState returns whether a real path may be left from a real server, by its name or as it is binary.
func mayBeState(name string) bool {
	head := make([]byte, sector)
	if realType(name) == syscall.S_IFREG {
		if number, err := syscall.Open(name, syscall.O_RDONLY, 0); err == nil {
			defer syscall.Close(number)
			if count, _ := syscall.Read(number, head); slices.ContainsFunc(head[:max(count, 0)], func(char byte) bool { return char < '\t' }) {
				return true
			}
		}
	}
	return isNamedBy(name, stateNames) || isNamedBy(name, stateWords)
}

func hasAny(text string, words []string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(text, word) })
}

// toChange returns the path for a call that changes an existing file.
func toChange(name string) string {
	if isReal(name) && !adoptDir(name) && realType(name) != 0 && !adoptFile(name) {
		refuseChange(name)
	}
	return private(name)
}

// adoptFile makes a private copy of a short text, such as a list of peers, and returns whether it did.
// Any other file may have the state of a real server, from which a run must not begin.
func adoptFile(name string) bool {
	const longest = 16 << 10
	info, err := os.Stat(name)
	if err != nil || isShared(name) || !info.Mode().IsRegular() || info.Size() > longest {
		return false
	}
	data, err := os.ReadFile(name)
	text := strings.ToLower(path.Base(name) + "\n" + string(data))
	isBinary := func(char rune) bool { return char == utf8.RuneError || char < '\t' }
	// Bare numbers may be a term and a vote.
	isOnlyNumbers := strings.Trim(string(data), "0123456789-,; \t\r\n") == "" && len(bytes.TrimSpace(data)) > 0 && !strings.HasSuffix(name, ".pid")
	if err != nil || isOnlyNumbers || strings.ContainsFunc(text, isBinary) || hasAny(text, stateNames) || hasAny(text, stateWords) {
		return false
	}
	adoptDir(path.Dir(name))
	return os.WriteFile(private(name), data, info.Mode().Perm()) == nil
}

var (
	// stateNames are signs of a Raft's state in the name of a file, and stateWords weaker ones.
	stateNames = []string{"term", "vote", "state", "snap", "wal", "meta"}
	stateWords = []string{"index", "commit", "log", "entr"}
	// settingsTypes are the extensions of files that people write.
	settingsTypes = []string{".yaml", ".yml", ".toml", ".conf", ".ini", ".sql"}
)

// adoptDir makes a private directory in place of a real one, and returns whether it did.
func adoptDir(name string) bool {
	return !isShared(name) && isReal(name) && realType(name) == syscall.S_IFDIR && os.MkdirAll(private(name), 0o755) == nil
}

// hide lets a real path seem removed, in later lives too. It returns whether there was one.
func hide(name string) bool {
	if realType(name) == 0 {
		return false
	}
	removed = append(removed, name)
	list := openContent(removedFile, syscall.O_WRONLY|syscall.O_CREAT, 0)
	defer list.close()
	list.write([]byte(name+"\x00"), list.size())
	return true
}

func loadRemoved() {
	data, _ := os.ReadFile(removedFile) // which is missing until something is removed
	removed = strings.FieldsFunc(string(data), func(r rune) bool { return r == 0 })
}

const leftoverAdvice = "The file is unchanged. If it is left from a real run, move it away. Or begin the adapter's start with os.Chdir(s.Dir), or with os.Remove of the file, which only hides it from that server"

func refuseChange(name string) {
	advice := leftoverAdvice
	if isShared(name) {
		advice = "Nothing is changed. A server can write only ordinary files, of which it gets private ones"
	}
	wall.Refuse("changes "+name+", which exists outside the server's own files", advice)
}

// A pathArgument is the position of a path in a call, and that of its directory's descriptor.
type pathArgument struct{ dir, name int }

// noDir is the position of the descriptor in a call that has none.
const noDir = -1

// resolve returns the absolute path as the server sees it. An empty one means the descriptor.
func (a pathArgument) resolve(c *wall.Call) (name string, errno syscall.Errno) {
	name, dir := c.Text(a.name), workingDir
	if name == "" {
		return "", syscall.ENOENT
	}
	if path.IsAbs(name) {
		dir = "/"
	} else if a.dir != noDir && c.Int(a.dir) != atWorkingDir {
		d := descriptors[c.Int(a.dir)]
		if d == nil {
			return "", syscall.EBADF
		}
		dir = d.path
	}
	return path.Join(dir, name), 0
}

// set replaces the path by one that is absolute, or relative to the real working directory.
func (a pathArgument) set(c *wall.Call, name string) {
	c.SetText(a.name, name)
	if dir := atWorkingDir; a.dir != noDir {
		c.Args[a.dir] = uintptr(dir)
	}
}
