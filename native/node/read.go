package node

import "github.com/synodlab/synod/core/kv"

// maxLockedDecodeBytes is the size of the largest command that is decoded while the store is
// locked.
const maxLockedDecodeBytes = 16 << 10

// pendingRead is a read that no longer needs the store's lock. A brief read has its response
// already. Any other has a copy of the store, so that it does not block writes. Copies are avoided
// because the writes that follow one have to duplicate every tree node that they touch.
type pendingRead struct {
	response kv.Response
	store    *kv.Store // nil if the read was brief
}

// beginRead fixes the state that a read-only command sees. The caller must hold mu.
func (m *stateMachine) beginRead(command []byte) pendingRead {
	defer func() { m.request = kv.Request{} }() // the request refers to the caller's memory
	if len(command) <= maxLockedDecodeBytes && kv.DecodeRequest(command, &m.request) == nil &&
		m.store.Brief(&m.request) {
		return pendingRead{response: m.store.Query(&m.request)}
	}
	return pendingRead{store: m.store.Clone()}
}

// encoded finishes the read of command, and returns the encoded response.
func (r *pendingRead) encoded(command []byte) []byte {
	if r.store != nil {
		return r.store.Read(command, nil)
	}
	return kv.AppendResponse(nil, &r.response)
}

// decoded finishes the read of command, and returns a response that shares memory with the store.
func (r *pendingRead) decoded(command []byte) kv.Response {
	if r.store != nil {
		return query(r.store, command, new(kv.Request))
	}
	return r.response
}

// query decodes a read-only command into r, and executes it.
func query(store *kv.Store, command []byte, r *kv.Request) kv.Response {
	if kv.DecodeRequest(command, r) != nil {
		return kv.Response{Code: kv.Malformed, Revision: store.Stats().Revision}
	}
	return store.Query(r)
}
