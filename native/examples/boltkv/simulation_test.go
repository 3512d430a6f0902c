package main

import (
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/synodlab/synod/native/rsm/rsmtest"
)

// simulatedStore is a store that can be closed. It skips fsync, which the simulator cannot see.
type simulatedStore struct{ boltMachine }

func openSimulated(dir string) (*simulatedStore, error) {
	s := &simulatedStore{boltMachine{supportedVersion: 2}}
	return s, s.disableSyncIfOK(s.open(filepath.Join(dir, "db")))
}

func (s *simulatedStore) Restore(r io.Reader) error {
	return s.disableSyncIfOK(s.boltMachine.Restore(r))
}

func (s *simulatedStore) disableSyncIfOK(err error) error {
	if err == nil {
		s.db.NoSync, s.db.NoGrowSync = true, true
	}
	return err
}

func (s *simulatedStore) Close() error {
	_ = s.batchBucket.Tx().Rollback() // a failed Restore has ended it already
	return s.db.Close()
}

func TestReplicasStayIdenticalUnderSimulatedFaults(t *testing.T) {
	if os.Getenv("SYNOD_SOAK")+os.Getenv("RSMTEST_SEEDS") == "" {
		t.Setenv("RSMTEST_SEEDS", "3")
	}
	rsmtest.RunOnDisk(t, openSimulated, func(r *rand.Rand) []byte {
		method := []string{"POST", "POST", "DELETE"}[r.IntN(3)]
		return fmt.Appendf(nil, "%s /%d %d", method, r.IntN(3), r.IntN(100))
	}, func(s *simulatedStore) any { return [][]byte{s.get("/0"), s.get("/1"), s.get("/2")} })
}
