// Locks is an example of a replicated lock service built on package rsm. ../README.md shows how
// to run it.
package main

import (
	"flag"
	"fmt"
	"log"
	"log/slog"
	"net/http"
	"slices"
	"strings"

	"github.com/synodlab/synod/native/examples/locks/internal/locks"
	"github.com/synodlab/synod/native/rsm"
)

func main() {
	config := rsm.Config{Peers: map[int]string{}, Logger: slog.Default()}
	flag.IntVar(&config.Node, "node", 1, "ID of this node, starting at 1")
	flag.StringVar(&config.Dir, "dir", "data", "data directory")
	flag.Int64Var(&config.SnapshotBytes, "snapshot-bytes", 0,
		"bytes of log to write between snapshots (0 uses the default)")
	peers := flag.String("peers", "", "comma-separated addresses of all nodes, in node ID order")
	address := flag.String("http", "127.0.0.1:8001", "address on which to serve clients")
	flag.Parse()
	for i, peer := range strings.FieldsFunc(*peers, func(r rune) bool { return r == ',' }) {
		config.Peers[i+1] = peer
	}

	table := locks.New()
	group, err := rsm.Open(config, table)
	if err != nil {
		log.Fatal(err)
	}

	http.HandleFunc("POST /{verb}/{name}/{owner}", func(w http.ResponseWriter, r *http.Request) {
		verb := r.PathValue("verb")
		name := r.PathValue("name")
		owner := r.PathValue("owner")
		if !slices.Contains(locks.Verbs, verb) {
			http.NotFound(w, r)
			return
		}
		state, err := group.Do(r.Context(), locks.Command(verb, name, owner))
		writeResponse(w, state, err)
	})
	http.HandleFunc("GET /lock/{name}", func(w http.ResponseWriter, r *http.Request) {
		var state []byte
		name := []byte(r.PathValue("name"))
		err := group.Read(r.Context(), func() { state = table.Describe(name) })
		writeResponse(w, state, err)
	})
	go func() { log.Fatal(http.ListenAndServe(*address, nil)) }()

	<-group.Done() // a node stops by itself only if it cannot continue safely
	log.Fatal(group.Close())
}

func writeResponse(w http.ResponseWriter, state []byte, err error) {
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	fmt.Fprintf(w, "%s\n", state)
}
