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

func (c *webSocketConn) readLoop() {
	var buf []byte
	for {
		message, long, text, err := c.conn.ReadOrStream(buf, intake.SmallBytes)
		switch {
		case err != nil:
			return
		case text:
			err = pipeline.ErrRecord
		case long != nil:
			err = c.dispatchLongMessage(long)
		default:
			buf = message
			err = c.dispatchRequests(message)
		}
		c.submitStartedCalls()
		if err != nil {
			c.conn.Close(wire.CodeGarbage, "messages must be binary and hold whole records")
			return
		}
	}
}

// submitStartedCalls must be called before the reading goroutine blocks.
func (c *webSocketConn) submitStartedCalls() {
	if c.hasStartedCalls {
		c.hasStartedCalls = false
		c.frontend.fastPath.flushStartedCalls()
		c.Flush()
	}
}

// dispatchRequests starts the requests in a series of small records.
func (c *webSocketConn) dispatchRequests(records []byte) (err error) {
	for len(records) > 0 {
		var r pipeline.Record
		if r, records, err = pipeline.Cut(records); err != nil {
			return err
		}
		call := c.newCall(r.ID)
		if call == nil {
			return c.ctx.Err()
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
func (c *webSocketConn) dispatchLongMessage(message io.Reader) error {
	if c.records == nil {
		c.records = bufio.NewReaderSize(nil, intake.SmallBytes)
	}

	in := c.records
	in.Reset(&longMessage{conn: c, source: message})

	for {
		header, err := in.Peek(recordHeaderBytes)
		if err == io.EOF && len(header) == 0 {
			return nil
		} else if err != nil {
			return err
		}

		id := binary.LittleEndian.Uint32(header)
		kind := header[4]
		size := int64(binary.LittleEndian.Uint32(header[5:]))
		if recordHeaderBytes+size > intake.SmallBytes {
			_, _ = in.Discard(recordHeaderBytes) // it is in the buffer
			err = c.dispatchLargeRequest(id, kind, &io.LimitedReader{R: in, N: size})
		} else {
			record, _ := in.Peek(recordHeaderBytes + int(size)) // a partial record fails below
			err = c.dispatchRequests(record)
			_, _ = in.Discard(len(record))
		}
		if err != nil {
			return err
		}
	}
}

func (c *webSocketConn) dispatchLargeRequest(id uint32, kind uint8, body *io.LimitedReader) error {
	size := min(body.N, int64(c.frontend.limits.maxWebSocketBytes()))
	memory := c.requests.Begin(nil)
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

	switch call := c.newCall(id); {
	case call == nil:
		memory.Release()
		return c.ctx.Err()
	case refused:
		c.frontend.reportRefusal(c.ctx, call.Header, base.RefusedForMemory, size)
		call.Answer(nil, intake.ErrRefused)
	default:
		call.requestMemory = memory
		call.start(kind, request)
	}

	return nil
}

// newCall waits until another request may be in flight. It returns nil if the connection ends.
func (c *webSocketConn) newCall(id uint32) *webSocketCall {
	select {
	case c.inFlight <- struct{}{}:
	default:
		c.submitStartedCalls() // the earlier requests must run to free a slot
		select {
		case c.inFlight <- struct{}{}:
		case <-c.ctx.Done():
			return nil
		}
	}
	c.hasStartedCalls = true
	return &webSocketCall{webSocketConn: c, id: id, authToken: c.latestAuthToken.Load()}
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
