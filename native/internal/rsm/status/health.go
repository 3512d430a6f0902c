package status

import (
	"net/http"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/paxos"
)

// WriteHealth answers a request for /healthz. A node is healthy if it follows a leader, has caught
// up once, and has the same state as the majority. Its troubles follow in either case.
func (s *Status) WriteHealth(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	if s.Leader != paxos.NoNode && s.Ready && !s.WrongStores.Has(s.Node) {
		lines := append([]string{"ok: node " + strconv.Itoa(int(s.Leader)) + " leads"},
			s.Troubles...)
		_, _ = w.Write([]byte(strings.Join(lines, "\n") + "\n"))
		return
	}
	w.WriteHeader(http.StatusServiceUnavailable)
	var lines []string
	if s.Leader == paxos.NoNode {
		lines = append(lines, "no leader is known")
	}
	if !s.Ready {
		lines = append(lines, "not ready: this node has not caught up with its cluster yet")
	}
	lines = append(lines, s.Troubles...)
	_, _ = w.Write([]byte(strings.Join(lines, "\n") + "\n"))
}
