package kv

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func alarm(raise, clear Alarms) Request { return Request{Op: OpAlarm, Raise: raise, Clear: clear} }

// alarmedStore returns a store with one key, one lease and the given alarms.
func alarmedStore(t *testing.T, on Alarms) *Store {
	s := New(Limits{Bytes: 10})
	do(t, s, put("k", "v"))
	do(t, s, grant(7, 60))
	require.Equal(t, Malformed, do(t, s, alarm(on, Alarms{})).Code, "older programs do not know it")
	require.Equal(t, Alarms{}, s.Stats().Alarms)
	do(t, s, setLevel(1))
	require.Equal(t, OK, do(t, s, alarm(on, Alarms{})).Code)
	require.Equal(t, on, s.Stats().Alarms)
	return s
}

func TestActiveAlarmsRefuseRequestsAsEtcdDoes(t *testing.T) {
	mayPut := txn(Txn{
		Compare: []Compare{{Key: toBytes("k"), Target: CompareMod}},
		Success: []Request{txn(Txn{Success: []Request{put("a", "1")}})},
		Failure: []Request{del("k", "")},
	})
	for _, c := range []struct {
		r                Request
		noSpace, corrupt Code
	}{
		{get("k", ""), OK, OK}, {txn(Txn{Success: []Request{get("k", "")}}), OK, OK},
		{put("", ""), EmptyKey, EmptyKey}, {put("k", "w"), NoSpace, Corrupt},
		{mayPut, NoSpace, Corrupt}, {txn(Txn{Success: []Request{del("x", "")}}), OK, Corrupt},
		{grant(8, 60), NoSpace, Corrupt}, {keepAlive(7), OK, OK}, {revoke(7), OK, Corrupt},
		{expire(Lease{ID: 7}), OK, Corrupt}, {del("k", ""), OK, Corrupt},
		{Request{Op: OpCompact, Revision: 2}, OK, Corrupt}, {Request{Op: OpHash}, OK, OK},
		{setLevel(1), OK, OK},
	} {
		s := alarmedStore(t, Alarms{NoSpace: 1 << 3})
		require.Equal(t, c.noSpace, do(t, s, c.r).Code, "%+v", c.r)
		s = alarmedStore(t, Alarms{NoSpace: 1 << 3, Corrupt: 1})
		require.Equal(t, c.corrupt, do(t, s, c.r).Code, "%+v", c.r)
	}
}

func TestAlarmIsOnUntilItIsCleared(t *testing.T) {
	s := alarmedStore(t, Alarms{NoSpace: 0b1010, Corrupt: 1})
	hash := s.Hash()
	do(t, s, alarm(Alarms{}, Alarms{NoSpace: 0b0110, Corrupt: 1}))
	require.NotEqual(t, hash, s.Hash())
	list := Request{Op: OpAlarm}
	require.True(t, list.ReadOnly())
	require.Equal(t, Alarms{NoSpace: 0b1000}, do(t, s, list).Alarms)
	require.Equal(t, NoSpace, do(t, s, put("k", "w")).Code)
	do(t, s, alarm(Alarms{}, Alarms{NoSpace: 0b1000}))
	large := put("k", "more than Limits.Bytes, since nodes judge by quotas of their own now")
	require.Equal(t, OK, do(t, s, large).Code)
}

func TestAlarmsCanBeListedAtAnyFeatureLevel(t *testing.T) {
	list := Request{Op: OpAlarm}
	for _, s := range []*Store{New(Limits{}), alarmedStore(t, Alarms{Corrupt: 8})} {
		var out Response
		require.NoError(t, DecodeResponse(s.Read(AppendRequest(nil, &list), nil), &out))
		require.Equal(t, Response{Op: OpAlarm, Revision: out.Revision, Alarms: s.alarms}, out)
	}
}

// A transaction that contains an OpAlarm must be refused as Malformed, even if it also has another
// error. Releases that do not know OpAlarm respond that way, and all replicas must agree.
func TestAlarmInsideATransactionIsMalformed(t *testing.T) {
	r := txn(Txn{Success: []Request{put("", ""), {Op: OpAlarm}}})
	require.Equal(t, Malformed, do(t, New(Limits{}), r).Code)
}

func TestTransactionWriteSizeIsThatOfItsLargerBranch(t *testing.T) {
	r := txn(Txn{
		Success: []Request{
			put("ab", "c"), get("x", "y"), txn(Txn{Failure: []Request{put("a", "b")}}),
		},
		Failure: []Request{put("abc", "d"), del("x", "y")},
	})
	require.EqualValues(t, 5, r.PutBytes())
	for _, none := range []Request{{Op: OpTxn}, get("a", ""), del("a", ""), grant(1, 60)} {
		require.Zero(t, none.PutBytes())
	}
}
