// This file puts a server's files back to an earlier state, which Raft does not survive. Only a control
// run does so, to show that the check notices.

package disk

import (
	"errors"
	"os"
	"path/filepath"
)

const backupDir = "backup"

// BackUp copies the files. The life must have ended.
func (d *Disk) BackUp() error {
	files, backup := filepath.Join(d.root, filesDir), filepath.Join(d.root, backupDir)
	return filepath.Walk(files, func(path string, info os.FileInfo, err error) error {
		copied := backup + path[len(files):]
		switch {
		case err != nil:
			return err
		case info.IsDir():
			return os.MkdirAll(copied, info.Mode().Perm()|0o700)
		case info.Mode()&os.ModeSymlink != 0:
			target, err := os.Readlink(path)
			return errors.Join(err, os.Symlink(target, copied))
		case !info.Mode().IsRegular(): // a socket or a pipe holds nothing
			return nil
		}
		data, err := os.ReadFile(path)
		return errors.Join(err, os.WriteFile(copied, data, info.Mode().Perm()))
	})
}

// RollBack replaces the files by those of BackUp. The life must have ended.
func (d *Disk) RollBack() error {
	files := filepath.Join(d.root, filesDir)
	return errors.Join(d.KeepAll(), os.RemoveAll(files), os.Rename(filepath.Join(d.root, backupDir), files))
}
