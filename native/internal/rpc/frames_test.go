package rpc

import (
	"bytes"
	"io"
	"math"
	"net"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// dialRaw connects a client that writes its frames by hand.
func dialRaw(t *testing.T, e *echoServer) (*http2.Framer, net.Conn) {
	c, err := net.Dial("tcp", e.listen(t))
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	require.NoError(t, c.SetDeadline(time.Now().Add(time.Minute)))
	_, err = io.WriteString(c, http2.ClientPreface)
	require.NoError(t, err)
	f := http2.NewFramer(c, c)
	require.NoError(t, f.WriteSettings())
	return f, c
}

func callHeaders(method, timeout string) [][2]string {
	return [][2]string{{":method", "POST"}, {":scheme", "http"}, {":path", "/t/" + method},
		{"content-type", grpcContentType}, {"grpc-timeout", timeout}}
}

func beginCall(f *http2.Framer, id uint32, method string) error {
	return writeHeaders(f, id, callHeaders(method, "99999999H"))
}

func writeHeaders(f *http2.Framer, id uint32, fields [][2]string) error {
	var block bytes.Buffer
	for _, p := range fields {
		_ = hpack.NewEncoder(&block).WriteField(hpack.HeaderField{Name: p[0], Value: p[1]})
	}
	return f.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: block.Bytes(),
		EndHeaders: true})
}

func nextFrame[F http2.Frame](t *testing.T, f *http2.Framer) F {
	for {
		frame, err := f.ReadFrame()
		require.NoError(t, err)
		if wanted, ok := frame.(F); ok {
			return wanted
		}
	}
}

const abcMessage = "\x00\x00\x00\x00\x03abc"

func TestResponseRespectsAChangingFlowControlWindow(t *testing.T) {
	f, _ := dialRaw(t, newEchoServer())
	window := func(bytes uint32) {
		require.NoError(t,
			f.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: bytes}))
	}
	window(2)
	require.NoError(t, beginCall(f, 1, "Echo"))
	for i := range abcMessage {
		require.NoError(t, f.WriteDataPadded(1, false, []byte{abcMessage[i]}, make([]byte, 9)))
	}
	require.NoError(t, f.WriteData(1, true, nil))
	require.EqualValues(t, abcMessage[:2], nextFrame[*http2.DataFrame](t, f).Data())
	window(0) // the stream's window is now -2
	require.NoError(t, f.WriteWindowUpdate(1, 6))
	require.EqualValues(t, abcMessage[2:6], nextFrame[*http2.DataFrame](t, f).Data())
	window(2)
	require.EqualValues(t, abcMessage[6:], nextFrame[*http2.DataFrame](t, f).Data())
	require.True(t, nextFrame[*http2.HeadersFrame](t, f).StreamEnded())
}

// A client retries every call whose stream ID is above the one in the last GOAWAY frame. If the
// server had served such a call, a write would take effect twice.
func TestLastGoAwayCoversEveryCallThatWasServed(t *testing.T) {
	e := newEchoServer()
	f, _ := dialRaw(t, e)
	nextFrame[*http2.SettingsFrame](t, f)
	require.True(t, nextFrame[*http2.SettingsFrame](t, f).IsAck())
	go e.GracefulStop()
	require.EqualValues(t, math.MaxInt32, nextFrame[*http2.GoAwayFrame](t, f).LastStreamID)
	require.NoError(t, beginCall(f, 1, "Stream"))
	require.NoError(t, f.WritePing(true, nextFrame[*http2.PingFrame](t, f).Data))
	require.NoError(t, beginCall(f, 3, "Stream"))
	require.EqualValues(t, 1, nextFrame[*http2.GoAwayFrame](t, f).LastStreamID)
	require.Equal(t, http2.ErrCodeRefusedStream, nextFrame[*http2.RSTStreamFrame](t, f).ErrCode)
}

func TestFlowControlPingIsAcknowledgedAfterOrdinaryPings(t *testing.T) {
	f, c := dialRaw(t, newEchoServer())
	var both bytes.Buffer
	for _, ping := range [][8]byte{bdpPingPayload, {}} {
		require.NoError(t, http2.NewFramer(&both, nil).WritePing(false, ping))
	}
	_, err := both.WriteTo(c)
	require.NoError(t, err)
	require.Zero(t, nextFrame[*http2.PingFrame](t, f).Data)
	require.Equal(t, bdpPingPayload, nextFrame[*http2.PingFrame](t, f).Data)
}

func TestProtocolViolationsGetTheMatchingErrorCode(t *testing.T) {
	for code, violate := range map[http2.ErrCode]func(*http2.Framer){
		http2.ErrCodeProtocol:    func(f *http2.Framer) { _ = beginCall(f, 2, "Echo") },
		http2.ErrCodeFlowControl: func(f *http2.Framer) { _ = f.WriteWindowUpdate(0, 1<<31-1) },
		http2.ErrCodeFrameSize: func(f *http2.Framer) {
			_ = f.WriteData(1, true, make([]byte, maxFrameBytes+1))
		},
		http2.ErrCodeCompression: func(f *http2.Framer) {
			_ = f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: []byte{0xfe}})
		},
		http2.ErrCodeEnhanceYourCalm: func(f *http2.Framer) {
			_ = f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1})
			for range 2 {
				_ = f.WriteContinuation(1, false, bytes.Repeat([]byte{0x90}, maxFrameBytes))
			}
		},
	} {
		f, _ := dialRaw(t, newEchoServer())
		violate(f)
		require.Equal(t, code, nextFrame[*http2.GoAwayFrame](t, f).ErrCode)
	}
}

