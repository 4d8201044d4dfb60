//go:build !raftref

// This file lets the package compile without the overlay, as editors and `go vet` need.

package wall

func hook(uintptr, uint8) {}

// Unhooked is Directly for a function that starts a program.
func Unhooked(f func()) { f() }
