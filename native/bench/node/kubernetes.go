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
	podCount        = 5000
	podBytes        = 2 << 10
	podsPerListPage = 500 // the default of kubectl and client-go
	// updatesPerListPage ties lists to updates instead of time, so that a slower system does not
	// have to serve more lists.
	updatesPerListPage = 500
	podKeyPrefix       = "/registry/pods/"
	podKeyRangeEnd     = "/registry/pods0"
)

// apiServerLoad imitates three API servers, each of which has one connection to one node.
type apiServerLoad struct {
	*workload
	conns          [servers.Nodes]*grpc.ClientConn
	listPageTokens [servers.Nodes]chan struct{} // a token for each page that a node is due to list
	podValue       []byte
	pods           [podCount]pod // pod i belongs to client i%clients, so updates never conflict
}

type pod struct {
	key      []byte
	revision int64
}

// prepareKubernetesLoad prepares a load of conditional updates. Its connections last until ctx is
// done.
func (*bench) prepareKubernetesLoad(
	ctx context.Context, x *servers.Cluster, l *workload,
) (loadSender, error) {
	k := &apiServerLoad{workload: l, podValue: make([]byte, podBytes)}
	rand.Read(k.podValue)

	for i := range k.conns {
		conn, err := grpc.NewClient(x.Endpoint(i),
			grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithDefaultCallOptions(grpc.ForceCodecV2(grpcCodec{}),
				grpc.MaxCallRecvMsgSize(1<<30)))
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { conn.Close() })
		k.conns[i] = conn
		k.listPageTokens[i] = make(chan struct{}, l.requests)
	}

	if err := k.findOrCreatePods(ctx, x.Clients[0]); err != nil {
		return nil, err
	}

	var readers []func(context.Context) error
	for node, conn := range k.conns {
		// This read connects, and waits until the node has all pods.
		_, err := pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{Key: k.pods[0].key})
		if err != nil {
			return nil, err
		}

		if l.kind != updateLoad {
			receive, err := k.watchPods(ctx, node)
			if err != nil {
				return nil, err
			}
			readers = append(readers, receive)
		}
		if l.kind == updateWatchListLoad {
			readers = append(readers, func(ctx context.Context) error {
				return k.listPods(ctx, node)
			})
		}
	}

	time.Sleep(postLoadSettleTime)
	return func(ctx context.Context) (metricSample, error) {
		return k.sendUpdates(ctx, readers)
	}, nil
}

// findOrCreatePods reads the keys and revisions of the pods. In a new cluster, it first creates
// them.
func (l *apiServerLoad) findOrCreatePods(ctx context.Context, c *clientv3.Client) error {
	r, err := c.Get(ctx, podKeyPrefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return err
	}

	if len(r.Kvs) == podCount {
		for i, pair := range r.Kvs {
			l.pods[i] = pod{pair.Key, pair.ModRevision}
		}
		return nil
	}

	const perNamespace = 100
	for namespace := range podCount / perNamespace {
		pods := l.pods[namespace*perNamespace:][:perNamespace]
		var puts []clientv3.Op
		for i := range pods {
			pods[i].key = fmt.Appendf(nil, "%steam-%02d/web-7d9c6b5f4-%05d", podKeyPrefix,
				namespace, i)
			puts = append(puts, clientv3.OpPut(string(pods[i].key), string(l.podValue)))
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

// sendUpdates sends the updates. The time runs until the readers have received every event and
// page.
func (l *apiServerLoad) sendUpdates(ctx context.Context, readers []func(context.Context) error) (
	s metricSample, err error) {
	began := time.Now()
	err = runParallel(ctx, len(readers)+1, func(ctx context.Context, i int) (err error) {
		if i < len(readers) {
			return readers[i](ctx)
		}
		s, err = timeRequests(ctx, l.workload, l.updatePod)
		for _, due := range l.listPageTokens {
			close(due)
		}
		return err
	})
	s[metricThroughput] = float64(l.requests) / time.Since(began).Seconds()
	return s, err
}

// updatePod replaces a pod if it is unchanged, and otherwise reads it, as an API server does.
func (l *apiServerLoad) updatePod(ctx context.Context, client, number int) error {
	if number%updatesPerListPage == 0 {
		l.listPageTokens[number/updatesPerListPage%servers.Nodes] <- struct{}{}
	}

	p := &l.pods[number%(podCount/l.clients)*l.clients+client]
	r, err := pb.NewKVClient(l.conns[client%servers.Nodes]).Txn(ctx, &pb.TxnRequest{
		Compare: []*pb.Compare{{
			Key:         p.key,
			Target:      pb.Compare_MOD,
			TargetUnion: &pb.Compare_ModRevision{ModRevision: p.revision},
		}},
		Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{
			RequestPut: &pb.PutRequest{Key: p.key, Value: l.podValue},
		}}},
		Failure: []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{
			RequestRange: &pb.RangeRequest{Key: p.key},
		}}},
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

// watchPods watches all pods at one node, and returns a function that receives and checks one event
// for each update.
func (l *apiServerLoad) watchPods(
	ctx context.Context, node int,
) (func(context.Context) error, error) {
	stream, err := pb.NewWatchClient(l.conns[node]).Watch(ctx)
	if err != nil {
		return nil, err
	}

	if err := stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{
			Key:      []byte(podKeyPrefix),
			RangeEnd: []byte(podKeyRangeEnd),
			PrevKv:   true,
		},
	}}); err != nil {
		return nil, err
	}

	created, err := stream.Recv()
	return func(ctx context.Context) error {
		defer context.AfterFunc(ctx, func() { l.conns[node].Close() })()
		revision := created.Header.Revision
		for last := revision + int64(l.requests); revision < last; {
			r, err := stream.Recv()
			if err != nil {
				return err
			}
			for _, e := range r.Events {
				revision++
				if e.Kv.ModRevision != revision || e.PrevKv == nil {
					return fmt.Errorf("node %d sent a wrong event at revision %d", node+1, revision)
				}
			}
		}
		return nil
	}, err
}

// listPods lists all pods at one node again and again, one page for each token. As in Kubernetes,
// all pages of a list are read at the revision of the first.
func (l *apiServerLoad) listPods(ctx context.Context, node int) error {
	first := pb.RangeRequest{
		Key:      []byte(podKeyPrefix),
		RangeEnd: []byte(podKeyRangeEnd),
		Limit:    podsPerListPage,
	}
	next := first
	left := int64(podCount)

	for range l.listPageTokens[node] {
		r, err := pb.NewKVClient(l.conns[node]).Range(ctx, &next)
		if err != nil {
			return err
		}
		if len(r.Kvs) != podsPerListPage || r.Count != left {
			return fmt.Errorf("node %d listed %d of %d pods, expected %d of %d", node+1,
				len(r.Kvs), r.Count, podsPerListPage, left)
		}

		if next.Revision == 0 {
			next.Revision = r.Header.Revision
		}
		next.Key = append(r.Kvs[podsPerListPage-1].Key, 0)
		left -= podsPerListPage
		if !r.More {
			next = first
			left = podCount
		}
	}

	return nil
}
