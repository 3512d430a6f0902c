package kv

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

var ann, trustedCaller = Caller{User: "ann"}, Caller{Trusted: true}

func asCaller(c Caller, r Request) Request { return with(r, func(r *Request) { r.Caller = c }) }

func changeAuth(t require.TestingT, s *Store, changes ...AuthChange) {
	for _, c := range changes {
		require.Equal(t, OK, do(t, s, Request{Op: OpAuth, Auth: &c, Caller: trustedCaller}).Code, c)
	}
}

func grantAccess(role string, access Access, key, end string) AuthChange {
	return AuthChange{Action: GrantPermission, Role: role,
		Permission: Permission{access, toBytes(key), toBytes(end)}}
}

// storeWithAuth returns a store with authentication enabled and a user ann with the roles x and y.
func storeWithAuth(t require.TestingT, more ...AuthChange) *Store {
	s := New(Limits{})
	do(t, s, setLevel(authFeatureLevel))
	changeAuth(t, s, []AuthChange{
		{Action: AddUser, User: Root}, {Action: GrantRole, User: Root, Role: Root},
		{Action: AddUser, User: "ann", Password: toBytes("hash")}, {Action: EnableAuth},
		{Action: AddRole, Role: "x"}, {Action: GrantRole, User: "ann", Role: "x"},
		{Action: AddRole, Role: "y"}, {Action: GrantRole, User: "ann", Role: "y"},
	}...)
	changeAuth(t, s, more...)
	return s
}

func login(s *Store, id string, now, expires int64) AuthChange {
	return AuthChange{Action: AddToken, Now: now,
		Token: Token{ID: id, User: "ann", Epoch: s.Auth().User("ann").Epoch, Expires: expires}}
}

func TestAuthCommandsRequireTheirFeatureLevel(t *testing.T) {
	s := New(Limits{})
	do(t, s, setLevel(1))
	add := Request{Op: OpAuth, Auth: &AuthChange{Action: AddRole, Role: "x"}}
	for _, r := range []Request{add, asCaller(ann, put("k", "v")),
		txn(Txn{Success: []Request{add}})} {
		require.Equal(t, Malformed, do(t, s, r).Code)
	}
	require.Equal(t, Malformed, do(t, storeWithAuth(t), asCaller(trustedCaller, setLevel(9))).Code)
}

func TestCommandNeedsPermissionForEveryPossibleEffect(t *testing.T) {
	s := storeWithAuth(t, grantAccess("x", MayRead, "r", ""), grantAccess("y", MayWrite, "w", ""))
	for _, r := range []Request{grant(1, 9), withLease(1, put("r", "v")), grant(2, 9),
		withLease(2, put("w", "v"))} {
		require.Equal(t, OK, do(t, s, asCaller(Caller{User: Root}, r)).Code)
	}
	nested := func(r Request) Request {
		return txn(Txn{Failure: []Request{txn(Txn{Success: []Request{r}})}})
	}
	blind := func(end string) Request {
		return Request{Op: OpDelete, Delete: Delete{Key: toBytes("w"), End: toBytes(end)}}
	}
	prev := func(r *Request) { r.Put.PrevKV, r.Delete.PrevKV = true, true }
	for want, all := range map[Code][]Request{
		OK: {get("r", ""), put("w", "v"), blind(""), withLease(2, put("w", "v")), grant(3, 9),
			revoke(2), keepAlive(2), timeToLive(1), nested(put("w", "v")), {Op: OpAlarm}},
		PermissionDenied: {get("w", ""), get("r", "s"), put("r", "v"), blind("\x00"),
			with(put("w", "v"), prev), with(blind(""), prev), nested(put("r", "v")),
			nested(withLease(1, put("w", "v"))), txn(Txn{Compare: []Compare{{Key: toBytes("w")}}}),
			revoke(1), keepAlive(2, 1), timeToLive(2), {Op: OpLeases}, {Op: OpCompact},
			alarm(Alarms{NoSpace: 2}, Alarms{}), {Op: OpAuth, Auth: &AuthChange{}}},
	} {
		for i, r := range all {
			require.Equal(t, want, do(t, s.Clone(), asCaller(ann, r)).Code, i)
		}
	}
	require.Equal(t, UserEmpty, do(t, s, put("w", "v")).Code)
	require.Equal(t, UserEmpty, s.Query(new(get("r", ""))).Code)
	require.Equal(t, PermissionDenied, do(t, s, asCaller(Caller{User: "bob"}, get("r", ""))).Code)
	require.Equal(t, OK, do(t, s, expire(Lease{ID: 1, Renewal: 1})).Code, "the node's own")
	r := asCaller(ann, put("w", "v"))
	require.Zero(t, testing.AllocsPerRun(10, func() { s.Permits(&r) }))
}

