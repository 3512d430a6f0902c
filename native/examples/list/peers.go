package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/synodlab/synod/core/paxos"
)

// Any network will do, since messages may be lost, delayed or duplicated. This one is HTTP, and it
// trusts anyone who can reach a port.

var (
	addresses []string // by node number
	queues    [paxos.MaxNodes]chan func()
	client    = http.Client{Timeout: 5 * time.Second}
)

// send never waits. It drops the message if the peer's queue is full.
func send(to paxos.NodeID, what string, body []byte) {
	cluster := replica.Cluster()
	post := func() {
		url := fmt.Sprintf("http://%s/%s?%x", addresses[to], what, cluster)
		if answer, err := client.Post(url, "", bytes.NewReader(body)); err == nil {
			answer.Body.Close()
		}
	}
	select {
	case queues[to] <- post:
	default:
	}
}

func receive(what string, take func([]byte) error) {
	http.HandleFunc("POST /"+what, func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		mu.Lock()
		defer mu.Unlock()
		// A message does not say which cluster it is of.
		ours := r.URL.RawQuery == fmt.Sprintf("%x", replica.Cluster())
		if err != nil || !ours || take(body) != nil {
			http.Error(w, "no "+what+" of this cluster", http.StatusBadRequest)
		}
	})
}

func init() {
	for i := range queues {
		queues[i] = make(chan func(), 256)
		go func() {
			for post := range queues[i] {
				post()
			}
		}()
	}
	receive("message", func(b []byte) error {
		var m paxos.Message
		_, err := paxos.DecodeMessage(b, &m, make([]paxos.Entry, limits.BatchEntries))
		if err == nil {
			step(&m)
		}
		return err
	})
}
