// Boltkv replicates a bbolt database with package rsm. ../README.md shows how to run it.
package main

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.etcd.io/bbolt"

	"github.com/synodlab/synod/native/rsm"
)

// boltMachine is an rsm.DiskMachine and an rsm.VersionedMachine. A command is "METHOD /KEY DATA".
type boltMachine struct {
	supportedVersion int
	db               *bbolt.DB
	batchBucket      *bbolt.Bucket // belongs to the open transaction, which the next Commit ends
	batchErr         error         // a local failure in this batch
}

func (m *boltMachine) open(path string) (err error) {
	// Growing the memory map would make Commit wait for a snapshot, so start with a large one.
	if m.db, err = bbolt.Open(path, 0o600, &bbolt.Options{InitialMmapSize: 64 << 30}); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(path)) // bbolt does not make the file's name durable
	return cmp.Or(err, dir.Sync(), dir.Close(), m.beginBatch())
}

func (m *boltMachine) beginBatch() error {
	tx, err := m.db.Begin(true)
	if err == nil {
		m.batchBucket, err = tx.CreateBucketIfNotExists([]byte("kv"))
	}
	return err
}

func (m *boltMachine) get(key string) []byte { return bytes.Clone(m.batchBucket.Get([]byte(key))) }

func (m *boltMachine) Apply(_ uint64, command []byte) []byte {
	method, rest, _ := bytes.Cut(command, []byte(" "))
	key, data, _ := bytes.Cut(rest, []byte(" "))
	switch value := slices.Concat(m.batchBucket.Get(key), data); {
	case string(method) == "DELETE":
		m.batchErr = cmp.Or(m.batchErr, m.batchBucket.Delete(key))
	case len(key) > bbolt.MaxKeySize || len(value) > 1<<20:
		return []byte("too large\n") // a bad command must not stop the nodes
	default:
		m.batchErr = cmp.Or(m.batchErr, m.batchBucket.Put(key, value))
	}
	return []byte("ok\n")
}

func (m *boltMachine) Commit(bookmark []byte) error {
	if err := cmp.Or(m.batchErr, m.batchBucket.Put([]byte("bookmark"), bookmark)); err != nil {
		return err
	}
	return cmp.Or(m.batchBucket.Tx().Commit(), m.beginBatch())
}

// Sync has nothing to flush, because bbolt syncs each commit.
func (m *boltMachine) Sync() ([]byte, error) { return m.get("bookmark"), nil }

func (m *boltMachine) Version() int   { return m.supportedVersion }
func (m *boltMachine) UseVersion(int) {} // version 2 only adds a command

func (m *boltMachine) VersionOf(command []byte) (int, bool) {
	method, _, _ := bytes.Cut(command, []byte(" /"))
	version, known := map[string]int{"POST": 1, "DELETE": 2}[string(method)]
	return version, known && version <= m.supportedVersion
}

// A snapshotTx is a read transaction. The node always calls its WriteTo once, which ends it.
type snapshotTx struct{ *bbolt.Tx }

func (t snapshotTx) WriteTo(w io.Writer) (int64, error) {
	n, err := t.Tx.WriteTo(w)
	return n, cmp.Or(err, t.Rollback())
}

func (m *boltMachine) Snapshot() io.WriterTo {
	if tx, err := m.db.Begin(false); err == nil {
		return snapshotTx{tx}
	}
	return nil // the snapshot fails
}

func (m *boltMachine) Restore(r io.Reader) error {
	path := m.db.Path()
	f, err := os.Create(path + ".new")
	if err == nil {
		_, err = io.Copy(f, r)
	}
	err = cmp.Or(err, f.Sync(), f.Close(), m.batchBucket.Tx().Rollback(), m.db.Close())
	if err != nil {
		return err
	}
	return cmp.Or(os.Rename(f.Name(), path), m.open(path))
}

func main() {
	s := new(boltMachine)
	config := rsm.Config{Peers: map[int]string{}, Logger: slog.Default()}
	flag.IntVar(&config.Node, "node", 1, "number of this node, starting at 1")
	flag.StringVar(&config.Dir, "dir", "data", "data directory; the database is `DIR`.db")
	flag.IntVar(&s.supportedVersion, "version", 2,
		"set this to 1 to act like a release without DELETE")
	peers := flag.String("peers", "127.0.0.1:7001", "comma-separated addresses of nodes 1, 2, ...")
	address := flag.String("http", "127.0.0.1:8001", "address on which to serve clients")
	flag.Parse()
	for i, peer := range strings.Split(*peers, ",") {
		config.Peers[i+1] = peer
	}

	if err := s.open(config.Dir + ".db"); err != nil {
		log.Fatal(err)
	}
	group, err := rsm.Open(config, s)
	if err != nil {
		log.Fatal(err)
	}

	http.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		key := r.URL.EscapedPath()
		data, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<20))
		if r.Method == http.MethodGet {
			err = group.Read(r.Context(), func() { data = s.get(key) })
		} else if err == nil {
			data, err = group.Do(r.Context(), fmt.Appendf(nil, "%s %s %s", r.Method, key, data))
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_, _ = w.Write(data) // the client may have gone
	})
	go func() { log.Fatal(http.ListenAndServe(*address, nil)) }()
	<-group.Done()
	log.Fatal(group.Close())
}
