// This file starts one run after another, so that they can share what does not depend on the seed: the
// adapter's Config, and the process that has loaded a program's adapter. Those must stay behind the same
// wall as the runs. The process that raft-ref has started is then called the keeper, and each run is a
// child of it. The module model_check.world.runner.keeper is the other side.

package main

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"unsafe"

	"raftref/goroutines/link"
	"raftref/goroutines/steering"
)

// keptDir outlasts a run. It exists only under a keeper.
var keptDir = filepath.Join(steering.Setting("SCRATCH"), link.KeptDir)

// keep makes the run that its own settings describe, and then one for each request on a socket. It
// answers each with the exit code, or with the negative number of a signal.
func keep(socket int) {
	debug.SetGCPercent(100)
	syscall.CloseOnExec(socket)
	if err := link.BecomeKeeper(keptDir); err != nil {
		giveUp("cannot make a directory for the runs: %v", err)
	}
	variables, files := withoutPrefix(os.Environ(), "RAFT_REF_LAB_KEEPER="), []int{syscall.Stdout}
	common := withoutPrefix(os.Environ(), "RAFT_REF_LAB_")
	for len(files) > 0 {
		code := runChild(variables, files, socket)
		link.KillOrphans(keptDir)
		syscall.Write(socket, []byte(strconv.Itoa(code)))
		variables, files = nextRequest(socket)
		// Of two values of a variable, Go takes the first.
		variables = append(variables, common...)
	}
	os.RemoveAll(keptDir)
	link.KillOrphans(keptDir)
	os.Exit(0)
}

func withoutPrefix(variables []string, prefix string) []string {
	return slices.DeleteFunc(variables, func(it string) bool { return strings.HasPrefix(it, prefix) })
}

var request [256 << 10]byte

// nextRequest returns the variables and the open files of a run, or no files at the end.
func nextRequest(socket int) (variables []string, files []int) {
	var rights [128]byte
	size, rightsSize, _, _, err := syscall.Recvmsg(socket, request[:], rights[:], syscall.MSG_CMSG_CLOEXEC)
	if err != nil {
		return nil, nil
	}
	if messages, _ := syscall.ParseSocketControlMessage(rights[:rightsSize]); len(messages) == 1 {
		files, _ = syscall.ParseUnixRights(&messages[0])
	}
	return strings.Split(string(request[:size]), "\x00"), files
}

// runChild makes one run. Its first file takes the output, and the others get the descriptors from 3 on.
func runChild(variables []string, files []int, socket int) (code int) {
	descriptors := []uintptr{uintptr(syscall.Stdin), uintptr(files[0])}
	for _, file := range files {
		descriptors = append(descriptors, uintptr(file))
		if file != syscall.Stdout {
			defer syscall.Close(file)
		}
	}
	var handle int
	pid, err := syscall.ForkExec(os.Args[0], os.Args, &syscall.ProcAttr{
		Env: variables, Files: descriptors, Sys: &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, PidFD: &handle},
	})
	if err != nil {
		fmt.Fprintln(os.NewFile(uintptr(files[0]), ""), "cannot start a run:", err)
		os.Exit(3)
	}
	if handle >= 0 && isAbandoned(socket, handle) {
		syscall.Kill(pid, syscall.SIGKILL)
	}
	syscall.Close(handle)
	status := link.AwaitEnd(pid)
	if status.Signaled() {
		return -int(status.Signal())
	}
	return status.ExitStatus()
}

// isAbandoned waits for the end of a run, given its pidfd, and returns true if raft-ref has ended first.
func isAbandoned(socket, handle int) bool {
	const readable = 1 // POLLIN
	watched := [2]struct {
		descriptor       int32
		wanted, happened int16
	}{{int32(socket), readable, 0}, {int32(handle), readable, 0}}
	syscall.Syscall6(syscall.SYS_PPOLL, uintptr(unsafe.Pointer(&watched)), uintptr(len(watched)), 0, 0, 0, 0)
	return watched[0].happened != 0
}

// kept returns the result that an earlier run has computed for the same key, or else computes it.
func kept[T any](key string, compute func() T) (result T) {
	name := fmt.Sprintf("%s/%x", keptDir, sha256.Sum256([]byte(key)))
	if data, err := os.ReadFile(name); err == nil && json.Unmarshal(data, &result) == nil {
		return result
	}
	result = compute()
	os.WriteFile(name, []byte(asJSON(result)), 0o600) // which fails without a keeper
	return result
}
