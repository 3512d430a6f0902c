package etcd

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/internal/bufpool"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/rpc/intake"
	"github.com/synodlab/synod/native/pipeline"
	"github.com/synodlab/synod/native/wire"
)

// This file reads the requests of /kv, within the budget for requests.

// recordHeaderBytes is the size of a record's header; see package pipeline.
const recordHeaderBytes = 9

func (p *webSocketConn) readLoop() {
	var buf []byte
	for {
		message, long, text, err := p.conn.ReadOrStream(buf, intake.SmallBytes)
		switch {
		case err != nil:
			return
		case text:
			err = pipeline.ErrRecord
		case long != nil:
			err = p.dispatchLongMessage(long)
		default:
			buf, err = message, p.dispatchRequests(message)
		}
		p.submitStartedCalls()
		if err != nil {
			p.conn.Close(wire.CodeGarbage, "messages must be binary and hold whole records")
			return
		}
	}
}

// submitStartedCalls must be called before the reading goroutine blocks.
func (p *webSocketConn) submitStartedCalls() {
	if p.hasStartedCalls {
		p.hasStartedCalls = false
		p.frontend.fastPath.flushStartedCalls()
		p.Flush()
	}
}

// dispatchRequests starts the requests in a series of small records.
func (p *webSocketConn) dispatchRequests(records []byte) (err error) {
	for len(records) > 0 {
		var r pipeline.Record
		if r, records, err = pipeline.Cut(records); err != nil {
			return err
		}
		call := p.newCall(r.ID)
		if call == nil {
			return p.ctx.Err()
		}
		call.start(r.Kind, r.Body)
	}
	return nil
}

// longMessage reads a message that may not have arrived completely.
type longMessage struct {
	conn   *webSocketConn
	source io.Reader
	err    error
}

// Read implements io.Reader.
func (m *longMessage) Read(b []byte) (n int, _ error) {
	if m.err == nil {
		m.conn.submitStartedCalls()
		n, m.err = m.source.Read(b)
	}
	return n, m.err
}

// dispatchLongMessage starts each request of a message as it arrives, so that a large one can be
// refused without affecting the others.
func (p *webSocketConn) dispatchLongMessage(message io.Reader) error {
	if p.records == nil {
		p.records = bufio.NewReaderSize(nil, intake.SmallBytes)
	}
	in := p.records
	in.Reset(&longMessage{conn: p, source: message})
	for {
		header, err := in.Peek(recordHeaderBytes)
		if err == io.EOF && len(header) == 0 {
			return nil
		} else if err != nil {
			return err
		}
		id, kind := binary.LittleEndian.Uint32(header), header[4]
		size := int64(binary.LittleEndian.Uint32(header[5:]))
		if recordHeaderBytes+size > intake.SmallBytes {
			_, _ = in.Discard(recordHeaderBytes) // it is in the buffer
			err = p.dispatchLargeRequest(id, kind, &io.LimitedReader{R: in, N: size})
		} else {
			record, _ := in.Peek(recordHeaderBytes + int(size)) // a partial record fails below
			err = p.dispatchRequests(record)
			_, _ = in.Discard(len(record))
		}
		if err != nil {
			return err
		}
	}
}

func (p *webSocketConn) dispatchLargeRequest(id uint32, kind uint8, body *io.LimitedReader) error {
	size := min(body.N, int64(p.frontend.limits.maxWebSocketBytes()))
	memory := p.requests.Begin(nil)
	request, err := memory.ReadAll(body, int(size), false)
	defer bufpool.Put(request)
	refused := err == intake.ErrRefused
	if refused {
		_, err = io.Copy(io.Discard, body)
	}
	if err != nil || body.N > 0 {
		memory.Release()
		return pipeline.ErrRecord
	}
	switch call := p.newCall(id); {
	case call == nil:
		memory.Release()
		return p.ctx.Err()
	case refused:
		p.frontend.reportRefusal(p.ctx, call.Header, base.RefusedForMemory, size)
		call.Answer(nil, intake.ErrRefused)
	default:
		call.requestMemory = memory
		call.start(kind, request)
	}
	return nil
}

// newCall waits until another request may be in flight. It returns nil if the connection ends.
func (p *webSocketConn) newCall(id uint32) *webSocketCall {
	select {
	case p.inFlight <- struct{}{}:
	default:
		p.submitStartedCalls() // the earlier requests must run to free a slot
		select {
		case p.inFlight <- struct{}{}:
		case <-p.ctx.Done():
			return nil
		}
	}
	p.hasStartedCalls = true
	return &webSocketCall{webSocketConn: p, id: id, authToken: p.latestAuthToken.Load()}
}

// start begins to serve the call. It does not retain request.
func (c *webSocketCall) start(kind uint8, request []byte) {
	path := grpcPathsByWebSocketMethod[kind]
	switch s := c.frontend.fastPath.methods[path]; {
	case path == "":
		c.Answer(nil, status.Errorf(codes.Unimplemented, "synod: /kv has no method %d", kind))
	case c.frontend.stopped.Err() != nil:
		c.Answer(nil, nodeErrorToGRPC(ErrStopped))
	case s == nil || !s.tryStartCall(c, request):
		go c.serve(c.frontend.methods[path], bytes.Clone(request))
	}
}
