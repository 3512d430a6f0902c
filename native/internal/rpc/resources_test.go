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

// outcome returns the stream and the gRPC status of the next call that ends.
func outcome(t *testing.T, f *http2.Framer) (uint32, string) {
	if f.ReadMetaHeaders == nil {
		f.ReadMetaHeaders = hpack.NewDecoder(hpackTableBytes, nil)
	}
	for {
		h := next[*http2.MetaHeadersFrame](t, f)
		for _, field := range h.Fields {
			if field.Name == "grpc-status" {
				return h.StreamID, field.Value
			}
		}
	}
}

func TestIncompleteRequestTimesOutAtItsDeadline(t *testing.T) {
	f, _ := dialRaw(t, newEchoes())
	require.NoError(t, beginCall(f, 1, "Echo"))
	require.NoError(t, writeFields(f, 3, callFields("Echo", "20m")))
	require.NoError(t, f.WriteData(3, false, []byte(abc[:6])))
	id, code := outcome(t, f)
	require.EqualValues(t, 3, id)
	require.Equal(t, "4", code)
}

func TestStreamWithAnUnreadResponseIsResetAtItsDeadline(t *testing.T) {
	f, _ := dialRaw(t, newEchoes())
	require.NoError(t, f.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 2}))
	require.NoError(t, writeFields(f, 1, callFields("Echo", "200m")))
	require.NoError(t, f.WriteData(1, true, []byte(abc)))
	require.Equal(t, http2.ErrCodeCancel, next[*http2.RSTStreamFrame](t, f).ErrCode)
}

func TestUnreadResponsesAreBoundedPerConnection(t *testing.T) {
	e := newEchoes()
	f, _ := dialRaw(t, e)
	answer := make([]byte, maxConnMemory/4)
	for id := uint32(1); id <= 9; id += 2 {
		require.NoError(t, beginCall(f, id, "Held"))
		require.NoError(t, f.WriteData(id, true, []byte(abc)))
		call := <-e.held
		call.Answer(&answer, nil)
		call.Flush()
	}
	id, code := outcome(t, f)
	require.EqualValues(t, 9, id)
	require.Equal(t, "8", code)
}

func TestUnfinishedRequestsAreBoundedPerConnection(t *testing.T) {
	f, _ := dialRaw(t, newEchoes())
	piece := binary.BigEndian.AppendUint32([]byte{0}, largest)
	piece = append(piece, make([]byte, 16<<10-len(piece))...)
	const calls = maxConnMemory/largest + 1
	for id := uint32(1); id < 2*calls; id += 2 {
		require.NoError(t, beginCall(f, id, "Echo"))
		for range largest / len(piece) {
			require.NoError(t, f.WriteData(id, false, piece))
		}
	}
	id, code := outcome(t, f)
	require.EqualValues(t, 2*calls-1, id)
	require.Equal(t, "8", code)
}

func TestMalformedHeadersEndOnlyTheirStream(t *testing.T) {
	good := callFields("Echo", "1M")
	with := func(name, value string) [][2]string {
		return append(slices.Clone(good), [2]string{name, value})
	}
	f, _ := dialRaw(t, newEchoes())
	id := uint32(1)
	for _, fields := range [][][2]string{
		with("Upper", "x"), with("connection", "close"), with("te", "gzip"), with("a", "b\n"),
		with("a", " b"), with("content-length", "x"), with(":authority", "late"), good[1:],
		slices.Concat(good[:1], good), slices.Concat([][2]string{{":status", "200"}}, good),
	} {
		for range 2 { // the server handles repeated headers on a separate fast path
			require.NoError(t, writeFields(f, id, fields))
			reset := next[*http2.RSTStreamFrame](t, f)
			require.Equal(t, id, reset.StreamID, fields)
			require.Equal(t, http2.ErrCodeProtocol, reset.ErrCode, fields)
			id += 2
		}
	}
	require.NoError(t, writeFields(f, id, good))
	require.NoError(t, f.WriteData(id, true, []byte(abc)))
	require.EqualValues(t, abc, next[*http2.DataFrame](t, f).Data())
}

func TestGzipRequestsAreAcceptedUpToTheMessageSizeLimit(t *testing.T) {
	//lint:ignore SA1019 Registering gzip for the whole process would hide a missing decoder.
	c := newEchoes().dial(t, grpc.WithCompressor(grpc.NewGZIPCompressor()))
	for _, size := range []int{0, 3, largest} {
		in := bytes.Repeat([]byte("z"), size)
		out, err := ask(t.Context(), c, "Echo", in)
		require.NoError(t, err)
		require.True(t, bytes.Equal(in, out))
	}
	_, err := ask(t.Context(), c, "Echo", make([]byte, largest+1))
	require.Equal(t, codes.ResourceExhausted, status.Code(err))
	s, in, out := openStream(t, c), []byte("stream"), []byte(nil)
	require.NoError(t, s.SendMsg(&in))
	require.NoError(t, s.RecvMsg(&out))
	require.Equal(t, in, out)
}
