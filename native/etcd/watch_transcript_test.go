package etcd

import (
	"flag"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

var realEtcdAddress = flag.String("etcd", "",
	"HOST:PORT of a fresh etcd whose answers to the test that runs are written to testdata")

// watchTranscript writes and watches, and returns every response that came.
func watchTranscript(t *testing.T, client *clientv3.Client) string {
	var all strings.Builder
	w := openWatch(t, client)
	step := func(what string, responses int, do func()) {
		do()
		all.WriteString(what + "\n" + w.next(responses))
	}
	write := func(ops ...clientv3.Op) func() {
		return func() {
			_, err := client.Txn(t.Context()).Then(ops...).Commit()
			require.NoError(t, err)
		}
	}
	create := func(r *pb.WatchCreateRequest) func() { return func() { w.create(r) } }
	put, del := clientv3.OpPut, clientv3.OpDelete
	a, b, c, everything := []byte("a"), []byte("b"), []byte("c"), []byte{0}

	step("watch a", 1, create(&pb.WatchCreateRequest{Key: a}))
	step("put a", 1, write(put("a", "1")))
	step("watch a as 7, with what was before", 1,
		create(&pb.WatchCreateRequest{Key: a, WatchId: 7, PrevKv: true}))
	step("put a", 2, write(put("a", "2")))
	step("watch b as 7", 1, create(&pb.WatchCreateRequest{Key: b, WatchId: 7}))
	step("watch b to a", 1, create(&pb.WatchCreateRequest{Key: b, RangeEnd: a}))
	step("watch b to b", 1, create(&pb.WatchCreateRequest{Key: b, RangeEnd: b}))
	step("watch a from revision -5 on", 1,
		create(&pb.WatchCreateRequest{Key: a, StartRevision: -5}))
	step("watch everything from the start", 2, create(&pb.WatchCreateRequest{
		RangeEnd: everything, StartRevision: 1, PrevKv: true}))
	step("watch deletions of a to c", 1, create(&pb.WatchCreateRequest{Key: a, RangeEnd: c,
		Filters: []pb.WatchCreateRequest_FilterType{pb.WatchCreateRequest_NOPUT}}))
	step("watch puts from b on", 1, create(&pb.WatchCreateRequest{Key: b, RangeEnd: everything,
		Filters: []pb.WatchCreateRequest_FilterType{pb.WatchCreateRequest_NODELETE}}))
	step("delete a, put b and c", 5, write(del("a"), put("c", "1"), put("b", "1")))
	step("watch c from revision 6 on", 1, create(&pb.WatchCreateRequest{Key: c, StartRevision: 6}))
	step("put c", 2, write(put("c", "2")))
	step("put c", 3, write(put("c", "3")))
	step("ask for progress", 1, w.requestProgress)
	step("cancel 7, and a watch that does not exist", 1, func() { w.cancel(7); w.cancel(99) })
	step("delete all but a", 3, write(del("b", clientv3.WithFromKey())))
	step("watch everything but puts from revision 4 on", 2, create(&pb.WatchCreateRequest{
		RangeEnd: everything, StartRevision: 4, PrevKv: true,
		Filters: []pb.WatchCreateRequest_FilterType{pb.WatchCreateRequest_NOPUT}}))

	step("compact 6, watch a from revision 5 on", 2, func() {
		_, err := client.Compact(t.Context(), 6)
		require.NoError(t, err)
		w.create(&pb.WatchCreateRequest{Key: a, StartRevision: 5, WatchId: 20})
	})
	step("watch a again as the same", 1, create(&pb.WatchCreateRequest{Key: a, WatchId: 20}))
	step("cancel it", 1, func() { w.cancel(20) })
	step("watch c from revision 6 on", 2,
		create(&pb.WatchCreateRequest{Key: c, StartRevision: 6, WatchId: 21, PrevKv: true}))

	w = openWatch(t, client)
	step("on another stream, watch x to y in fragments", 1, create(&pb.WatchCreateRequest{
		Key: []byte("x"), RangeEnd: []byte("y"), PrevKv: true, Fragment: true,
		Filters: []pb.WatchCreateRequest_FilterType{pb.WatchCreateRequest_NOPUT}}))
	large := strings.Repeat("v", 900<<10)
	for _, key := range []string{"x1", "x2", "x3", "x4", "x5"} {
		write(put(key, large))()
	}
	step("delete x to y", 3, write(del("x", clientv3.WithPrefix())))
	step("watch x to y from revision 13 on, in fragments", 4, create(&pb.WatchCreateRequest{
		Key: []byte("x"), RangeEnd: []byte("y"), PrevKv: true, Fragment: true, StartRevision: 13}))
	step("ask for progress", 1, w.requestProgress)
	return all.String()
}

func TestWatchResponsesMatchEtcd(t *testing.T) {
	requireEtcdTranscript(t, "testdata/watch.txt", newMemoryNode(), watchTranscript)
}

// requireEtcdTranscript compares a transcript from node with the one recorded from a real etcd.
func requireEtcdTranscript(t *testing.T, file string, node Node,
	transcript func(*testing.T, *clientv3.Client) string) {
	t.Helper()
	if *realEtcdAddress != "" {
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{*realEtcdAddress},
			Logger: zap.NewNop()})
		require.NoError(t, err)
		defer client.Close()
		require.NoError(t, os.WriteFile(file, []byte(transcript(t, client)), 0o644))
	}
	want, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, string(want), transcript(t, serve(t, node)))
}
