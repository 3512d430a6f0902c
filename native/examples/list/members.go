package main

import (
	"errors"
	"io"
	"net/http"

	"github.com/synodlab/synod/core/paxos"
)

// Any set of voters may follow any other. A change is chosen like a command, and takes effect one
// window later.

func init() { http.HandleFunc("POST /voters", setVoters) }

// setVoters answers 503 until these voters govern.
func setVoters(w http.ResponseWriter, r *http.Request) {
	text, unread := io.ReadAll(r.Body)
	all, unclear := disks(string(text))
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
		drain()
		refuse(w, r, refusal) // also if it was taken: it may still be lost
	} else if replica.Members() != wanted {
		http.Error(w, "chosen, and does not govern yet", http.StatusServiceUnavailable)
	}
}
