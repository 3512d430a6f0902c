package rsm_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"slices"
	"strings"

	"github.com/synodlab/synod/native/rsm"
)

type queue struct {
	version  int
	Jobs     []string
	Canceled int // since version 2
}

var versions = map[string]int{"put": 1, "take": 1, "cancel": 2}

func (q *queue) Version() int     { return 2 }
func (q *queue) UseVersion(v int) { q.version = v }

func (q *queue) VersionOf(command []byte) (version int, known bool) {
	op, _, _ := strings.Cut(string(command), " ")
	version, known = versions[op]
	return version, known
}

func (q *queue) Apply(_ uint64, command []byte) (result []byte) {
	// JSON would change invalid UTF-8, so a snapshot could not preserve such a name.
	op, name, _ := strings.Cut(strings.ToValidUTF8(string(command), "?"), " ")
	switch i := slices.Index(q.Jobs, name); {
	case op == "put":
		q.Jobs = append(q.Jobs, name)
	case op == "take" && len(q.Jobs) > 0:
		result, q.Jobs = []byte(q.Jobs[0]), q.Jobs[1:]
	case op == "cancel" && q.version >= 2 && i >= 0:
		q.Jobs = slices.Delete(q.Jobs, i, i+1)
		q.Canceled++
	}
	return result
}

// stored returns the value that a snapshot holds. Version 1 stored only the list of jobs.
func (q *queue) stored() any {
	if q.version < 2 {
		return &q.Jobs
	}
	return q
}

func (q *queue) Snapshot() io.WriterTo {
	b, _ := json.Marshal(q.stored()) // it cannot fail for these types
	return bytes.NewReader(b)
}

func (q *queue) Restore(r io.Reader) error {
	*q = queue{version: q.version}
	return json.NewDecoder(r).Decode(q.stored())
}

// The queue keeps its old snapshot format until the first command of version 2.
func ExampleVersionedMachine() {
	dir, err := os.MkdirTemp("", "queue")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	q := new(queue)
	group, err := rsm.Open(rsm.Config{Dir: dir}, q)
	if err != nil {
		log.Fatal(err)
	}
	defer group.Close()

	ctx := context.Background()
	for _, command := range []string{"put resize", "cancel resize"} {
		if _, err := group.Do(ctx, []byte(command)); err != nil {
			log.Fatal(err)
		}
		err := group.Read(ctx, func() {
			b, _ := json.Marshal(q.stored())
			fmt.Printf("version %d: %s\n", q.version, b)
		})
		if err != nil {
			log.Fatal(err)
		}
	}
	// Output:
	// version 1: ["resize"]
	// version 2: {"Jobs":[],"Canceled":1}
}
