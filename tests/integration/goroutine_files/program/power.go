package main

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"raftref/goroutines/disk"
)

// mode has the settings of the disk beyond its seed and its speed.
var mode disk.Settings

// outcomes runs the steps of tests/support/power_losses.py, and cuts the power, on each of many disks.
// For each outcome, it returns whether every run that has it is marked as one of bare POSIX.
func outcomes(name, program string) map[string]bool {
	mode = disk.Settings{
		ReordersNames: name != "plain" && name != "second", IsBarePOSIX: name == "posix",
		IsLenient: name == "first" || name == "second", IsFirstModel: name == "first",
	}
	found, command := map[string]bool{}, os.Args[0]
	for seed := range uint64(outcomeSeeds) {
		d := must(disk.New("1"))
		parts := strings.Split(program, "kill")
		for index, part := range parts {
			os.Args = []string{command, "run", "steps", part}
			if live(d, seed, 0, false, index == len(parts)-1).Ending.Code != 0 {
				panic("a step has failed")
			}
		}
		isBare := slices.ContainsFunc(must(d.PowerLoss(seed, nil)), func(loss disk.Loss) bool { return loss.NeedsBarePOSIX })
		os.Args = []string{command, "run", "show"}
		outcome := live(d, seed, 0, false, false).Said[0]
		wasBare, isKnown := found[outcome]
		found[outcome] = isBare && (wasBare || !isKnown)
		check(d.Remove())
	}
	return found
}

const outcomeSeeds = 24

func takeSteps(arguments []string) {
	for step := range strings.SplitSeq(arguments[0], ";") {
		words := append(strings.Fields(step), "", "", "", "")
		verb, name := words[0], words[1]
		page, _ := strconv.ParseInt(words[2], 10, 64)
		switch verb {
		case "add":
			file, _ := openFile(name, os.O_APPEND)
			must(file.WriteString(words[2]))
		case "put", "dsync":
			file, _ := openFile(name, map[string]int{"dsync": syscall.O_DSYNC}[verb])
			must(file.WriteAt([]byte(words[3]), page*4096))
		case "map", "msync":
			file := must(os.OpenFile(name, os.O_RDWR, 0))
			pages := must(syscall.Mmap(int(file.Fd()), page*4096, 4096, syscall.PROT_WRITE, syscall.MAP_SHARED))
			if copy(pages, words[3]); verb == "msync" {
				msync(pages, syscall.MS_SYNC)
			}
		case "sync":
			check(must(os.Open(name)).Sync())
		case "rename":
			check(os.Rename(name, words[2]))
		case "link":
			check(os.Link(name, words[2]))
		case "symlink":
			check(os.Symlink(name, words[2]))
		case "mkdir":
			check(os.Mkdir(name, 0o700))
		case "remove", "rmdir":
			check(os.Remove(name))
		case "empty":
			check(os.Truncate(name, 0))
		}
	}
}

func showFiles([]string) {
	var texts [][]byte
	for _, name := range []string{"a", "b"} {
		data, err := os.ReadFile(name)
		if errors.Is(err, syscall.EISDIR) {
			data = []byte("/")
		} else if err != nil {
			data = []byte("-")
		}
		texts = append(texts, bytes.ReplaceAll(data, []byte{0}, nil))
	}
	say(string(bytes.Join(texts, []byte(","))))
}
