package kv

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func setLevel(n uint16) Request { return Request{Op: OpLevel, Level: n} }

// This test must not run in parallel with others, because it modifies featureLevelByOp.
func TestOperationRequiresItsFeatureLevel(t *testing.T) {
	featureLevelByOp[OpAlarm] = 2
	defer func() { featureLevelByOp[OpAlarm] = 1 }()
	s := New(Limits{})
	list := Request{Op: OpAlarm}
	require.Equal(t, Malformed, do(t, s, list).Code, "what a program says that does not know it")
	require.Equal(t, OK, do(t, s, setLevel(1)).Code)
	require.Equal(t, Malformed, do(t, s, list).Code)
	require.Equal(t, OK, do(t, s, setLevel(2)).Code)
	require.Equal(t, OK, do(t, s, list).Code)
	do(t, s, setLevel(1))
	require.Equal(t, uint16(2), s.Level(), "a level is never lowered")
}

func TestSnapshotStoresTheFeatureLevelOnlyIfRaised(t *testing.T) {
	s := New(Limits{})
	do(t, s, put("k", "v"))
	plain, hash := s.AppendState(nil), s.Hash()
	require.Equal(t, byte(2), plain[0], "which nodes without levels read")
	do(t, s, setLevel(700))
	require.NotEqual(t, hash, s.Hash())
	state := s.AppendState(nil)
	require.Equal(t, byte(3), state[0])
	again, err := restoreStore(state)
	require.NoError(t, err)
	require.Equal(t, uint16(700), again.Level())
	require.Equal(t, s.Hash(), again.Hash())
	for _, first := range []byte{0, 1, 2, 4} {
		state[0] = first
		_, err := restoreStore(state)
		require.Error(t, err)
	}
	plain[0] = 3
	_, err = restoreStore(plain)
	require.Error(t, err)
}

// This test simulates a snapshot of a later release, with unknown data after the header.
func TestLoaderReportsTheFeatureLevelOfANewerSnapshot(t *testing.T) {
	s := New(Limits{})
	do(t, s, setLevel(9))
	p := s.Snapshot()
	head, _ := p.Append(nil)
	l := NewLoader()
	_, err := l.Write(append(head, 99, 1, 0))
	require.Error(t, err)
	require.Equal(t, uint16(9), l.Level())
}

func TestFeatureLevelIsRaisedOnlyByItsDedicatedCommand(t *testing.T) {
	r := setLevel(0x1234)
	b := AppendRequest(nil, &r)
	require.True(t, RaisesLevel(b))
	var got Request
	require.NoError(t, DecodeRequest(b, &got))
	require.Equal(t, r, got)
	require.False(t, r.ReadOnly())
	p := put("k", "v")
	require.False(t, RaisesLevel(AppendRequest(nil, &p)))
	require.False(t, RaisesLevel(nil))
	require.Zero(t, LevelNeeded(AppendRequest(nil, &p)))
	p = Request{Op: OpAlarm}
	require.EqualValues(t, 1, LevelNeeded(AppendRequest(nil, &p)))
	require.Zero(t, LevelNeeded([]byte{formatVersion, byte(numOpKinds)}))
	require.Equal(t, Malformed, do(t, New(Limits{}), txn(Txn{Success: []Request{r}})).Code)
}
