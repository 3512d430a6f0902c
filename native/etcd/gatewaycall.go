package etcd

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	gateway "github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/protoadapt"

	"github.com/synodlab/synod/native/internal/pbwire"
	"github.com/synodlab/synod/native/internal/rpc"
	"github.com/synodlab/synod/native/internal/rpc/budget"
	"github.com/synodlab/synod/native/internal/rpc/intake"
)

const (
	// maxJSONRequestBytes is the size limit of a JSON request, unless twice Limits.MaxRequestBytes
	// is larger.
	maxJSONRequestBytes = 4 << 20
	// jsonMemoryFactor estimates the memory needed to convert a response to JSON, as a multiple of
	// its protobuf size. A response that needs more than maxBufferedJSONBytes is streamed instead.
	jsonMemoryFactor, maxBufferedJSONBytes = 4, 32 << 10
	// maxChunkBytes is the size of JSON up to which a stream's message is sent in one piece. By
	// default, the largest value and its predecessor fit.
	maxChunkBytes = 6 << 20
	// jsonWriteTimeout is how long a client may take to read one response.
	jsonWriteTimeout = 2 * time.Minute
)

var (
	// gatewayMarshaler encodes and decodes JSON with the same settings as etcd.
	gatewayMarshaler = &gateway.JSONPb{
		MarshalOptions:   protojson.MarshalOptions{UseProtoNames: true},
		UnmarshalOptions: protojson.UnmarshalOptions{DiscardUnknown: true},
	}
)

func (c *gatewayCall) tooLargeError() error {
	return status.Errorf(codes.ResourceExhausted,
		"synod: request is too large: the limit is %d bytes of JSON", c.maxRequestBytes)
}

// gatewayCall adapts one HTTP request of the JSON gateway to grpc.ServerStream. Errors from the
// http.ResponseController are ignored. They only mean that the ResponseWriter does not support the
// setting, or that the next write will fail anyway.
type gatewayCall struct {
	ctx             context.Context
	writer          http.ResponseWriter
	controller      *http.ResponseController
	account         *budget.Account
	requestMemory   *intake.Request
	reportRefusal   refusalReporter
	maxRequestBytes int64 // size limit of one request in bytes
	serverStreams   bool  // responses are streamed, one per line, wrapped in "result" or "error"
	clientStreams   bool  // the client sends a stream of requests
	fullDuplex      bool  // requests are read while responses are written

	writeMu    sync.Mutex
	headerSent bool // the HTTP status has been written
	finished   bool // the call has finished, and nothing more may be written

	abortMu  sync.Mutex
	returned bool // the handler has returned, so the controller must not be used

	readMu      sync.Mutex
	wholeBody   []byte // nil if fullDuplex is set
	body        io.LimitedReader
	bodyDecoder *json.Decoder // decodes body; nil after the last request
}

// toProtobufAPIV2 adapts one of etcd's messages for protojson. Those of 3.6 use an older API.
func toProtobufAPIV2(v any) protoadapt.MessageV2 {
	return protoadapt.MessageV2Of(v.(protoadapt.MessageV1))
}

// SendMsg implements grpc.ServerStream.
func (c *gatewayCall) SendMsg(v any) error {
	if err := c.ctx.Err(); err != nil && c.serverStreams {
		return err
	}

	var own budget.Reservation
	defer own.Release()
	if held, ok := v.(*heldResponse); ok {
		defer held.end.Free()
		held.end.reservation.Sending(held.end.reservation.Bytes())
		v = held.Message
	}

	size := 0
	if m, ok := v.(pbwire.Message); ok {
		size = pbwire.Size(m)
	}
	// This covers the buffers, and a response that is too small to have a reservation. It also
	// tells the budget that the call is waiting for its client.
	c.account.Hold(&own, 1+min(jsonMemoryFactor*size, largeResponseBytes))

	if jsonMemoryFactor*size <= maxBufferedJSONBytes {
		return c.write(http.StatusOK, "result", toProtobufAPIV2(v))
	}

	message := toProtobufAPIV2(v).ProtoReflect()
	chunk := maxBufferedJSONBytes
	// Some clients take each HTTP chunk of a stream for one message, because etcd sends them so.
	if c.serverStreams && size <= maxChunkBytes {
		var whole byteCounter
		_ = streamJSON(&whole, message, true, 4<<10) // counting cannot fail
		if whole <= maxChunkBytes && c.reserveChunk(&own, int(whole)) {
			chunk = int(whole)
		}
	}

	return c.writeBody(http.StatusOK, func(w io.Writer) error {
		return streamJSON(w, message, c.serverStreams, chunk)
	})
}

