//go:build !raftref

package wall

func hook(uintptr, uint8) {}
