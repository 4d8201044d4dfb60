// Package disk gives each server private files, of which a power loss takes what was not synced.
//
// The files are real, so locks and memory maps need no model. A server's process runs in the
// directory of its Disk, which holds:
//
//	files/    each path that the server has written, such as files/tmp/raft-1/log
//	synced/   for each file that may have unsynced changes, its content at the last sync
//	removed   the real paths that the server believes it has removed
//
// The model of a power loss is that of all kits: see docs/how-to/check-storage-faults.md. An adapter may ask
// for more faults: see errors.go, names.go and damage.go.
package disk

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"raftref/goroutines/link"
)

// Dir is a directory for a server's data. It is empty in the first life.
const Dir = "/raft-ref/data"

const (
	temporaryDir, homeDir = "/raft-ref/tmp", "/raft-ref/home"

	filesDir, syncedDir, removedFile = "files", "synced", "removed"
)

// Settings describe the disk during one life.
type Settings struct {
	Seed uint64
	// Sync is the mean duration of a sync.
	Sync time.Duration
	// Order is that of a listing.
	Order Order `json:",omitempty"`
	// ReordersNames makes a name durable only by a sync of its file or its directory, and not with a later
	// change. With IsBarePOSIX, only the directory counts.
	ReordersNames, IsBarePOSIX bool
	// LogFiles has the forms of a logger's files. ReportsUses asks for the evidence on that; see logs.go.
	LogFiles    []string `json:",omitempty"`
	ReportsUses bool     `json:",omitempty"`
	// IsThirdModel repeats the runs that 0.9.0 and earlier releases have saved; see thirdmodel.go.
	IsThirdModel bool `json:",omitempty"`
	// IsLenient repeats the runs that 0.7.0 and 0.8.0 have saved: a kill makes all durable, a directory
	// needs no sync, and without ReordersNames no name does.
	IsLenient bool
	// IsFirstModel repeats the runs that 0.7.0 has saved: it implies IsBarePOSIX, a sync of some pages
	// holds for all writes, a Unix socket has no file, and a listing has real files or private ones.
	IsFirstModel bool
}

// A Kind is a kind of Change.
type Kind byte

const (
	Write Kind = iota
	Truncate
	Create
	Rename
	Remove
	// Sync is the start of a sync, and Synced is the moment from which it holds.
	Sync
	Synced
	// These change no file. A goroutine passes a lock or an unlock, or is paused there; see scheduler.Pauses.
	Passed
	Paused
)

// These begin a server's messages that are no Change.
const failedMark, asksMark, callMark, useMark = 0xff, 0xfe, 0xfd, 0xfc

// A Change is a step of a server's work on its files. At least a microsecond passes before the
// goroutine goes on, so the world can crash the server right there.
type Change struct {
	Kind Kind
	// File has the name of the file, or for Paused the place in words.
	File string
	// IsTearable says that a write covers several sectors.
	IsTearable bool
	// Site identifies the calls that have led here. For Synced, it also depends on where other goroutines
	// are paused.
	Site uint32
}

// control is what the world tells a server, at its start and later.
type control struct {
	Settings
	WorkingDir string
	Faults     [classes]armed
	// WritesBack asks for the effect of a sync of all files, once.
	WritesBack bool `json:",omitempty"`
}

// A Disk is the world's handle of one server's files.
type Disk struct {
	// OnChange is called for each change while the disk is watched, and always for Paused. It must not block.
	OnChange func(Change)
	// OnStore is called for each change of the stored state, watched or not. It must not block.
	OnStore func()
	// OnFailure is called for the first error of each fault in a life. It must not block.
	OnFailure func(Failure)
	// LosesAll makes a power loss take all unsynced data, and not a random part.
	LosesAll bool

	name, root   string
	control      control
	usualSync    time.Duration
	stores, asks bool
	isWatched    bool
	faults       int // so far
	// written tells for each file that has been written whether it holds state.
	written map[string]bool
	// synced has the paths that any life has synced, and used those that it has reported by reportUse.
	synced map[string]bool
	used   []string
	// hasDropped is set if a sync has failed in this life.
	hasDropped bool
	inherits   bool
}