// reserveChunk grows r to the size of a message's JSON, and reports whether that was possible. It
// takes only spare memory. A single write shows no progress, so a shortage would make the budget
// close clients that are reading steadily.
func (c *gatewayCall) reserveChunk(r *budget.Reservation, bytes int) bool {
	const pause, patience = 10 * time.Millisecond, time.Second
	if bytes <= largeResponseBytes {
		c.account.Hold(r, bytes)
		return true
	}
	for range patience / pause {
		if c.account.HoldIfSpare(r, bytes) {
			return true
		}
		time.Sleep(pause)
	}
	return false
}

// abort interrupts a write that is waiting for the client.
func (c *gatewayCall) abort() {
	c.abortMu.Lock()
	defer c.abortMu.Unlock()
	if !c.returned {
		_ = c.controller.SetWriteDeadline(time.Now())
	}
}

// write sends a message as JSON. In a stream, it wraps the message in an object with the given
// field name. code is the HTTP status, and only applies to the first message.
func (c *gatewayCall) write(code int, field string, m protoadapt.MessageV2) error {
	text, err := gatewayMarshaler.MarshalOptions.Marshal(m)
	if err != nil {
		return badResponseError(err.Error())
	}

	var b bytes.Buffer
	if c.serverStreams {
		b.WriteString(`{"` + field + `":`)
	}
	// Compact the JSON, because protojson adds spaces after commas in some builds, which would
	// break scripts that search the output.
	if err := json.Compact(&b, text); err != nil {
		return badResponseError(err.Error())
	}

	if c.serverStreams && code == http.StatusServiceUnavailable {
		// Clients written for etcd 3.5, such as Patroni 3, read a stream's error code from this
		// field. Without it they would give up instead of retrying on another node.
		b.Truncate(b.Len() - len("}"))
		fmt.Fprintf(&b, `,"grpc_code":%d}`, codes.Unavailable)
	}
	if c.serverStreams {
		b.WriteString("}\n")
	}

	return c.writeBody(code, func(w io.Writer) error {
		_, err := w.Write(b.Bytes())
		return err
	})
}

// writeBody sends the JSON that encode writes.
func (c *gatewayCall) writeBody(code int, encode func(io.Writer) error) error {
	c.writeMu.Lock()
	defer c.writeMu.Unlock()
	if c.finished {
		return context.Canceled
	}
	_ = c.controller.SetWriteDeadline(time.Now().Add(jsonWriteTimeout))
	if !c.headerSent {
		c.headerSent = true
		c.writer.Header().Set("Content-Type", "application/json")
		c.writer.WriteHeader(code)
	}
	if err := encode(c); err != nil || !c.serverStreams {
		return err
	}
	err := c.controller.Flush()
	_ = c.controller.SetWriteDeadline(time.Time{})
	return err
}

// Write implements io.Writer for writeBody, and reports the progress to the connection's account.
func (c *gatewayCall) Write(b []byte) (int, error) {
	n, err := c.writer.Write(b)
	c.account.Sent(n)
	return n, err
}

// finish sends err, if any, to the client. It then blocks further reads and writes by goroutines
// that the method left running, because an HTTP request must not be used after its handler returns.
func (c *gatewayCall) finish(err error) {
	c.requestMemory.Release()
	if err != nil {
		s := rpc.Status(err)
		if s.Code() == codes.Unauthenticated {
			c.writer.Header().Set("WWW-Authenticate", s.Message())
		}
		// The write fails only if the client has gone.
		_ = c.write(gateway.HTTPStatusFromCode(s.Code()), "error", s.Proto())
	}
	if c.fullDuplex {
		_ = c.controller.SetReadDeadline(time.Now()) // interrupt a blocked RecvMsg
	}
	c.readMu.Lock()
	defer c.readMu.Unlock()
	c.writeMu.Lock()
	defer c.writeMu.Unlock()
	c.abortMu.Lock()
	defer c.abortMu.Unlock()
	c.bodyDecoder = nil
	c.finished = true
	c.returned = true
	// This deadline is for net/http's final write.
	_ = c.controller.SetWriteDeadline(time.Now().Add(jsonWriteTimeout))
}

// Context implements grpc.ServerStream.
func (c *gatewayCall) Context() context.Context { return c.ctx }

// SetHeader implements grpc.ServerStream. It does nothing, since no gateway method sends metadata.
func (c *gatewayCall) SetHeader(metadata.MD) error { return nil }

// SendHeader implements grpc.ServerStream.
func (c *gatewayCall) SendHeader(metadata.MD) error { return nil }

// SetTrailer implements grpc.ServerStream.
func (c *gatewayCall) SetTrailer(metadata.MD) {}