func TestRangeIsPermittedIfEachOfItsKeysIs(t *testing.T) {
	// Ranges start and end at these bounds. The test also checks a key in each gap between two
	// bounds, and a key after the last bound.
	bounds := []string{"a", "a\x00", "b", "c", "c\x00", "d"}
	draw := rapid.Custom(func(t *rapid.T) [2]string {
		i := rapid.IntRange(0, len(bounds)-1).Draw(t, "key")
		ends := append([]string{"", "\x00"}, bounds[i+1:]...)
		return [2]string{bounds[i], rapid.SampledFrom(ends).Draw(t, "end")}
	})
	rapid.Check(t, func(t *rapid.T) {
		s, granted := storeWithAuth(t), rapid.SliceOfN(draw, 0, 6).Draw(t, "granted")
		for i, g := range granted {
			changeAuth(t, s, grantAccess([]string{"x", "y"}[i%2], MayRead, g[0], g[1]))
		}
		asked, want := draw.Draw(t, "asked"), OK
		for i := range 2 * len(bounds) {
			key := toBytes(bounds[i/2] + "z"[:i%2])
			ok := !keyInRange(key, toBytes(asked[0]), toBytes(asked[1]))
			for _, g := range granted {
				ok = ok || keyInRange(key, toBytes(g[0]), toBytes(g[1]))
			}
			if !ok {
				want = PermissionDenied
			}
		}
		require.Equal(t, want, do(t, s, asCaller(ann, get(asked[0], asked[1]))).Code)
	})
}

func TestOldPasswordNoLongerAuthenticates(t *testing.T) {
	for _, changes := range [][]AuthChange{
		{{Action: ChangePassword, User: "ann"}},
		{{Action: DeleteUser, User: "ann"},
			{Action: AddUser, User: "ann", Password: toBytes("hash")}},
	} {
		s := storeWithAuth(t)
		late, before := login(s, "t", 0, 9), s.Clone()
		r := asCaller(Caller{User: "ann", Epoch: late.Token.Epoch}, grant(1, 9))
		changeAuth(t, s, changes...)
		require.Equal(t, InvalidToken, do(t, s, r).Code)
		require.Equal(t, InvalidToken,
			do(t, s, asCaller(trustedCaller, Request{Op: OpAuth, Auth: &late})).Code)
		require.Equal(t, OK, do(t, before, r).Code)
	}
}

func TestAuthTokenIsInvalidatedByExpiryEvictionOrDisablingAuth(t *testing.T) {
	s := storeWithAuth(t)
	changeAuth(t, s, login(s, "a", 0, 5), login(s, "b", 0, 7), login(s, "c", 6, 9))
	require.Nil(t, s.Auth().Token("a"))
	require.NotNil(t, s.Auth().Token("b"))
	for i := range MaxTokens - 2 {
		s.auth.tokens = append(s.auth.tokens, &Token{ID: fmt.Sprintf("d%05d", i), Expires: 8})
	}
	changeAuth(t, s, login(s, "e", 6, 9))
	require.Nil(t, s.Auth().Token("b"))
	require.Len(t, s.auth.tokens, MaxTokens)
	changeAuth(t, s, AuthChange{Action: DisableAuth}, AuthChange{Action: EnableAuth})
	require.Nil(t, s.Auth().Token("e"))
}

func TestSnapshotAndStateHashIncludeUsers(t *testing.T) {
	s := storeWithAuth(t, grantAccess("x", MayWrite, "a", "b"))
	for _, c := range []AuthChange{login(s, "a", 0, 5), login(s, "b", 6, 8), login(s, "b", 7, 9),
		{Action: DeleteRole, Role: "y"},
		{Action: AddUser, User: "large", Password: make([]byte, 2*snapshotChunkBytes)}} {
		hash := s.Hash()
		changeAuth(t, s, c)
		require.NotEqual(t, hash, s.Hash())
		state := s.AppendState(nil)
		again, err := restoreStore(state)
		require.NoError(t, err)
		require.Equal(t, state, again.AppendState(nil))
		require.Equal(t, OK, do(t, again, asCaller(ann, put("a", "v"))).Code)
		for i := range min(len(state), 200) {
			damaged := bytes.Clone(state)
			damaged[i] ^= 1
			_, err := restoreStore(damaged)
			require.Error(t, err, i)
		}
	}
	b := NewBuilder(Limits{})
	require.Equal(t, OK, b.Add(s))
	built, _ := b.Store(0)
	require.Equal(t, OK, do(t, built, asCaller(ann, put("a", "v"))).Code)
	require.Equal(t, UserEmpty, do(t, built, put("a", "v")).Code)
	require.Nil(t, built.Auth().Token("b"))
}