func TestBadFrameOnAnIdleStreamEndsTheConnection(t *testing.T) {
	for _, violate := range []func(*http2.Framer) error{
		func(f *http2.Framer) error { return f.WriteData(2, true, nil) },
		func(f *http2.Framer) error { return f.WriteRSTStream(2, http2.ErrCodeCancel) },
		func(f *http2.Framer) error { return f.WriteWindowUpdate(2, 1) },
		func(f *http2.Framer) error { return f.WriteWindowUpdate(5, 0) },
		func(f *http2.Framer) error {
			return f.WritePriority(5, http2.PriorityParam{StreamDep: 5})
		},
	} {
		f, _ := dialRaw(t, newEchoServer())
		f.AllowIllegalWrites = true
		require.NoError(t, beginCall(f, 3, "Echo"))
		require.NoError(t, violate(f))
		require.Equal(t, http2.ErrCodeProtocol, nextFrame[*http2.GoAwayFrame](t, f).ErrCode)
	}
}

func TestUnusualHeadersAreTreatedAsSpecified(t *testing.T) {
	e := newEchoServer()
	e.HandleHTTP(http.NotFoundHandler())
	f, _ := dialRaw(t, e)
	f.ReadMetaHeaders = hpack.NewDecoder(hpackTableBytes, nil)
	limit, _ := nextFrame[*http2.SettingsFrame](t, f).Value(http2.SettingMaxHeaderListSize)
	require.EqualValues(t, maxHeaderBytes, limit)

	require.NoError(t, writeHeaders(f, 1, append(callHeaders("Echo", "1H"),
		[2]string{"te", "Trailers"}, [2]string{"authorization", "Bearer "})))
	require.NoError(t, f.WriteData(1, true, []byte(abcMessage)))
	require.EqualValues(t, abcMessage, nextFrame[*http2.DataFrame](t, f).Data())
	require.True(t, nextFrame[*http2.MetaHeadersFrame](t, f).StreamEnded())

	require.NoError(t, beginCall(f, 3, "Ec\nho"))
	require.Equal(t, http2.ErrCodeProtocol, nextFrame[*http2.RSTStreamFrame](t, f).ErrCode)

	require.NoError(t, writeHeaders(f, 5,
		append(callHeaders("page", "")[:3], [2]string{"expect", "100-continue"})))
	require.Equal(t, "100", nextFrame[*http2.MetaHeadersFrame](t, f).PseudoValue("status"))

	joined := toMetadata([]hpack.HeaderField{{Name: "x-bin", Value: "YQ==, Yg"}})
	require.Equal(t, []string{"a", "b"}, joined["x-bin"])
}

func TestServerStopsReadingFromAClientThatNeverReads(t *testing.T) {
	client, server := net.Pipe()
	defer client.Close()
	go newEchoServer().ServeConn(server, []byte(http2.ClientPreface))
	var pings bytes.Buffer
	require.NoError(t, http2.NewFramer(&pings, nil).WriteSettings())
	for f := http2.NewFramer(&pings, nil); pings.Len() < 4*maxWriteBacklogBytes; {
		require.NoError(t, f.WritePing(false, [8]byte{}))
	}
	require.NoError(t, client.SetDeadline(time.Now().Add(time.Second)))
	_, err := pings.WriteTo(client)
	require.ErrorIs(t, err, os.ErrDeadlineExceeded)
}

// Whatever a client sends, the server must reply with valid frames, and must hold no calls after
// the connection has ended.
func FuzzConnection(f *testing.F) {
	for _, method := range []string{"Echo", "Stream", "Fail"} {
		var b bytes.Buffer
		w := http2.NewFramer(&b, nil)
		_ = w.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 3})
		_ = beginCall(w, 1, method)
		_ = w.WriteData(1, true, []byte(abcMessage))
		_ = w.WriteWindowUpdate(1, 2)
		_ = w.WriteRSTStream(1, http2.ErrCodeCancel)
		_ = writeHeaders(w, 3, callHeaders("page", "1S")[:3])
		f.Add(b.Bytes())
	}
	f.Fuzz(func(t *testing.T, frames []byte) {
		client, server := net.Pipe()
		require.NoError(t, client.Close())
		e := newEchoServer()
		e.HandleHTTP(http.NotFoundHandler())
		c := newConn(e.Server, server, append([]byte(http2.ClientPreface), frames...))
		c.writing = true // prevents writes, so all output stays in the buffer
		c.serve()
		c.close()
		c.mu.Lock()
		defer c.mu.Unlock()
		require.Empty(t, c.calls)
		require.Zero(t, c.requestBytes)
		require.Zero(t, e.opt.Responses.Used())
		answers := http2.NewFramer(nil, bytes.NewReader(c.buf))
		var err error
		for err == nil {
			_, err = answers.ReadFrame()
		}
		require.Equal(t, io.EOF, err)
	})
}
