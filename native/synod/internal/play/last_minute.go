package play

import (
	"encoding/json"
	"net/http"
	"time"

	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// LastMinute is the answer to POST /last-minute.
type LastMinute struct {
	Trace  string `json:"trace"`  // JSON lines
	Link   string `json:"link"`   // a fragment; it may hold only a part of the trace
	Notice string `json:"notice"` // see cli.SensitiveNotice
	// Excerpt is the part of the trace that the link holds.
	Excerpt string `json:"excerpt"`
}

// serveLastMinute merges the nodes' recordings as `synod trace` does.
func (c *localCluster) serveLastMinute(w http.ResponseWriter, r *http.Request) {
	recordings, err := c.recordings(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}

	t := flight.Merge(recordings, time.Minute)
	link, excerpt := cli.TraceLink(t.Log, "")
	w.Header().Set("Content-Type", "application/json")
	// fails only if the client has gone
	_ = json.NewEncoder(w).Encode(LastMinute{
		Trace:   string(t.Lines()),
		Link:    link,
		Excerpt: string(excerpt.Lines),
		Notice:  cli.SensitiveNotice(cli.SensitiveContents(t.Log)),
	})
}
