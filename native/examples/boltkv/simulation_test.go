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

// simulated is a store that can be closed. It skips fsync, which the simulator cannot see.
type simulated struct{ boltMachine }

func openSimulated(dir string) (*simulated, error) {
	s := &simulated{boltMachine{supportedVersion: 2}}
	return s, s.tuneAfter(s.open(filepath.Join(dir, "db")))
}

func (s *simulated) Restore(r io.Reader) error { return s.tuneAfter(s.boltMachine.Restore(r)) }

func (s *simulated) tuneAfter(err error) error {
	if err == nil {
		s.db.NoSync, s.db.NoGrowSync = true, true
	}
	return err
}

func (s *simulated) Close() error {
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
	}, func(s *simulated) any { return [][]byte{s.get("/0"), s.get("/1"), s.get("/2")} })
}
