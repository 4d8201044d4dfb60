package main

import (
	"bytes"
	"encoding/binary"
	"io"
	"os"
	"syscall"
	"unsafe"
)

// A store keeps a count. It returns the function that saves one, and the count that it has found.
type store func() (save func(int), count int)

var stores = map[string]store{
	"rename":                  renaming(true, true),
	"rename without sync":     renaming(false, true),
	"rename, only the file":   renaming(true, false),
	"overwrite":               overwriting,
	"truncate and write":      truncating,
	"log":                     appending(0, (*os.File).Sync, true),
	"log with O_SYNC":         appending(os.O_SYNC, nil, true),
	"log with fdatasync":      appending(0, func(f *os.File) error { return syscall.Fdatasync(int(f.Fd())) }, true),
	"log with a global sync":  appending(0, func(*os.File) error { syscall.Sync(); return nil }, true),
	"log synced by a link":    appending(0, syncByLink, true),
	"log without sync":        appending(0, nil, true),
	"log with a torn tail":    appending(0, (*os.File).Sync, false),
	"log that is cut back":    cuttingBack(true),
	"cut without sync":        cuttingBack(false),
	"mapping":                 mapped(func(_ *os.File, pages []byte) { msync(pages, syscall.MS_SYNC) }),
	"mapping with fsync":      mapped(func(f *os.File, _ []byte) { check(f.Sync()) }),
	"mapping with MS_ASYNC":   mapped(func(_ *os.File, pages []byte) { msync(pages, syscall.MS_ASYNC) }),
	"mapping, the wrong page": mapped(func(_ *os.File, pages []byte) { msync(pages[:4096], syscall.MS_SYNC) }),
}

// recordSize is such that most records cross the end of a sector.
const recordSize = 400

func record(count int) []byte {
	return bytes.Repeat(binary.BigEndian.AppendUint16(nil, uint16(count)), recordSize/2)
}

// countIn returns the count that all of the data repeats, or 0 for none.
func countIn(data []byte) int {
	if len(data) == 0 {
		return 0
	}
	if len(data)%recordSize != 0 || !bytes.Equal(data, bytes.Repeat(data[:2], len(data)/2)) {
		panic("torn")
	}
	return int(binary.BigEndian.Uint16(data))
}

func openFile(name string, flags int) (*os.File, []byte) {
	file := must(os.OpenFile(name, os.O_CREATE|os.O_WRONLY|flags, 0o600))
	return file, must(os.ReadFile(name))
}

func renaming(syncsFile, syncsDir bool) store {
	return func() (func(int), int) {
		data, _ := os.ReadFile("state")
		return func(count int) {
			file := must(os.CreateTemp(".", "new"))
			must(io.Copy(file, bytes.NewReader(bytes.Repeat(record(count), 3))))
			if syncsFile {
				check(file.Sync())
			}
			check(file.Close())
			if check(os.Rename(file.Name(), "state")); syncsDir {
				check(must(os.Open(".")).Sync())
			}
		}, countIn(data)
	}
}

func overwriting() (func(int), int) {
	file, data := openFile("state", 0)
	return func(count int) {
		must(file.WriteAt(bytes.Repeat(record(count), 3), 0))
		check(file.Sync())
	}, countIn(data)
}

func truncating() (func(int), int) {
	data, _ := os.ReadFile("state")
	return func(count int) {
		file, _ := openFile("state", os.O_TRUNC)
		must(file.Write(record(count)))
		check(file.Sync())
		check(file.Close())
	}, countIn(data)
}

// lastIn checks that a log counts up from 1, and returns its length.
func lastIn(log []byte) (count int) {
	for ; len(log) > 0; log = log[recordSize:] {
		if count++; countIn(log[:min(recordSize, len(log))]) != count {
			panic("wrong record")
		}
	}
	return count
}

func appending(flags int, sync func(*os.File) error, repairs bool) store {
	return func() (func(int), int) {
		file, data := openFile("log", os.O_APPEND|flags)
		if repairs {
			data = data[:len(data)/recordSize*recordSize]
			check(os.Truncate("log", int64(len(data))))
		}
		return func(count int) {
			must(file.Write(record(count)))
			if sync != nil {
				check(sync(file))
			}
		}, lastIn(data)
	}
}

func syncByLink(*os.File) error {
	os.Link("log", "other") // which fails from the second time on
	other := must(os.Open("other"))
	defer other.Close()
	return other.Sync()
}

// cuttingBack keeps a count as the number of bytes that it has cut off a file.
func cuttingBack(syncs bool) store {
	const full = 2000
	return func() (func(int), int) {
		file, data := openFile("log", 0)
		if len(data) == 0 {
			data = bytes.Repeat([]byte{1}, full)
			must(file.Write(data))
			check(file.Sync())
		}
		return func(count int) {
			if check(file.Truncate(int64(full - count))); syncs {
				check(file.Sync())
			}
		}, full - len(data)
	}
}

// mapped keeps a count far inside a preallocated file of 16 GiB.
func mapped(sync func(file *os.File, pages []byte)) store {
	const size = 16 << 30
	return func() (func(int), int) {
		file := must(os.OpenFile("map", os.O_CREATE|os.O_RDWR, 0o600))
		check(syscall.Fallocate(int(file.Fd()), 0, 0, size))
		pages := must(syscall.Mmap(int(file.Fd()), size/2, 1<<20, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED))
		clock, _ := openFile("clock", 0) // gives the world a moment for a crash
		return func(count int) {
			copy(pages[8192:], record(count))
			sync(file, pages)
			must(clock.WriteAt([]byte{1}, 0))
		}, countIn(pages[8192:][:recordSize])
	}
}

func msync(pages []byte, flags uintptr) {
	if _, _, errno := syscall.Syscall(syscall.SYS_MSYNC, uintptr(unsafe.Pointer(&pages[0])), uintptr(len(pages)), flags); errno != 0 {
		panic(errno)
	}
}
