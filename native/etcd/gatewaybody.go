package etcd

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/internal/bufpool"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/rpc/intake"
)

// This file reads the requests of the JSON gateway, within the budget for requests.

// prepareRequestBody prepares to read requests from the body of r. stream is nil for a unary
// method.
func (c *gatewayCall) prepareRequestBody(r *http.Request, stream *grpc.StreamDesc,
	requests *intake.Budget) error {
	c.clientStreams = stream != nil && stream.ClientStreams
	c.fullDuplex = c.clientStreams && (r.ContentLength < 0 || r.ContentLength > c.maxRequestBytes)
	account := requests.FromContext(r.Context())
	if account == nil {
		account = requests.Open()
	}
	c.requestMemory = account.Begin(c.interruptRead)
	if c.fullDuplex {
		_ = c.controller.EnableFullDuplex()
		c.writer.Header().Set("Connection", "close") // the call may end in the middle of the body
		c.body.R = r.Body
	} else if err := c.readWholeBody(r); err != nil {
		return err
	}
	c.bodyDecoder = json.NewDecoder(c)
	c.serverStreams = stream != nil
	_ = c.controller.SetReadDeadline(time.Time{})
	_ = c.controller.SetWriteDeadline(time.Time{})
	return nil
}

// readWholeBody reads the body before the call begins, because net/http only detects a disconnected
// client once the body has been consumed.
func (c *gatewayCall) readWholeBody(r *http.Request) (err error) {
	body := io.LimitReader(r.Body, c.maxRequestBytes+1)
	expected := c.maxRequestBytes
	if r.ContentLength >= 0 {
		expected = min(expected, r.ContentLength)
	}
	// Over HTTP/2, the data would keep arriving during a wait.
	c.wholeBody, err = c.requestMemory.ReadAll(body, int(expected), r.ProtoMajor == 1)
	switch {
	case err == intake.ErrRefused:
		c.requestMemory.Release()
		// Many clients read no response until they have sent their whole request.
		_, _ = io.Copy(io.Discard, body)
		return c.refuse(expected)
	case err != nil:
		return status.Error(codes.InvalidArgument, err.Error())
	case int64(len(c.wholeBody)) > c.maxRequestBytes:
		return c.tooLargeError()
	}
	c.body.R = bytes.NewReader(c.wholeBody)
	return nil
}

func (c *gatewayCall) refuse(bytes int64) error {
	c.reportRefusal(c.ctx, metadataLookupFunc(c.ctx), base.RefusedForMemory, bytes)
	return intake.ErrRefused
}

// interruptRead ends the wait for the rest of a refused request, unless that is about to arrive.
func (c *gatewayCall) interruptRead(stalled bool) {
	c.abortMu.Lock()
	defer c.abortMu.Unlock()
	if !c.returned && (stalled || c.fullDuplex) {
		_ = c.controller.SetReadDeadline(time.Now())
	}
}

// Read implements io.Reader for bodyDecoder, and charges a stream's current request to the budget.
func (c *gatewayCall) Read(b []byte) (int, error) {
	// Limit the data that the decoder reads beyond the end of a request.
	n, err := c.body.Read(b[:min(len(b), bufpool.MinBytes)])
	if c.fullDuplex && !c.requestMemory.Resize(int(c.bytesRead()), 0) {
		return 0, intake.ErrRefused
	}
	return n, err
}

// bytesRead returns how much of the body the latest call of RecvMsg has read.
func (c *gatewayCall) bytesRead() int64 { return c.maxRequestBytes + 1 - c.body.N }

// RecvMsg implements grpc.ServerStream.
func (c *gatewayCall) RecvMsg(v any) error {
	c.readMu.Lock()
	defer c.readMu.Unlock()
	if c.bodyDecoder == nil {
		return io.EOF
	}

	unmarshal := gatewayMarshaler.UnmarshalOptions.Unmarshal
	if !c.clientStreams {
		defer c.freeBody()
		if txn, ok := v.(*limitedTxn); ok {
			txn.refusal = txn.limits.checkJSONTxn(c.wholeBody)
			if txn.refusal != nil {
				return nil
			}
			v = txn.Message
		}

		// The decoder would make two more copies. It is needed only if the body is not one value.
		if unmarshal(c.wholeBody, toProtobufAPIV2(v)) == nil {
			return nil
		}
	}

	c.body.N = c.maxRequestBytes + 1
	var text json.RawMessage
	err := c.bodyDecoder.Decode(&text)
	if err == nil && c.fullDuplex {
		err = c.freeStreamedRequest()
	}
	if err != nil {
		c.freeBody()
	}

	switch {
	case err == nil:
		err = unmarshal(text, toProtobufAPIV2(v))
	case err == intake.ErrRefused:
		return c.refuse(c.bytesRead())
	case c.body.N == 0:
		return c.tooLargeError()
	case err == io.EOF && c.clientStreams:
		return io.EOF
	case err == io.EOF: // an empty body is a request with no fields set
		return nil
	}

	if err != nil {
		return status.Error(codes.InvalidArgument, err.Error())
	}
	return nil
}

// freeStreamedRequest frees the memory of the request that has just been decoded.
func (c *gatewayCall) freeStreamedRequest() error {
	if c.bytesRead() > intake.SmallBytes { // a decoder never shrinks its buffer
		ahead, _ := io.ReadAll(c.bodyDecoder.Buffered()) // it reads from memory
		c.bodyDecoder = json.NewDecoder(io.MultiReader(bytes.NewReader(ahead), c))
	}
	if !c.requestMemory.Resize(0, 0) {
		return intake.ErrRefused
	}
	return nil
}

// freeBody frees the body after its last request. A unary call stays in the budget for its decoded
// request, but a stream does not, because it may last forever.
func (c *gatewayCall) freeBody() {
	bufpool.Put(c.wholeBody)
	c.wholeBody = nil
	c.body.R = nil
	c.bodyDecoder = nil
	if c.serverStreams {
		c.requestMemory.Release()
	}
}
