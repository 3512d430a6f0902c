package servers

import (
	"fmt"
	"os"
	"strings"
)

// Memory is the resident memory of a process, in bytes.
type Memory struct {
	Anonymous int // without swap, the kernel cannot reclaim it
	Mapped    int // pages of files, including the program, which the kernel can read again
}

// Max returns the larger value of each kind of memory.
func (m Memory) Max(other Memory) Memory {
	return Memory{max(m.Anonymous, other.Anonymous), max(m.Mapped, other.Mapped)}
}

// Memory returns the most memory of each kind that one of the nodes uses.
func (cl *Cluster) Memory() (most Memory, err error) {
	for _, p := range cl.Processes[:cl.Size()] {
		path := fmt.Sprintf("/proc/%d/status", p.Process.Pid)
		status, err := os.ReadFile(path)
		if err != nil {
			return most, err
		}
		_, lines, _ := strings.Cut(string(status), "RssAnon:")
		var anonymous, mapped int
		if _, err := fmt.Sscanf(lines, "%d kB\nRssFile: %d kB", &anonymous, &mapped); err != nil {
			return most, fmt.Errorf("reading the resident memory from %s: %w", path, err)
		}
		most = most.Max(Memory{anonymous << 10, mapped << 10})
	}
	return most, nil
}
