package main

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/rsm/rsmtest"
)

func TestLockTableReplicasStayIdentical(t *testing.T) {
	rsmtest.Run(t, newLockTable, func(r *rand.Rand) []byte {
		verb := []string{"lock", "unlock"}[r.IntN(2)]
		return fmt.Appendf(nil, `%s "door %d" "client %d"`, verb, r.IntN(5), r.IntN(3))
	})
}

func TestOnlyTheHolderCanUnlock(t *testing.T) {
	l := newLockTable()
	for slot, step := range [][2]string{
		{`unlock "a" "bob"`, "free"},
		{`lock "a" "alice"`, "held by alice with token 1"},
		{`lock "a" "bob"`, "held by alice with token 1"},
		{`unlock "a" "bob"`, "held by alice with token 1"},
		{`unlock "a" "alice"`, "free"},
		{`lock "a" "bob"`, "held by bob with token 5"},
		{`lock`, "malformed command"},
	} {
		require.Equal(t, step[1], string(l.Apply(uint64(slot), []byte(step[0]))), step[0])
	}
}
