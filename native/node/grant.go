package node

import (
	"bytes"
	"context"

	"github.com/synodlab/synod/core/kv"
)

// grantLease implements Do for a lease grant.
func (n *Node) grantLease(ctx context.Context, command []byte) (response []byte, err error) {
	if r := decodeGrantWithoutID(command); r != nil {
		return n.grantWithRandomID(ctx, r, n.cfg.Env.Random)
	}
	return n.engine.Do(ctx, bytes.Clone(command))
}

// decodeGrantWithoutID returns the decoded request if command grants a lease without specifying its
// ID. It returns nil for every other command.
func decodeGrantWithoutID(command []byte) *kv.Request {
	if kv.OpOf(command) != kv.OpLeaseGrant {
		return nil
	}
	r := new(kv.Request)
	if kv.DecodeRequest(command, r) != nil || r.Lease.ID != 0 {
		return nil
	}
	return r
}

// grantWithRandomID executes the lease grant r with a random 63-bit ID taken from draw.
//
// The store can choose an ID too, but it derives the ID from its own state, so every new or
// restored cluster would hand out the same ones. A client that outlived its cluster would then
// renew and revoke another client's lease. Random IDs need neither a clock nor a stored counter.
func (n *Node) grantWithRandomID(ctx context.Context, r *kv.Request, draw func() uint64) (
	[]byte, error) {
	for {
		r.Lease.ID = int64(draw() >> 1)
		if r.Lease.ID == 0 {
			continue // zero would leave the choice to the store
		}
		answer, err := n.engine.Do(ctx, kv.AppendRequest(nil, r))
		// A resent command gets the same answer as its first copy. LeaseExists therefore always
		// means that another lease has this ID, and retrying with a new ID cannot grant two leases.
		var response kv.Response
		if err != nil || kv.DecodeResponse(answer, &response) != nil ||
			response.Code != kv.LeaseExists {
			return answer, err
		}
	}
}
