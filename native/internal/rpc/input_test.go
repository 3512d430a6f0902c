package rpc

import (
	"bytes"
	"encoding/binary"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestDeclaredLengthReservesNoMemory(t *testing.T) {
	e := newEchoServer()
	f, _ := dialRaw(t, e)
	body := binary.BigEndian.AppendUint32([]byte{0}, testMessageLimit)
	require.NoError(t, beginCall(f, 1, "Echo"))
	for i, data := range [][]byte{body, make([]byte, maxFrameBytes), make([]byte, maxFrameBytes)} {
		require.NoError(t, f.WriteData(1, false, data))
		// Once this call has started, the server has handled the frame before it.
		id := uint32(3 + 2*i)
		require.NoError(t, beginCall(f, id, "Held"))
		require.NoError(t, f.WriteData(id, true, []byte(abcMessage)))
		c := (<-e.heldCalls).conn
		c.mu.Lock()
		buffer := c.calls[1].unreadBody
		c.mu.Unlock()
		require.LessOrEqual(t, cap(buffer), 2*len(buffer))
	}
}

func TestLargeRequestsThatArriveTogetherStayIntact(t *testing.T) {
	c := newEchoServer().dial(t)
	var all sync.WaitGroup
	for client := range 8 {
		all.Go(func() {
			for i := range 10 {
				// Odd sizes go to the Starter, and even ones to the regular handler.
				in := bytes.Repeat([]byte{byte(10*client + i)}, testMessageLimit>>(i%3)-client)
				out, err := invoke(t.Context(), c, "Echo", in)
				assert.NoError(t, err)
				assert.True(t, bytes.Equal(in, out))
			}
		})
	}
	all.Wait()
}
