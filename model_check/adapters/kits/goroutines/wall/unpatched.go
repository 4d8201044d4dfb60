//go:build !faketime

package wall

func hook(uintptr, uint8) {}
