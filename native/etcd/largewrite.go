package etcd

import (
	"context"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// This file answers writes that have large responses. Unlike a read, a write cannot wait until
// there is memory for its response, because every replica executes it in log order.

// decodeShared returns a response of the store that has not been encoded.
func decodeShared(r base.SharedResponse) *kv.Response {
	return r.(interface{ Decoded() *kv.Response }).Decoded()
}

// AnswerShared implements request.SharedWaiter. The response counts toward the budget at once, but
// is converted on a new goroutine, so as not to block the node.
func (c *kvFastPathCall) AnswerShared(shared base.SharedResponse) {
	response := decodeShared(shared)
	ctx := c.call.Connection()
	memory, err := c.responses.charge(ctx, sizeOfResponse(response, true), true)
	if err != nil {
		c.reply(nil, err)
		return
	}
	c.hasOwnGoroutine = true
	go func() {
		c.reply(memory.attach(c.writeResponseToProto(ctx, response, &memory, c.user)), nil)
		c.Flush()
	}()
}

// writeResponseToProto converts the response to a write, in the client's turn if it is long.
func (b serviceBase) writeResponseToProto(ctx context.Context, r *kv.Response,
	memory *responseMemory, user string) any {
	if pairs := memory.size.pairs; pairs > maxShortReadKeys {
		// The write has taken effect, so only the transport may give up on its response.
		if leave, err := b.responses.takeTurn(ctx, user, pairs); err == nil {
			defer leave()
		}
	}
	return responseToProto(r, b.responseHeader(r.Revision))
}
