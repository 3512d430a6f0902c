package witness

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"

	"go.etcd.io/bbolt"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/witness"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/wire"
)

// These limits are the same as in the Cloudflare Worker that hosts a witness.
const maxRequestBytes = 4 << 20

var witnessNamePattern = regexp.MustCompile(`^[\w.-]{1,64}$`)

// server serves all witnesses in one database. Each witness has its own bucket.
type server struct {
	db         *bbolt.DB
	dirLock    io.Closer
	secretFile string
	log        *slog.Logger

	mu               sync.Mutex // held for a whole request; the database serializes writes anyway
	witnessesByName  map[string]*witness.Object
	storage          boltStorage
	pendingResponses [][]byte
}

func openServer(dir, secretFile string, log *slog.Logger) (*server, error) {
	files, err := disk.ReadWrite(dir)
	if err != nil {
		return nil, err
	}

	isLock := func(name string) bool { return name == datafile.Lock }
	if err := datafile.ClaimNames(files, dir, isLock, log); err != nil {
		return nil, err
	}

	// The database locks only its own file, which would admit a second process once it is deleted.
	lock, err := files.Lock()
	if err != nil {
		return nil, err
	}

	file := filepath.Join(dir, "witness.db")
	db, err := bbolt.Open(file, 0o600, &bbolt.Options{Timeout: time.Second})
	if err != nil {
		lock.Close()
		return nil, fmt.Errorf("%s is damaged, or in use by another process: %w", file, err)
	}

	h := &server{
		db:              db,
		dirLock:         lock,
		secretFile:      secretFile,
		log:             log,
		witnessesByName: map[string]*witness.Object{},
	}

	// The database does not make the name of a new file durable.
	if err := files.SyncDir(); err != nil {
		return nil, errors.Join(err, h.close())
	}
	return h, nil
}

func (s *server) close() error { return errors.Join(s.db.Close(), s.dirLock.Close()) }

// ServeHTTP serves the requests of one connection. It rereads the secret for each connection, so
// that the secret can be changed without a restart.
func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	secret, err := base.ReadWitnessSecret(s.secretFile)
	given := sha256.Sum256([]byte(r.Header.Get("Authorization")))
	want := sha256.Sum256([]byte("Bearer " + secret))
	name := strings.TrimPrefix(r.URL.Path, "/")
	switch {
	case err != nil:
		s.log.Error("cannot read the secret", "err", err)
		http.Error(w, "the witness cannot read its secret", http.StatusServiceUnavailable)
	case subtle.ConstantTimeCompare(given[:], want[:]) == 0:
		http.Error(w, "the secret is missing or wrong", http.StatusUnauthorized)
	case !witnessNamePattern.MatchString(name):
		http.Error(w, "the path must be a name of 1 to 64 letters, digits, . _ or -",
			http.StatusNotFound)
	default:
		if c, err := wire.Accept(w, r, wire.AcceptOptions{ReadLimit: maxRequestBytes}); err == nil {
			s.serveConn(c, name)
		}
	}
}

func (s *server) serveConn(c *wire.Conn, name string) {
	defer c.Cut()
	for request, _, err := c.Read(nil); err == nil; request, _, err = c.Read(request) {
		answers, err := s.handleRequest(name, request)
		if err != nil {
			s.log.Error("a request was refused", "witness", name, "err", err)
			c.Close(wire.CodeRefused, err.Error())
			return
		}
		for _, answer := range answers {
			if c.Write(answer, false) != nil {
				return
			}
		}
	}
}

// handleRequest processes a request, and returns its responses once all its writes are durable.
func (s *server) handleRequest(name string, request []byte) ([][]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	object := s.witnessesByName[name]
	if object == nil {
		object = witness.New(&s.storage, rand.Uint64, func(answer []byte) {
			s.pendingResponses = append(s.pendingResponses, bytes.Clone(answer))
		})
	}

	// Remove the witness from the cache until the transaction commits. After a rollback, its state
	// in memory would be ahead of the storage.
	delete(s.witnessesByName, name)

	s.pendingResponses = nil
	err := s.db.Update(func(tx *bbolt.Tx) error {
		bucket, err := tx.CreateBucketIfNotExists([]byte(name))
		if err != nil {
			return err
		}
		s.storage = boltStorage{bucket: bucket}
		err = object.Step(paxos.Time(time.Now().UnixNano()), request)
		return cmp.Or(err, s.storage.err)
	})
	if err != nil {
		return nil, err
	}

	s.witnessesByName[name] = object
	return s.pendingResponses, nil
}

// boltStorage adapts a bbolt bucket to paxos.WitnessStorage. Its keys are big-endian slot numbers.
type boltStorage struct {
	bucket *bbolt.Bucket
	err    error // the first write error
}

func slotKey(s paxos.Slot) []byte { return binary.BigEndian.AppendUint64(nil, uint64(s)) }

// Next implements paxos.WitnessStorage.
func (b *boltStorage) Next(s paxos.Slot) (paxos.Slot, []byte) {
	key, row := b.bucket.Cursor().Seek(slotKey(s))
	if len(key) != 8 {
		return 0, nil
	}
	return paxos.Slot(binary.BigEndian.Uint64(key)), row
}

// Put implements paxos.WitnessStorage.
func (b *boltStorage) Put(s paxos.Slot, row []byte) {
	if row == nil {
		b.err = cmp.Or(b.err, b.bucket.Delete(slotKey(s)))
	} else {
		b.err = cmp.Or(b.err, b.bucket.Put(slotKey(s), bytes.Clone(row)))
	}
}
