package rpc

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// nextCallStatus returns the stream and the gRPC status of the next call that ends.
func nextCallStatus(t *testing.T, f *http2.Framer) (uint32, string) {
	if f.ReadMetaHeaders == nil {
		f.ReadMetaHeaders = hpack.NewDecoder(hpackTableBytes, nil)
	}
	for {
		h := nextFrame[*http2.MetaHeadersFrame](t, f)
		for _, field := range h.Fields {
			if field.Name == "grpc-status" {
				return h.StreamID, field.Value
			}
		}
	}
}

func TestIncompleteRequestTimesOutAtItsDeadline(t *testing.T) {
	f, _ := dialRaw(t, newEchoServer())
	require.NoError(t, beginCall(f, 1, "Echo"))
	require.NoError(t, writeHeaders(f, 3, callHeaders("Echo", "20m")))
	require.NoError(t, f.WriteData(3, false, []byte(abcMessage[:6])))
	id, code := nextCallStatus(t, f)
	require.EqualValues(t, 3, id)
	require.Equal(t, "4", code)
}

func TestStreamWithAnUnreadResponseIsResetAtItsDeadline(t *testing.T) {
	f, _ := dialRaw(t, newEchoServer())
	require.NoError(t, f.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 2}))
	require.NoError(t, writeHeaders(f, 1, callHeaders("Echo", "200m")))
	require.NoError(t, f.WriteData(1, true, []byte(abcMessage)))
	require.Equal(t, http2.ErrCodeCancel, nextFrame[*http2.RSTStreamFrame](t, f).ErrCode)
}

func TestUnreadResponsesAreBoundedPerConnection(t *testing.T) {
	e := newEchoServer()
	f, _ := dialRaw(t, e)
	answer := make([]byte, testResponseBudget/6)
	for id := uint32(1); id <= 9; id += 2 {
		require.NoError(t, beginCall(f, id, "Held"))
		require.NoError(t, f.WriteData(id, true, []byte(abcMessage)))
		call := <-e.heldCalls
		call.Answer(&answer, nil)
		call.Flush()
	}
	id, code := nextCallStatus(t, f)
	require.EqualValues(t, 9, id)
	require.Equal(t, "8", code)
}

func TestUnfinishedRequestsAreBoundedPerConnection(t *testing.T) {
	f, _ := dialRaw(t, newEchoServer())
	piece := binary.BigEndian.AppendUint32([]byte{0}, testMessageLimit)
	piece = append(piece, make([]byte, 16<<10-len(piece))...)
	const calls = maxConnMemory/testMessageLimit + 1
	for id := uint32(1); id < 2*calls; id += 2 {
		require.NoError(t, beginCall(f, id, "Echo"))
		for range testMessageLimit / len(piece) {
			require.NoError(t, f.WriteData(id, false, piece))
		}
	}
	id, code := nextCallStatus(t, f)
	require.EqualValues(t, 2*calls-1, id)
	require.Equal(t, "8", code)
}

func TestMalformedHeadersEndOnlyTheirStream(t *testing.T) {
	good := callHeaders("Echo", "1M")
	with := func(name, value string) [][2]string {
		return append(slices.Clone(good), [2]string{name, value})
	}
	f, _ := dialRaw(t, newEchoServer())
	id := uint32(1)
	for _, fields := range [][][2]string{
		with("Upper", "x"), with("connection", "close"), with("te", "gzip"), with("a", "b\n"),
		with("a", " b"), with("content-length", "x"), with(":authority", "late"), good[1:],
		slices.Concat(good[:1], good), slices.Concat([][2]string{{":status", "200"}}, good),
	} {
		for range 2 { // the server handles repeated headers on a separate fast path
			require.NoError(t, writeHeaders(f, id, fields))
			reset := nextFrame[*http2.RSTStreamFrame](t, f)
			require.Equal(t, id, reset.StreamID, fields)
			require.Equal(t, http2.ErrCodeProtocol, reset.ErrCode, fields)
			id += 2
		}
	}
	require.NoError(t, writeHeaders(f, id, good))
	require.NoError(t, f.WriteData(id, true, []byte(abcMessage)))
	require.EqualValues(t, abcMessage, nextFrame[*http2.DataFrame](t, f).Data())
}

func TestGzipRequestsAreAcceptedUpToTheMessageSizeLimit(t *testing.T) {
	//lint:ignore SA1019 Registering gzip for the whole process would hide a missing decoder.
	c := newEchoServer().dial(t, grpc.WithCompressor(grpc.NewGZIPCompressor()))
	for _, size := range []int{0, 3, testMessageLimit} {
		in := bytes.Repeat([]byte("z"), size)
		out, err := invoke(t.Context(), c, "Echo", in)
		require.NoError(t, err)
		require.True(t, bytes.Equal(in, out))
	}
	_, err := invoke(t.Context(), c, "Echo", make([]byte, testMessageLimit+1))
	require.Equal(t, codes.ResourceExhausted, status.Code(err))
	s, in, out := openStream(t, c), []byte("stream"), []byte(nil)
	require.NoError(t, s.SendMsg(&in))
	require.NoError(t, s.RecvMsg(&out))
	require.Equal(t, in, out)
}
