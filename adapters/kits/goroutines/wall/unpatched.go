//go:build !raftref

package wall

func hook(uintptr, uint8) {}

// Unhooked is Directly for a function that starts a program.
func Unhooked(f func()) { f() }
