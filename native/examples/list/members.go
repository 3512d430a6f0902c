package main

import (
	"errors"
	"io"
	"net/http"

	"github.com/synodlab/synod/core/paxos"
)

// This file changes the membership. One change can replace the voters with any other set. The
// change is chosen like a command, and takes effect one window (replicaLimits.Window slots) later.

func init() { http.HandleFunc("POST /voters", serveSetVoters) }

// serveSetVoters changes the voters to those listed in the request body. It responds with 503 until
// the removed voters may be switched off, so the client must repeat the request until it succeeds.
func serveSetVoters(w http.ResponseWriter, r *http.Request) {
	text, unread := io.ReadAll(r.Body)
	all, unclear := parseDiskIDs(string(text))
	mu.Lock()
	defer mu.Unlock()
	var voters []paxos.Member
	for n, disk := range all {
		if disk != (paxos.DiskID{}) {
			voters = append(voters, replica.Voter(paxos.NodeID(n), disk))
		}
	}
	wanted, err := paxos.Majority(voters...)
	if err = errors.Join(unread, unclear, err); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
	} else if newest := replica.Era(); newest.Members != wanted {
		_, refusal := replica.Reconfigure(newest.Era, &wanted)
		processReplicaOutput()
		// Ask for a retry even if the proposal was taken, as it may be lost.
		replyProposalRefused(w, r, refusal)
	} else if settledConfig < newest.Era {
		http.Error(w, "the change is chosen but not yet settled", http.StatusServiceUnavailable)
	}
}
