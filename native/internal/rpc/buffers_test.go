package rpc

import (
	"bytes"
	"crypto/rand"
	"io"
	"net"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/mem"
)

// sizedBytes implements Sized for raw bytes.
type sizedBytes []byte

func (s *sizedBytes) Size() int                                  { return len(*s) }
func (s *sizedBytes) MarshalToSizedBuffer(b []byte) (int, error) { return copy(b, *s), nil }

func TestConnectionReaderReturnsItsBufferToThePoolAtEOF(t *testing.T) {
	data := make([]byte, 3*largeBufferBytes)
	rand.Read(data)
	in := &connReader{unread: data[:5], source: bytes.NewReader(data[5:]),
		unpooledBuf: make([]byte, readBufferBytes)}
	require.NoError(t, iotest.TestReader(in, data))
	require.Equal(t, io.EOF, in.err)
	require.Nil(t, in.pooledBuf)
}

// discardSocket is a socket that accepts everything at once.
type discardSocket struct{ net.Conn }

func (discardSocket) TryWrite(b []byte) int { return len(b) }

func TestResponsesAreSentWithoutAllocating(t *testing.T) {
	c, call := newConn(newEchoServer().Server, discardSocket{}, nil), new(Call)
	short := make(sizedBytes, 100)
	long := mem.BufferSlice{mem.SliceBuffer(make([]byte, 3*maxFrameBytes))}
	require.Zero(t, testing.AllocsPerRun(200, func() {
		c.sendWindow = initialWindow
		*call = Call{conn: c, streamID: 1, sendWindow: initialWindow, requestDone: true}
		call.outgoingMessage.setGRPCPayload(long)
		c.sendMessage(call, 0)
		require.True(t, call.TryAnswer(&short))
		call.Flush()
	}))
	require.LessOrEqual(t, cap(c.buf)+cap(c.spareBuf)+cap(c.unpooledBuf), maxIdleBufferBytes)
}
