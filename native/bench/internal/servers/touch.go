package servers

import (
	"os"
	"runtime/debug"
)

// TouchMemory writes to 3 GiB of memory, and frees it. A virtual machine may return free pages to
// its host, and whichever contender then used them first would pay for fetching them back.
func TouchMemory() {
	memory := make([]byte, 3<<30)
	for i := 0; i < len(memory); i += os.Getpagesize() {
		memory[i] = 1
	}
	debug.FreeOSMemory()
}
