package etcd

import (
	"cmp"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/core/kv"
)

// Limits is an option for NewServer and NewFrontend. A field that is 0 has etcd's default. Only the
// server that receives a request checks them, so the members of a cluster may differ.
//
// A request that exceeds the usual limits of package kv is served only over a Node of [FromNode].
// The first such write raises the cluster's feature level to 4.
type Limits struct {
	grpc.EmptyServerOption
	// MaxTxnOps bounds the compares and each branch of a transaction: 128 by default, and at most
	// kv.MaxLargeOps. A nested transaction may hold what its parent has left.
	MaxTxnOps int
	// MaxRequestBytes bounds a request: 1.5 MiB by default, and at most kv.MaxLargeBytes.
	MaxRequestBytes int
}

// overheadBytes is by how much a message may exceed MaxRequestBytes and still be read. Its client
// then gets etcd's error for a large request, and not that of gRPC.
const overheadBytes = 512 << 10

func (l *Limits) txnOps() int { return cmp.Or(l.MaxTxnOps, kv.MaxTxnOps) }

func (l *Limits) requestBytes() int {
	return min(cmp.Or(l.MaxRequestBytes, kv.MaxCommandBytes), kv.MaxLargeBytes)
}

func (l *Limits) messageBytes() int { return l.requestBytes() + overheadBytes }

// checkTxn counts the operations of a transaction before it is converted, which takes much memory.
func (l *Limits) checkTxn(r *pb.TxnRequest) error {
	total := 0
	if !fitsOps(r, l.txnOps(), &total) || total > kv.MaxLargeOps {
		return rpctypes.ErrGRPCTooManyOps
	}
	return nil
}

func fitsOps(r *pb.TxnRequest, room int, total *int) bool {
	ops := max(len(r.Compare), len(r.Success), len(r.Failure))
	*total += len(r.Compare) + len(r.Success) + len(r.Failure)
	for _, branch := range [...][]*pb.RequestOp{r.Success, r.Failure} {
		for _, op := range branch {
			if inner := op.GetRequestTxn(); inner != nil && !fitsOps(inner, room-ops, total) {
				return false
			}
		}
	}
	return ops <= room
}

// check returns gRPC's error for a request that no store would execute. It marks the request as
// Large if that is what it takes.
func (e endpoint) check(r *kv.Request) error {
	code := r.Check()
	if (code == kv.TooLarge || code == kv.TooManyOps) && e.enlarge(r) {
		code = r.Check()
	}
	// etcd has no limit for keys, so none of its errors names one.
	if code == kv.TooLarge && !r.Large && r.LongestKey() > kv.MaxKeyBytes {
		return status.Error(codes.InvalidArgument, longKey(r.LongestKey()))
	}
	if code != kv.OK {
		return refusal(code)
	}
	return nil
}

// enlarge marks a request as Large, and reports false if that is not possible or changes nothing.
func (e endpoint) enlarge(r *kv.Request) bool {
	if _, ok := e.node.(replica); !ok || r.Large || r.Op > kv.OpTxn {
		return false
	}
	r.Large = true
	return true
}

func longKey(bytes int) string {
	return fmt.Sprintf("synod: a key of %d bytes is too large: at most %d expected", bytes,
		kv.MaxKeyBytes)
}

// encodeCommand checks r, and encodes it in the memory of buf. Its errors are gRPC's.
func (e endpoint) encodeCommand(buf []byte, r *kv.Request) ([]byte, error) {
	if err := e.check(r); err != nil {
		return nil, err
	}
	command := kv.AppendRequest(buf, r)
	switch {
	case len(command) > e.limits.requestBytes():
	case len(command) <= kv.MaxCommandBytes || r.Large:
		return command, nil
	case e.enlarge(r):
		return kv.AppendRequest(command[:0], r), nil
	}
	return nil, nodeError(ErrTooLarge)
}
