package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"
	"unsafe"

	"raftref/goroutines/disk"
	_ "raftref/goroutines/network" // installs its hooks
)

func write(name, text string) { check(os.WriteFile(name, []byte(text), 0o600)) }

func read(name string) {
	data, err := os.ReadFile(name)
	if os.IsNotExist(err) {
		data, err = []byte("missing"), nil
	}
	say(string(must(data, err)))
}

var actions = map[string]func(arguments []string){
	"write": func(a []string) { write(a[0], a[1]) },
	"read":  func(a []string) { read(a[0]) },
	"append": func(a []string) {
		check(os.MkdirAll(filepath.Dir(a[0]), 0o700))
		file, _ := openFile(a[0], os.O_APPEND)
		must(file.WriteString("x"))
		read(must(filepath.Abs(a[0])))
	},
	"clear": func(a []string) {
		_, err := os.Stat(a[0])
		say(fmt.Sprint(err == nil))
		check(os.RemoveAll(filepath.Dir(a[0])))
		check(os.Mkdir(filepath.Dir(a[0]), 0o700))
		read(a[0])
	},
	"link": func(a []string) {
		os.Symlink(a[0], "link") // which fails in the second life
		say(must(os.Readlink("link")))
		say(fmt.Sprint(os.WriteFile("link", nil, 0o600) == nil))
	},
	"steps": takeSteps,
	"show":  showFiles,
	"list": func(a []string) {
		write(a[0]+"/server.pid", "1")
		os.Remove(a[0] + "/removed")
		say(fmt.Sprint(must(filepath.Glob(a[0] + "/*"))))
	},
	"unix": func(a []string) {
		listener, err := net.Listen("unix", "admin")
		say(fmt.Sprint(err, os.Chmod("admin", 0o600)))
		if a[0] == "close" {
			listener.Close()
		}
	},
	"journal": func([]string) {
		journal := &net.UnixAddr{Name: "journal", Net: "unixgram"}
		conn := must(net.ListenUnixgram("unixgram", &net.UnixAddr{Net: "unixgram"}))
		_, _, sent := conn.WriteMsgUnix([]byte("x"), nil, journal)
		_, written := conn.WriteToUnix([]byte("x"), journal)
		_, dialled := net.DialUnix("unixgram", nil, journal)
		say(fmt.Sprint(errors.Is(sent, fs.ErrNotExist), errors.Is(written, fs.ErrNotExist), errors.Is(dialled, fs.ErrNotExist), conn.Close()))
	},
	"unixgram": func([]string) { net.ListenPacket("unixgram", "peer") },
	"clock":    askKernel,
	"configure": func(a []string) {
		disk.IsStarting = true
		file, _ := openFile("peers", 0)
		if must(file.WriteString("a:1")); a[0] == "synced" {
			check(file.Sync())
		}
	},
	"tour":  tour,
	"often": listOften,
	"deep":  func([]string) { descend(3000) },
	"print": func([]string) { say(fmt.Sprint(os.WriteFile("/dev/null", []byte("x"), 0))) },

	"rewrite":  func(a []string) { write(a[0], string(must(os.ReadFile(a[0])))+"x") },
	"extend":   func(a []string) { write(a[0], string(must(os.ReadFile(a[0])))+"x"); read(a[0]) },
	"resume":   func(a []string) { read(a[0]); write(a[0]+"2", "x") },
	"update":   func(a []string) { os.OpenFile(a[0], os.O_RDWR, 0) },
	"truncate": func(a []string) { os.Truncate(a[0], 0) },
	"rename":   func(a []string) { os.Rename(a[0], "moved") },
	"hardlink": func(a []string) { os.Link(a[0], "linked") },
	"chmod":    func(a []string) { os.Chmod(a[0], 0) },
	"fchmod":   func(a []string) { must(os.Open(a[0])).Chmod(0) },
	"chtimes":  func(a []string) { os.Chtimes(a[0], time.Now(), time.Now()) },
	"by proc": func(a []string) {
		os.WriteFile(fmt.Sprint("/proc/self/fd/", must(os.Open(a[0])).Fd()), nil, 0)
	},
	"exec":   func(a []string) { exec.Command("/bin/rm", a[0]).Run() },
	"socket": func([]string) { syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0) },
	"signal": func(a []string) { must(os.FindProcess(must(strconv.Atoi(a[0])))).Kill() },
	"unseen": func(a []string) {
		name := must(syscall.BytePtrFromString(a[0]))
		_, _, errno := syscall.RawSyscall6(syscall.SYS_TRUNCATE, uintptr(unsafe.Pointer(name)), 0, 0, 0, 0, 0)
		say(errno.Error())
	},
}

