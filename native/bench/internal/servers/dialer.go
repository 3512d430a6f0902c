package servers

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
)

// Dialer returns the index of the node that opened an accepted loopback connection. It reports
// false if no running node has the other end. It needs Linux.
func (cl *Cluster) Dialer(c net.Conn) (int, bool) {
	socket := peerSocketProcName(c)
	if socket == "" {
		return 0, false
	}
	cl.processesMu.Lock()
	processes := cl.Processes
	cl.processesMu.Unlock()
	for i, p := range processes {
		if p == nil {
			continue
		}
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", p.Process.Pid))
		for _, file := range files {
			if target, _ := os.Readlink(file); target == socket {
				return i, true
			}
		}
	}
	return 0, false
}

// peerSocketProcName returns the name that the other end of c has in /proc/PID/fd, or "" if it is
// gone.
func peerSocketProcName(c net.Conn) string {
	port := func(a net.Addr) string { return fmt.Sprintf(":%04X", a.(*net.TCPAddr).Port) }
	from, to := port(c.RemoteAddr()), port(c.LocalAddr())
	// A read of the kernel's socket table can miss a line while other sockets are opened or closed,
	// so try several times.
	for range 3 {
		table, _ := os.ReadFile("/proc/net/tcp")
		for line := range strings.Lines(string(table)) {
			// Fields 1 and 2 are the local and the remote address, and field 9 is the inode.
			f := strings.Fields(line)
			if len(f) > 9 && strings.HasSuffix(f[1], from) && strings.HasSuffix(f[2], to) {
				return "socket:[" + f[9] + "]"
			}
		}
	}
	return ""
}
