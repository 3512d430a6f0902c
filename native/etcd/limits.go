package etcd

import (
	"bytes"
	"cmp"
	"fmt"
	"math"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/sysmem"
	"github.com/synodlab/synod/native/pipeline"
)

// Limits is an option for NewServer and NewFrontend that limits the size of requests. Zero fields
// use etcd's defaults. Only the server that receives a request checks the limits, so they may
// differ between members.
type Limits struct {
	grpc.EmptyServerOption
	// MaxTxnOps limits the number of comparisons in a transaction, and of operations in each
	// branch: 128 by default, and at most kv.MaxLargeOps. A nested transaction may use only the
	// part of the limit that its parent leaves unused. Together with all nested transactions, a
	// transaction may have 32,768 comparisons and operations, or three times MaxTxnOps if that is
	// more.
	MaxTxnOps int
	// MaxRequestBytes limits a request's size: 1.5 MiB by default, and at most kv.MaxLargeBytes.
	MaxRequestBytes int
}

// grpcOverheadBytes is how far a message may exceed MaxRequestBytes and still be read, so that the
// client receives etcd's "request is too large" error instead of gRPC's.
const grpcOverheadBytes = 512 << 10

// maxNestedOps is the default limit on all comparisons and operations of a transaction. While it
// runs, each takes about a kilobyte on every node, although it may take only four bytes to send.
const maxNestedOps = 1 << 15

func (l *Limits) maxTxnOps() int { return cmp.Or(l.MaxTxnOps, kv.MaxTxnOps) }

func (l *Limits) maxRequestBytes() int {
	return min(cmp.Or(l.MaxRequestBytes, kv.MaxCommandBytes), kv.MaxLargeBytes)
}

func (l *Limits) maxMessageBytes() int { return l.maxRequestBytes() + grpcOverheadBytes }

func (l *Limits) maxWebSocketBytes() int {
	return max(pipeline.MaxMessageBytes, l.maxMessageBytes())
}

// requestBudgetBytes returns the size of the budget for requests. It is a small share of the node's
// memory, because a request is copied as it is decoded, but the largest one fits even as JSON.
func (b serviceBase) requestBudgetBytes() int {
	memory := cmp.Or(b.responses.nodeMemoryBytes, sysmem.Total(), math.MaxInt64)
	return max(int(min(memory/6, math.MaxInt/2)), 2*b.limits.maxMessageBytes()+maxJSONRequestBytes)
}

// checkTxn checks the number of operations in a decoded transaction. It runs before the conversion,
// which would use a lot of memory for an oversized transaction.
func (l *Limits) checkTxn(r *pb.TxnRequest) error { return l.checkTxnSize(sizeOfTxn(r)) }

// checkEncodedTxn is like checkTxn, for a message in the protobuf format.
func (l *Limits) checkEncodedTxn(message []byte) error {
	return l.checkTxnSize(sizeOfEncodedTxn(message, l.maxTxnOps()))
}

// checkJSONTxn is like checkTxn, for a request of the gateway.
func (l *Limits) checkJSONTxn(text []byte) error {
	// Every operation is an object, so most requests need not be parsed twice.
	if bytes.Count(text, []byte("{")) <= l.maxTxnOps() {
		return nil
	}
	return l.checkTxnSize(sizeOfJSONTxn(text, l.maxTxnOps()))
}

func (l *Limits) checkTxnSize(size txnSize) error {
	total := size.total()
	if size.cost() > l.maxTxnOps() || total > kv.MaxLargeOps {
		return rpctypes.ErrGRPCTooManyOps
	}
	if most := max(maxNestedOps, 3*l.maxTxnOps()); total > most {
		return status.Errorf(codes.InvalidArgument,
			"synod: the transaction has %d comparisons and operations in all, but the limit is %d: split it, or raise --max-txn-ops to %d",
			total, most, (total+2)/3)
	}
	return nil
}

// validateRequest returns a gRPC error for a request that the store would refuse as invalid. If the
// request exceeds the store's usual size limits, it sets r.Large, which selects higher limits,
// and checks it again.
func (b serviceBase) validateRequest(r *kv.Request) error {
	code := r.Check()
	if (code == kv.TooLarge || code == kv.TooManyOps) && tryRaiseRequestSizeLimits(r) {
		code = r.Check()
	}
	if code != kv.OK {
		return storeCodeToGRPC(code)
	}
	return nil
}

// tryRaiseRequestSizeLimits sets r.Large, which makes the store apply higher size limits to r. It
// reports false if the flag is already set, or if the operation does not support large requests.
func tryRaiseRequestSizeLimits(r *kv.Request) bool {
	if r.Large || r.Op > kv.OpTxn {
		return false
	}
	r.Large = true
	return true
}

func keyTooLargeMessage(bytes int) string {
	return fmt.Sprintf("synod: a key of %d bytes is too large: the limit is %d", bytes,
		kv.MaxKeyBytes)
}

// encodeCommand checks r and appends its encoding to buf. It returns gRPC errors.
func (b serviceBase) encodeCommand(buf []byte, r *kv.Request) ([]byte, error) {
	if err := b.validateRequest(r); err != nil {
		return nil, err
	}
	command := kv.AppendRequest(buf, r)
	switch {
	case len(command) > b.limits.maxRequestBytes():
	case len(command) <= kv.MaxCommandBytes || r.Large:
		return command, nil
	case tryRaiseRequestSizeLimits(r):
		return kv.AppendRequest(command[:0], r), nil
	}
	return nil, nodeErrorToGRPC(ErrTooLarge)
}
