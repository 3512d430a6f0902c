package search

import "github.com/synodlab/synod/native/internal/sysmem"

// FreeMemory is how many bytes a search could take on this machine now: what the system has
// available, and no more than the control groups of this process leave, as in a container. It is
// known only on Linux.
func FreeMemory() (bytes int, known bool) { return sysmem.Free() }