// New makes an empty disk, below $RAFT_REF_LAB_SCRATCH or else in the temporary directory.
func New(name string) (*Disk, error) {
	workingDir, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	root, err := os.MkdirTemp(os.Getenv("RAFT_REF_LAB_SCRATCH"), "disk-"+name+"-")
	if err != nil {
		return nil, err
	}
	for _, dir := range []string{filesDir + Dir, filesDir + temporaryDir, filesDir + homeDir, syncedDir} {
		err = errors.Join(err, os.MkdirAll(filepath.Join(root, dir), 0o700))
	}
	return &Disk{name: name, root: root, control: control{WorkingDir: workingDir}, written: map[string]bool{}, synced: map[string]bool{}}, err
}

// Remove deletes the disk.
func (d *Disk) Remove() error { return os.RemoveAll(d.root) }

// Connect gives the disk to the life that the options will start.
func (d *Disk) Connect(options *link.Options, settings Settings) {
	d.control.Settings, d.isWatched, d.usualSync = settings, false, settings.Sync
	options.Dir = d.root
	options.Env = slices.DeleteFunc(slices.Clone(options.Env), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return name == "PWD" || name == "TMPDIR" || name == "HOME"
	})
	options.Env = append(options.Env, "TMPDIR="+temporaryDir, "HOME="+homeDir)
	options.Start[link.Disk] = d.control.encoded()
	options.Receive[link.Disk] = d.receive
}

// Watch turns the calls of OnChange on or off. The server does not learn of it, since any further input
// would move its garbage collections, and a replay could differ.
func (d *Disk) Watch(isWatched bool) { d.isWatched = isWatched }

func (d *Disk) tell(p *link.Process) {
	if p != nil {
		p.Deliver(link.Disk, d.control.encoded())
	}
}

// SetSync changes the mean duration of a sync. With 0, it is that of the Settings again.
func (d *Disk) SetSync(p *link.Process, mean time.Duration) {
	if d.control.Sync = mean; mean == 0 {
		d.control.Sync = d.usualSync
	}
	d.tell(p)
}

// WriteBack makes all changes so far durable, as Linux does after half a minute.
func (d *Disk) WriteBack(p *link.Process) {
	d.control.WritesBack = true
	d.tell(p)
	d.control.WritesBack = false
}

// Stores returns whether any life has written a file that is no mere log of its work.
func (d *Disk) Stores() bool { return d.stores }

// Files returns the number of files that have data.
func (d *Disk) Files() (count int) {
	d.walk(func(_, _ string, info os.FileInfo) error {
		count += int(min(info.Size(), 1))
		return nil
	})
	return count
}

// walk visits each regular file in the order of the paths, with its real path and its name.
func (d *Disk) walk(visit func(path, name string, info os.FileInfo) error) error {
	files := filepath.Join(d.root, filesDir)
	return filepath.Walk(files, func(path string, info os.FileInfo, err error) error {
		if err != nil || !info.Mode().IsRegular() {
			return err
		}
		return visit(path, d.shortened(path[len(files):]), info)
	})
}

func (d *Disk) shortened(path string) string { return d.control.shortened(path) }

// shortened returns the name of a file: its path from the directory for data, or from the working directory.
func (c *control) shortened(path string) string {
	return strings.TrimPrefix(strings.TrimPrefix(path, Dir+"/"), c.WorkingDir+"/")
}

// receive takes a server's message. An empty one says that it stores something.
func (d *Disk) receive(data []byte) {
	switch {
	case len(data) == 0:
		d.stores = true
	case data[0] == asksMark:
		d.asks = true
	case data[0] == callMark:
		OnCall(d.name, data[1:])
	case data[0] == useMark:
		d.used = append(d.used, string(data[1:]))
	case data[0] == failedMark:
		d.receiveFailure(data[1:])
	default:
		d.receiveChange(data)
	}
}

// receiveChange takes the kind, IsTearable, four bytes of Site, and then the file's path; see Change.encoded.
func (d *Disk) receiveChange(data []byte) {
	kind, path := Kind(data[0]), string(data[6:])
	if (d.isWatched || kind == Paused) && d.OnChange != nil {
		d.OnChange(Change{kind, d.shortened(path), data[1] != 0, binary.NativeEndian.Uint32(data[2:])})
	}
	if kind == Sync {
		d.synced[path] = true
	}
	if d.OnStore != nil && d.changesState(kind, path) {
		d.OnStore()
	}
}

func (c Change) encoded() []byte {
	data := append(binary.NativeEndian.AppendUint32([]byte{byte(c.Kind), 0}, c.Site), c.File...)
	if c.IsTearable {
		data[1] = 1
	}
	return data
}

func (c control) encoded() []byte {
	data, _ := json.Marshal(c) // which cannot fail for this type
	return data
}
