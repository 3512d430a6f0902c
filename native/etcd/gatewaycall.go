package etcd

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"sync"
	"time"

	gateway "github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/protoadapt"

	"github.com/synodlab/synod/native/internal/rpc"
)

const (
	// jsonBytes bounds one request, unless twice Limits.MaxRequestBytes is more.
	jsonBytes = 4 << 20
	// jsonGrowth is about how many times its size an answer takes while it becomes JSON.
	jsonGrowth = 4
	// jsonWriteWait is how long a client may take to read one answer.
	jsonWriteWait = 2 * time.Minute
)

var (
	// gatewayJSON spells messages as etcd does.
	gatewayJSON = &gateway.JSONPb{
		MarshalOptions:   protojson.MarshalOptions{UseProtoNames: true},
		UnmarshalOptions: protojson.UnmarshalOptions{DiscardUnknown: true},
	}
)

func (c *jsonCall) tooLarge() error {
	return status.Errorf(codes.ResourceExhausted,
		"synod: request is too large: at most %d bytes of JSON expected", c.most)
}

// jsonCall is one request to the gateway, as a grpc.ServerStream. Errors of control are ignored:
// they say that a ResponseWriter has no such limit to lift, or that the next write will fail.
type jsonCall struct {
	ctx     context.Context
	w       http.ResponseWriter
	control *http.ResponseController
	answers *answers
	most    int64 // bytes of one request
	lines   bool  // answers are a stream: each is a line, inside of "result" or "error"
	many    bool  // requests are a stream
	duplex  bool  // they are read while answers are written

	writing sync.Mutex
	sent    bool // the status of HTTP is written
	over    bool // nothing more may be

	reading  sync.Mutex
	body     io.LimitedReader
	requests *json.Decoder // of body; nil when the call is over
}

// begin makes the requests of r readable. stream is nil for a unary method.
func (c *jsonCall) begin(r *http.Request, stream *grpc.StreamDesc) error {
	c.many = stream != nil && stream.ClientStreams
	c.duplex = c.many && (r.ContentLength < 0 || r.ContentLength > c.most)
	if c.duplex {
		_ = c.control.EnableFullDuplex()
		c.w.Header().Set("Connection", "close") // the call may end in the middle of the body
		c.body.R = r.Body
	} else {
		// The server notices that a client has gone only when the body was read to its end.
		all, err := io.ReadAll(io.LimitReader(r.Body, c.most+1))
		if err != nil {
			return status.Error(codes.InvalidArgument, err.Error())
		}
		if int64(len(all)) > c.most {
			return c.tooLarge()
		}
		c.body.R = bytes.NewReader(all)
	}
	c.requests, c.lines = json.NewDecoder(&c.body), stream != nil
	_ = c.control.SetReadDeadline(time.Time{})
	_ = c.control.SetWriteDeadline(time.Time{})
	return nil
}

// RecvMsg is grpc.ServerStream's.
func (c *jsonCall) RecvMsg(v any) error {
	c.reading.Lock()
	defer c.reading.Unlock()
	if c.requests == nil {
		return io.EOF
	}
	c.body.N = c.most + 1
	var text json.RawMessage
	err := c.requests.Decode(&text)
	switch {
	case err == nil:
		err = gatewayJSON.UnmarshalOptions.Unmarshal(text, messageOf(v))
	case c.body.N == 0:
		return c.tooLarge()
	case err == io.EOF && c.many:
		return io.EOF
	case err == io.EOF: // no body is a request without fields
		return nil
	}
	if err != nil {
		return status.Error(codes.InvalidArgument, err.Error())
	}
	return nil
}

// messageOf is a message of etcd, which an older generator made, as protojson takes it.
func messageOf(v any) protoadapt.MessageV2 {
	return protoadapt.MessageV2Of(v.(protoadapt.MessageV1))
}

// SendMsg is grpc.ServerStream's.
func (c *jsonCall) SendMsg(v any) error {
	if err := c.ctx.Err(); err != nil && c.lines {
		return err
	}
	if size := c.takeOver(v); size > 0 {
		release, err := c.answers.reserve(c.ctx, jsonGrowth*size)
		if err != nil {
			return err
		}
		defer release()
		defer time.AfterFunc(slowest, release).Stop()
	}
	return c.write(http.StatusOK, "result", messageOf(v))
}

// takeOver frees the room that a large answer holds, and returns its size; 0 for other answers.
// That room is too little for JSON, which shares no values with the store.
func (c *jsonCall) takeOver(v any) (size int) {
	var release func()
	switch r := v.(type) {
	case *pb.RangeResponse:
		release, _ = take(c.answers, r)
	case *pb.TxnResponse:
		release, _ = take(c.answers, r)
	}
	if release == nil {
		return 0
	}
	release()
	return v.(interface{ Size() int }).Size()
}

// write sends a message; in a stream as a field of that name. code counts for the first one.
func (c *jsonCall) write(code int, field string, m protoadapt.MessageV2) error {
	text, err := gatewayJSON.MarshalOptions.Marshal(m)
	if err != nil {
		return unreadable(err.Error())
	}
	var b bytes.Buffer
	if c.lines {
		b.WriteString(`{"` + field + `":`)
	}
	// protojson puts spaces after commas in some builds, and scripts search this text.
	if err := json.Compact(&b, text); err != nil {
		return unreadable(err.Error())
	}
	if c.lines {
		b.WriteString("}\n")
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	if c.over {
		return context.Canceled
	}
	_ = c.control.SetWriteDeadline(time.Now().Add(jsonWriteWait))
	if !c.sent {
		c.sent = true
		c.w.Header().Set("Content-Type", "application/json")
		c.w.WriteHeader(code)
	}
	if _, err := c.w.Write(b.Bytes()); err != nil || !c.lines {
		return err
	}
	err = c.control.Flush()
	_ = c.control.SetWriteDeadline(time.Time{})
	return err
}

// finish tells the client of err, and shuts out the goroutines that a method left behind: nobody
// may use a request whose handler has returned.
func (c *jsonCall) finish(err error) {
	if err != nil {
		s := rpc.Status(err)
		if s.Code() == codes.Unauthenticated {
			c.w.Header().Set("WWW-Authenticate", s.Message())
		}
		// It fails only if the client has gone.
		_ = c.write(gateway.HTTPStatusFromCode(s.Code()), "error", s.Proto())
	}
	if c.duplex {
		_ = c.control.SetReadDeadline(time.Now()) // ends a RecvMsg that waits
	}
	c.reading.Lock()
	defer c.reading.Unlock()
	c.writing.Lock()
	defer c.writing.Unlock()
	c.requests, c.over = nil, true
	_ = c.control.SetWriteDeadline(time.Now().Add(jsonWriteWait)) // for the end of the answer
}

// Context is grpc.ServerStream's.
func (c *jsonCall) Context() context.Context { return c.ctx }

// SetHeader is grpc.ServerStream's. No method of the gateway answers with metadata.
func (c *jsonCall) SetHeader(metadata.MD) error { return nil }

// SendHeader is grpc.ServerStream's.
func (c *jsonCall) SendHeader(metadata.MD) error { return nil }

// SetTrailer is grpc.ServerStream's.
func (c *jsonCall) SetTrailer(metadata.MD) {}
