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

// This file serves the client API. An append succeeds once its command is known to be chosen. After
// a 503 response, the client must retry with the same client ID and sequence number.

func init() {
	http.HandleFunc("POST /append/{client}/{seq}", serveAppend)
	http.HandleFunc("GET /first/{count}", serveFirstLines)
}

// serveAppend proposes the request body as a new line, and waits for the outcome.
func serveAppend(w http.ResponseWriter, r *http.Request) {
	data, err := io.ReadAll(io.LimitReader(r.Body, int64(replicaLimits.EntryBytes)+1))
	e := paxos.Entry{Kind: paxos.Value, Data: data}
	fmt.Sscanf(r.URL.Path, "/append/%d/%d", &e.Client, &e.Seq)
	if err != nil || e.Seq == 0 {
		http.Error(w, "use /append/CLIENT/SEQ with positive numbers, and send the line as the body",
			http.StatusBadRequest)
		return
	}

	mu.Lock()
	slot, refusal := replica.Propose(&e)
	if refusal != paxos.Taken {
		defer mu.Unlock()
		replyProposalRefused(w, r, refusal)
		return
	}

	done := make(chan paxos.Outcome, 1)
	waitersBySlot[slot] = done
	processReplicaOutput()
	mu.Unlock()

	select {
	case outcome := <-done:
		if outcome == paxos.Decided {
			return
		}
	case <-time.After(3 * time.Second):
	}
	http.Error(w, "the command may not have been chosen; retry it", http.StatusServiceUnavailable)
}

// replyProposalRefused responds to a refused proposal. It redirects the client to the leader if
// there is one. The caller must hold mu.
func replyProposalRefused(w http.ResponseWriter, r *http.Request, why paxos.Refusal) {
	switch {
	case why == paxos.NotLeader && replica.Led():
		http.Redirect(w, r, "http://"+peerAddresses[replica.Leader()]+r.URL.Path,
			http.StatusTemporaryRedirect)
	case why == paxos.TooLarge || why == paxos.Malformed:
		http.Error(w, why.String(), http.StatusBadRequest)
	default:
		http.Error(w, why.String(), http.StatusServiceUnavailable)
	}
}

// serveFirstLines returns the first count lines of the list. Those lines never change, so any node
// that has them can answer from its own state. Reading the whole list linearizably would require
// replica.Read.
func serveFirstLines(w http.ResponseWriter, r *http.Request) {
	mu.Lock()
	lines := replicatedList.Lines
	mu.Unlock()
	switch count, err := strconv.Atoi(r.PathValue("count")); {
	case err != nil || count < 0:
		http.Error(w, "the count must be a non-negative integer", http.StatusBadRequest)
	case count > len(lines):
		http.Error(w, "this node does not have that many lines yet", http.StatusServiceUnavailable)
	default:
		fmt.Fprintf(w, "%s\n", bytes.Join(lines[:count], []byte(" ")))
	}
}