// askKernel sleeps and reads clocks as golang.org/x/sys/unix does.
func askKernel([]string) {
	now := func(clock uintptr) time.Duration {
		var spec syscall.Timespec
		syscall.Syscall(syscall.SYS_CLOCK_GETTIME, clock, uintptr(unsafe.Pointer(&spec)), 0)
		return time.Duration(spec.Nano())
	}
	const realtime, boottime = 0, 7
	before := now(boottime)
	check(syscall.Nanosleep(&syscall.Timespec{Sec: 3600}, nil))
	say((now(boottime) - before).Round(time.Second).String())
	say(time.Unix(0, int64(now(realtime))).UTC().Format(time.DateOnly))
}

// tour uses the common functions of package os, and says what it sees.
func tour([]string) {
	check(os.Chdir(disk.Dir))
	check(os.RemoveAll("a"))
	check(os.MkdirAll("a/old", 0o700))
	for _, name := range []string{"m", "z", "b"} {
		write("a/old/"+name, name)
		time.Sleep(time.Hour)
	}
	root := must(os.OpenRoot("a/old"))
	check(os.Rename("a/old", "a/new"))
	must(io.Copy(must(root.Create("copy")), must(root.Open("z"))))
	check(os.Symlink("../new/copy", "a/new/link"))
	read("a/new/link")
	say(fmt.Sprint(must(must(os.Open("a/new")).Readdirnames(0))))
	say(must(os.Stat("a/new/b")).ModTime().Sub(must(os.Stat("a/new/m")).ModTime()).Round(time.Hour).String())
	say(must(os.Getwd()) + " " + must(os.UserHomeDir()) + " " + must(os.MkdirTemp("", "")))
	noise := make([]byte, 8)
	must(io.ReadFull(must(os.Open("/dev/urandom")), noise))
	say(fmt.Sprint(noise))
	check(filepath.Walk(".", func(name string, info fs.FileInfo, err error) error {
		say(fmt.Sprint(name, " ", info.ModTime().UnixNano()))
		return err
	}))
}

// listOften says how many listings of a directory are out of order. It takes so long that the runtime's signals begin.
func listOften([]string) {
	dir, unsorted := must(os.MkdirTemp("", "")), 0
	for number := range 200 {
		write(fmt.Sprint(dir, "/", number*7%200), "")
	}
	for range 2000 {
		file := must(os.Open(dir))
		if !slices.IsSorted(must(file.Readdirnames(0))) {
			unsorted++
		}
		check(file.Close())
	}
	say(strconv.Itoa(unsorted))
}

// descend makes calls with buffers on the stack at every depth, so that it moves during some.
func descend(depth int) {
	if depth == 0 {
		return
	}
	var status syscall.Stat_t
	data := [4]byte{1, 2, 3, byte(depth)}
	number := must(syscall.Open("deep", syscall.O_CREAT|syscall.O_RDWR, 0o600))
	check(syscall.SetNonblock(number, true))
	must(syscall.Write(number, data[:]))
	clear(data[:])
	must(syscall.Pread(number, data[:], 0))
	if check(syscall.Fstat(number, &status)); status.Size != 4 || data[3] != byte(depth) {
		panic("a pointer into the stack has gone stale")
	}
	check(syscall.Close(number))
	descend(depth - 1)
}
