package etcd

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/synodlab/synod/core/kv"
)

func TestWatchProgressNeverOvertakesEvents(t *testing.T) {
	t.Parallel()
	store := kv.New(kv.Limits{})
	const writes = 10_000 // enough that reading the history takes a while
	for i := range writes {
		store.Apply(kv.AppendRequest(nil, &kv.Request{Op: kv.OpPut, Put: kv.Put{
			Key: fmt.Append(nil, i)}}), nil)
	}
	h := newWatchHub(memoryNodeWith(store), func() {})
	h.dispatchFromStore(store)
	last := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: fmt.Append(nil, writes-1), RangeEnd: []byte{0},
			StartRevision: 1}}}
	for range 20 {
		checkProgressDuringRead(t, h.openStream(), last, store.Stats())
	}
}

// checkProgressDuringRead makes a stream read the history for a watch with one event, while
// continually requesting its progress.
func checkProgressDuringRead(t *testing.T, s *watchStream, watch *pb.WatchRequest, now kv.Stats) {
	s.handleRequest(watch, now)
	s.takeQueued()
	caughtUp := make(chan struct{})
	go func() {
		defer close(caughtUp)
		assert.NoError(t, s.catchUpWatchers())
	}()
	ask := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{
		ProgressRequest: &pb.WatchProgressRequest{}}}
	for asking := true; asking; {
		select {
		case <-caughtUp:
			asking = false
		default:
		}
		s.handleRequest(ask, now)
	}
	messages, _ := s.takeQueued()
	require.Greater(t, len(messages), 1)
	require.Len(t, messages[0].Events, 1, "it comes before any notice of progress")
}

func TestWatchProgressDoesNotGoBackOnALaggingNode(t *testing.T) {
	t.Parallel()
	store := kv.New(kv.Limits{})
	h := newWatchHub(memoryNodeWith(store), func() {})
	h.dispatchFromStore(store.Clone())
	s := h.openStream()
	const heard = 4
	s.handleRequest(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte("a"), StartRevision: heard + 1,
			ProgressNotify: true}}}, store.Stats())
	s.takeQueued()
	for store.Stats().Revision < heard {
		s.handleRequest(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{
			ProgressRequest: &pb.WatchProgressRequest{}}}, store.Stats())
		s.notifyProgress()
		messages, _ := s.takeQueued()
		require.Empty(t, messages, "at revision %d", store.Stats().Revision)
		store.Apply(kv.AppendRequest(nil, &kv.Request{Op: kv.OpPut,
			Put: kv.Put{Key: []byte("b")}}), nil)
		h.dispatchFromStore(store.Clone())
	}
	s.notifyProgress()
	messages, _ := s.takeQueued()
	require.Len(t, messages, 2, "an answer and a notice")
	for _, m := range messages {
		require.EqualValues(t, heard, m.Header.Revision)
	}
}

func TestLaggingWatchIsCanceledIfItsPermissionWasJustRevoked(t *testing.T) {
	t.Parallel()
	u := newAuthFixture(t)
	root := u.loginAs("root")
	store, _, err := u.node.State()
	require.NoError(t, err)
	h := newWatchHub(u.node, func() {})
	h.dispatchFromStore(store)
	s := h.openStream()
	s.caller, s.storeStatsAtCreate = kv.Caller{User: "bob"}, store.Stats()
	s.createWatch(&pb.WatchCreateRequest{Key: []byte("bob"), StartRevision: 1}, h.dispatchedRev)
	s.takeQueued()
	u.ok(u.RoleRevokePermission(root, "bob", "bob", "c"))
	u.ok(u.Put(root, "bob", "secret"))
	require.NoError(t, s.catchUpWatchers())
	messages, _ := s.takeQueued()
	require.Len(t, messages, 1)
	require.True(t, messages[0].Canceled)
}
