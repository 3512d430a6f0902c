package rpc

import (
	"bytes"
	"context"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"

	"github.com/synodlab/synod/native/internal/virtualtime"
)

func TestQuietServerSpeaksOnlyWhenItHasAReason(t *testing.T) {
	type client struct {
		*http2.Framer
		makeReady func()
	}
	for name, reason := range map[string]func(client) error{
		"ready":   func(c client) error { c.makeReady(); return nil },
		"request": func(c client) error { return beginCall(c.Framer, 1, "Stream") },
		"setting": func(c client) error { return c.WriteSettings(http2.Setting{ID: 0xf5d0, Val: 1}) },
		"HAProxy": func(c client) error { return c.WriteSettings(streamLimit(100)) },
		"error":   func(c client) error { return c.WriteData(1, true, nil) },
	} {
		t.Run(name, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				_, f, makeReady := dialQuietServer(t)
				require.NoError(t, reason(client{f, makeReady}))
				first, err := f.ReadFrame()
				require.NoError(t, err)
				require.Equal(t, http2.FrameSettings, first.Header().Type)
				require.False(t, first.(*http2.SettingsFrame).IsAck())
			})
		})
	}
}

func streamLimit(n uint32) http2.Setting {
	return http2.Setting{ID: http2.SettingMaxConcurrentStreams, Val: n}
}

// dialQuietServer connects to a server that is not ready, and checks that it stays quiet.
func dialQuietServer(t *testing.T) (e *echoServer, f *http2.Framer, makeReady func()) {
	ready, makeReady := context.WithCancel(context.Background())
	e = newEchoServer()
	e.StayQuietUntil(ready)
	c, far := net.Pipe()
	go e.ServeConn(far, nil)
	t.Cleanup(e.Stop)

	_, err := io.WriteString(c, http2.ClientPreface)
	require.NoError(t, err)
	f = http2.NewFramer(c, c)
	require.NoError(t, f.WriteSettings(streamLimit(0))) // as gRPC for C and for Java do
	require.NoError(t, f.WritePing(false, [8]byte{}))
	require.NoError(t, c.SetReadDeadline(time.Now().Add(time.Hour)))
	_, err = f.ReadFrame()
	require.ErrorIs(t, err, os.ErrDeadlineExceeded)
	require.NoError(t, c.SetReadDeadline(time.Now().Add(time.Second)))
	return e, f, makeReady
}

func TestGracefulStopClosesAQuietConnectionAtOnce(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e, f, _ := dialQuietServer(t)
		began := time.Now()
		e.GracefulStop()
		require.Zero(t, time.Since(began))
		_, err := f.ReadFrame()
		require.ErrorIs(t, err, io.EOF)
	})
}

// recordingConn is a connection that can only be written to.
type recordingConn struct {
	net.Conn
	written bytes.Buffer
}

func (c *recordingConn) Write(b []byte) (int, error) { return c.written.Write(b) }

func TestEagerSettingFollowsThePrefaceHoweverThatIsWritten(t *testing.T) {
	const input = http2.ClientPreface + "rest"
	const setting = "\x00\x00\x06\x04\x00\x00\x00\x00\x00" + "\xf5\xd0\x00\x00\x00\x01"
	for cut := range len(input) {
		var out recordingConn
		c := Eager(&out)
		for _, part := range []string{input[:cut], input[cut:]} {
			n, err := io.WriteString(c, part)
			require.NoError(t, err)
			require.Len(t, part, n)
		}
		require.Equal(t, http2.ClientPreface+setting+"rest", out.written.String())
	}
}
