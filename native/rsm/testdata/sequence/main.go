// Sequence runs one node of a group that numbers the words that it is sent, and serves it over HTTP
// until its standard input ends. The arguments are the addresses of all nodes.
//
// A test builds it with this release and with the previous one.
package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"os"
	"time"

	"github.com/synodlab/synod/native/rsm"
)

var (
	node    = flag.Int("node", 0, "the number of this node")
	dir     = flag.String("dir", "", "the data directory")
	listen  = flag.String("listen", "", "the address for clients")
	version = flag.Int("version", 0, "the version that every command needs")
)

// A sequence gives each new word the next number, so a command can safely be repeated.
type sequence struct{ words map[string]entry }

type entry struct {
	Number   int
	Commands int // how often the word has been applied
}

func (s *sequence) Apply(_ uint64, word []byte) []byte {
	e, known := s.words[string(word)]
	if !known {
		e.Number = len(s.words) + 1
	}
	e.Commands++
	s.words[string(word)] = e
	return fmt.Append(nil, e.Number)
}

func (s *sequence) Snapshot() io.WriterTo {
	b, _ := json.Marshal(s.words) // it cannot fail for this type
	return bytes.NewReader(b)
}

func (s *sequence) Restore(r io.Reader) error {
	clear(s.words)
	return json.NewDecoder(r).Decode(&s.words)
}

func (*sequence) Version() int                 { return *version }
func (*sequence) VersionOf([]byte) (int, bool) { return *version, true }
func (*sequence) UseVersion(int)               {}

func main() {
	flag.Parse()
	config := rsm.Config{
		Dir:             *dir,
		Node:            *node,
		Peers:           map[int]string{},
		ElectionTimeout: 500 * time.Millisecond,
		SnapshotBytes:   4000,
	}
	for i, address := range flag.Args() {
		config.Peers[i+1] = address
	}
	machine := &sequence{map[string]entry{}}
	group, err := rsm.Open(config, machine)
	if err != nil {
		log.Fatal(err)
	}

	http.HandleFunc("/add", func(w http.ResponseWriter, r *http.Request) {
		number, err := group.Do(r.Context(), []byte(r.URL.RawQuery))
		respond(w, json.RawMessage(number), err)
	})
	http.HandleFunc("/all", func(w http.ResponseWriter, r *http.Request) {
		var words map[string]entry
		err := group.Read(r.Context(), func() { words = maps.Clone(machine.words) })
		respond(w, words, err)
	})
	http.HandleFunc("/troubles", func(w http.ResponseWriter, _ *http.Request) {
		respond(w, group.Status().Troubles, nil)
	})
	go func() { log.Fatal(http.ListenAndServe(*listen, nil)) }()

	_, _ = io.Copy(io.Discard, os.Stdin) // an error ends the input too
	if err := group.Close(); err != nil {
		log.Fatal(err)
	}
}

func respond(w http.ResponseWriter, value any, err error) {
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	_ = json.NewEncoder(w).Encode(value) // the client notices a failure
}
