package node

import "github.com/synodlab/synod/core/kv"

// maxBytesDecodedUnderLock is the size of the largest command that is decoded while the store is
// locked.
const maxBytesDecodedUnderLock = 16 << 10

// pendingRead is a read that no longer needs the store's lock. A brief read has its response
// already. Any other has a copy of the store, so that it does not block writes. Copies are avoided
// because the writes that follow one have to duplicate every tree node that they touch.
type pendingRead struct {
	response  kv.Response
	storeCopy *kv.Store // nil if the read was brief
}

// beginRead fixes the state that a read-only command sees. The caller must hold mu.
func (m *stateMachine) beginRead(command []byte) pendingRead {
	defer func() { m.scratchRequest = kv.Request{} }() // the request refers to the caller's memory
	if len(command) <= maxBytesDecodedUnderLock &&
		kv.DecodeRequest(command, &m.scratchRequest) == nil && m.store.Brief(&m.scratchRequest) {
		return pendingRead{response: m.store.Query(&m.scratchRequest)}
	}
	return pendingRead{storeCopy: m.store.Clone()}
}

// encodedResponse finishes the read of command, and returns the encoded response.
func (r *pendingRead) encodedResponse(command []byte) []byte {
	if r.storeCopy != nil {
		return r.storeCopy.Read(command, nil)
	}
	return kv.AppendResponse(nil, &r.response)
}

// decodedResponse finishes the read of command, and returns a response that shares memory with the
// store.
func (r *pendingRead) decodedResponse(command []byte) kv.Response {
	if r.storeCopy != nil {
		return executeReadOnlyCommand(r.storeCopy, command, new(kv.Request))
	}
	return r.response
}

// executeReadOnlyCommand decodes a read-only command into r, and executes it.
func executeReadOnlyCommand(store *kv.Store, command []byte, r *kv.Request) kv.Response {
	if kv.DecodeRequest(command, r) != nil {
		return kv.Response{Code: kv.Malformed, Revision: store.Stats().Revision}
	}
	return store.Query(r)
}
