package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

const (
	objects     = 5000
	objectBytes = 2 << 10
	pageObjects = 500 // the default of kubectl and client-go
	// updatesPerPage ties lists to updates instead of time, so that a slower system does not have
	// to serve more lists.
	updatesPerPage = 500
	podsBegin      = "/registry/pods/"
	podsEnd        = "/registry/pods0"
)

// kubernetes imitates three API servers, each of which has one connection to one node.
type kubernetes struct {
	*load
	conns [servers.Nodes]*grpc.ClientConn
	pages [servers.Nodes]chan struct{} // holds a token for each page that a node is due to list
	value []byte
	pods  [objects]pod // pod i belongs to client i%clients, so updates never conflict
}

type pod struct {
	key      []byte
	revision int64
}

// prepareKubernetes prepares a load of conditional updates. Its connections last until ctx is done.
func (*bench) prepareKubernetes(ctx context.Context, x *servers.Cluster, l *load) (sender, error) {
	k := &kubernetes{load: l, value: make([]byte, objectBytes)}
	rand.Read(k.value)
	for i := range k.conns {
		conn, err := grpc.NewClient(x.Endpoint(i),
			grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithDefaultCallOptions(grpc.ForceCodecV2(codec{}), grpc.MaxCallRecvMsgSize(1<<30)))
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { conn.Close() })
		k.conns[i], k.pages[i] = conn, make(chan struct{}, l.total)
	}
	if err := k.findPods(ctx, x.Clients[0]); err != nil {
		return nil, err
	}
	var readers []func(context.Context) error
	for node, conn := range k.conns {
		// This read connects, and waits until the node has all pods.
		_, err := pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{Key: k.pods[0].key})
		if err != nil {
			return nil, err
		}
		if l.kind != update {
			receive, err := k.watch(ctx, node)
			if err != nil {
				return nil, err
			}
			readers = append(readers, receive)
		}
		if l.kind == listed {
			readers = append(readers, func(ctx context.Context) error { return k.list(ctx, node) })
		}
	}
	time.Sleep(settleTime)
	return func(ctx context.Context) (sample, error) { return k.send(ctx, readers) }, nil
}

// findPods reads the keys and revisions of the pods. In a new cluster, it first creates them.
func (k *kubernetes) findPods(ctx context.Context, c *clientv3.Client) error {
	r, err := c.Get(ctx, podsBegin, clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return err
	}
	if len(r.Kvs) == objects {
		for i, pair := range r.Kvs {
			k.pods[i] = pod{pair.Key, pair.ModRevision}
		}
		return nil
	}
	const perNamespace = 100
	for namespace := range objects / perNamespace {
		pods := k.pods[namespace*perNamespace:][:perNamespace]
		var puts []clientv3.Op
		for i := range pods {
			pods[i].key = fmt.Appendf(nil, "%steam-%02d/web-7d9c6b5f4-%05d", podsBegin,
				namespace, i)
			puts = append(puts, clientv3.OpPut(string(pods[i].key), string(k.value)))
		}
		r, err := c.Txn(ctx).Then(puts...).Commit()
		if err != nil {
			return err
		}
		for i := range pods {
			pods[i].revision = r.Header.Revision
		}
	}
	return nil
}

// send sends the updates. The time runs until the readers have received every event and page.
func (k *kubernetes) send(ctx context.Context, readers []func(context.Context) error) (
	s sample, err error) {
	began := time.Now()
	err = parallel(ctx, len(readers)+1, func(ctx context.Context, i int) (err error) {
		if i < len(readers) {
			return readers[i](ctx)
		}
		s, err = timeRequests(ctx, k.load, k.update)
		for _, due := range k.pages {
			close(due)
		}
		return err
	})
	s[rate] = float64(k.total) / time.Since(began).Seconds()
	return s, err
}

// update replaces a pod if it is unchanged, and otherwise reads it, as an API server does.
func (k *kubernetes) update(ctx context.Context, client, number int) error {
	if number%updatesPerPage == 0 {
		k.pages[number/updatesPerPage%servers.Nodes] <- struct{}{}
	}
	p := &k.pods[number%(objects/k.clients)*k.clients+client]
	r, err := pb.NewKVClient(k.conns[client%servers.Nodes]).Txn(ctx, &pb.TxnRequest{
		Compare: []*pb.Compare{{Key: p.key, Target: pb.Compare_MOD,
			TargetUnion: &pb.Compare_ModRevision{ModRevision: p.revision}}},
		Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{
			RequestPut: &pb.PutRequest{Key: p.key, Value: k.value}}}},
		Failure: []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{
			RequestRange: &pb.RangeRequest{Key: p.key}}}},
	})
	if err != nil {
		return err
	}
	if !r.Succeeded {
		return fmt.Errorf("%s is no longer at revision %d", p.key, p.revision)
	}
	p.revision = r.Header.Revision
	return nil
}

// watch watches all pods at one node, and returns a function that receives and checks one event
// for each update.
func (k *kubernetes) watch(ctx context.Context, node int) (func(context.Context) error, error) {
	stream, err := pb.NewWatchClient(k.conns[node]).Watch(ctx)
	if err != nil {
		return nil, err
	}
	if err := stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte(podsBegin), RangeEnd: []byte(podsEnd),
			PrevKv: true}}}); err != nil {
		return nil, err
	}
	created, err := stream.Recv()
	return func(ctx context.Context) error {
		defer context.AfterFunc(ctx, func() { k.conns[node].Close() })()
		revision := created.Header.Revision
		for last := revision + int64(k.total); revision < last; {
			r, err := stream.Recv()
			if err != nil {
				return err
			}
			for _, e := range r.Events {
				if revision++; e.Kv.ModRevision != revision || e.PrevKv == nil {
					return fmt.Errorf("node %d sent a wrong event at revision %d", node+1, revision)
				}
			}
		}
		return nil
	}, err
}

// list lists all pods at one node again and again, one page for each token. As in Kubernetes, all
// pages of a list are read at the revision of the first.
func (k *kubernetes) list(ctx context.Context, node int) error {
	first := pb.RangeRequest{Key: []byte(podsBegin), RangeEnd: []byte(podsEnd), Limit: pageObjects}
	next, left := first, int64(objects)
	for range k.pages[node] {
		r, err := pb.NewKVClient(k.conns[node]).Range(ctx, &next)
		if err != nil {
			return err
		}
		if len(r.Kvs) != pageObjects || r.Count != left {
			return fmt.Errorf("node %d listed %d of %d pods, expected %d of %d", node+1,
				len(r.Kvs), r.Count, pageObjects, left)
		}
		if next.Revision == 0 {
			next.Revision = r.Header.Revision
		}
		next.Key, left = append(r.Kvs[pageObjects-1].Key, 0), left-pageObjects
		if !r.More {
			next, left = first, objects
		}
	}
	return nil
}
