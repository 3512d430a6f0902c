package storesim

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/sim"
)

// AddKey implements sim.Filler.
func (w *kvWorkload) AddKey(ctx context.Context, p *sim.Process, size int) error {
	tag, r := w.newPutRequest(0)
	r.Put.Key = fmt.Append(nil, "kfill/", tag)
	r.Put.Value = append(r.Put.Value, make([]byte, size)...)
	b, err := kvNodeOfProcess(p).Do(ctx, encodeRequest(r))
	return w.checkWriteResult(tag, b, err)
}

// DeleteNothing implements sim.Filler.
func (*kvWorkload) DeleteNothing(ctx context.Context, p *sim.Process, size int) error {
	return execute(ctx, p, encodeRequest(kv.Request{
		Op:     kv.OpDelete,
		Delete: kv.Delete{Key: make([]byte, size)},
	}))
}

// DeleteAddedKeys implements sim.Filler.
func (*kvWorkload) DeleteAddedKeys(ctx context.Context, p *sim.Process) error {
	err := execute(ctx, p, encodeRequest(kv.Request{
		Op:     kv.OpDelete,
		Delete: kv.Delete{Key: []byte("kfill/"), End: []byte("kfill0")},
	}))
	if err != nil {
		return err
	}
	return execute(ctx, p, compaction(kvNodeOfProcess(p)))
}

// execute runs a command, and returns an error unless the store has accepted it.
func execute(ctx context.Context, p *sim.Process, command []byte) error {
	b, err := kvNodeOfProcess(p).Do(ctx, command)
	if err != nil {
		return err
	}
	if code := mustDecodeResponse(b).Code; code != kv.OK {
		return errors.New(code.String())
	}
	return nil
}
