package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/synodlab/synod/core/paxos"
)

// A client gets its answer when the outcome of its command is known. After a 503, it sends the same
// command again.

func init() {
	http.HandleFunc("POST /append/{client}/{seq}", appendLine)
	http.HandleFunc("GET /first/{count}", firstLines)
}

func appendLine(w http.ResponseWriter, r *http.Request) {
	data, err := io.ReadAll(io.LimitReader(r.Body, int64(limits.EntryBytes)+1))
	e := paxos.Entry{Kind: paxos.Value, Data: data}
	fmt.Sscanf(r.URL.Path, "/append/%d/%d", &e.Client, &e.Seq)
	if err != nil || e.Seq == 0 {
		http.Error(w, "expected /append/CLIENT/SEQ, both from 1, and a line", http.StatusBadRequest)
		return
	}
	mu.Lock()
	slot, refusal := replica.Propose(&e)
	if refusal != paxos.Taken {
		defer mu.Unlock()
		refuse(w, r, refusal)
		return
	}
	done := make(chan paxos.Outcome, 1)
	waiting[slot] = done
	drain()
	mu.Unlock()
	select {
	case outcome := <-done:
		if outcome == paxos.Decided {
			return
		}
	case <-time.After(3 * time.Second):
	}
	http.Error(w, "not known to be chosen", http.StatusServiceUnavailable)
}

func refuse(w http.ResponseWriter, r *http.Request, why paxos.Refusal) {
	switch {
	case why == paxos.NotLeader && replica.Led():
		http.Redirect(w, r, "http://"+addresses[replica.Leader()]+r.URL.Path,
			http.StatusTemporaryRedirect)
	case why == paxos.TooLarge || why == paxos.Malformed:
		http.Error(w, why.String(), http.StatusBadRequest)
	default:
		http.Error(w, why.String(), http.StatusServiceUnavailable)
	}
}

// The first lines never change, so any node can return them. "All lines" would need replica.Read.
func firstLines(w http.ResponseWriter, r *http.Request) {
	mu.Lock()
	lines := state.Lines
	mu.Unlock()
	switch count, err := strconv.Atoi(r.PathValue("count")); {
	case err != nil || count < 0:
		http.Error(w, "expected a number", http.StatusBadRequest)
	case count > len(lines):
		http.Error(w, "not here yet", http.StatusServiceUnavailable)
	default:
		fmt.Fprintf(w, "%s\n", bytes.Join(lines[:count], []byte(" ")))
	}
}
