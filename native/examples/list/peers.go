package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/synodlab/synod/core/paxos"
)

// This file carries messages between nodes. Any transport works, because the protocol tolerates
// lost, delayed and duplicated messages. This example uses plain HTTP without authentication, so it
// trusts anyone who can reach its port.

var (
	peerAddresses []string // indexed by node ID
	sendQueues    [paxos.MaxNodes]chan func()
	peerClient    = http.Client{Timeout: 5 * time.Second}
)

// sendToPeer queues a message or snapshot for a peer. It never blocks, and drops the data if the
// peer's queue is full or its address is unknown.
func sendToPeer(to paxos.NodeID, what string, body []byte) {
	if int(to) >= len(peerAddresses) { // the replica answers any node that contacts it
		return
	}
	cluster := replica.Cluster()
	post := func() {
		url := fmt.Sprintf("http://%s/%s?%x", peerAddresses[to], what, cluster)
		if answer, err := peerClient.Post(url, "", bytes.NewReader(body)); err == nil {
			answer.Body.Close()
		}
	}
	select {
	case sendQueues[to] <- post:
	default:
	}
}

// registerPeerHandler registers a handler for POST /what, which passes the request body to take
// while holding mu.
func registerPeerHandler(what string, take func([]byte) error) {
	http.HandleFunc("POST /"+what, func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		mu.Lock()
		defer mu.Unlock()
		// Messages and snapshots do not include the cluster ID, so the transport must check it.
		ours := r.URL.RawQuery == fmt.Sprintf("%x", replica.Cluster())
		if err != nil || !ours || take(body) != nil {
			http.Error(w, "not a valid "+what+" for this cluster", http.StatusBadRequest)
		}
	})
}

func init() {
	for i := range sendQueues {
		sendQueues[i] = make(chan func(), 256)
		go func() {
			for post := range sendQueues[i] {
				post()
			}
		}()
	}
	registerPeerHandler("message", func(b []byte) error {
		var m paxos.Message
		_, err := paxos.DecodeMessage(b, &m, make([]paxos.Entry, replicaLimits.BatchEntries))
		if err == nil {
			handleMessage(&m)
		}
		return err
	})
}
