package main

import (
	"io"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/credentials"
)

func TestThePortOfClientsTellsGRPCAndHTTPApartAndLosesNoByte(t *testing.T) {
	for said, isRPC := range map[string]bool{
		http2Preface + "\x00\x00\x00\x04": true,
		"GET /health HTTP/1.1\r\n\r\n":    false,
		"PROPFIND / HTTP/1.1\r\n\r\n":     false,
		"PRINT / HTTP/1.1\r\n\r\n":        false,
		"\x16\x03\x01\x02\x00":            false,
	} {
		for _, piece := range []int{1, 3, len(said)} {
			client, conn := net.Pipe()
			go func() {
				for rest := said; rest != ""; rest = rest[min(piece, len(rest)):] {
					_, _ = client.Write([]byte(rest[:min(piece, len(rest))]))
				}
				_ = client.Close()
			}()
			web := newDoor(nil)
			other := make(chan net.Conn, 1)
			go func() {
				c, _ := web.Accept()
				other <- c
			}()
			got, _, err := newPrefaces(web).Clone().(*prefaces).ServerHandshake(conn)
			if !isRPC {
				require.Equal(t, credentials.ErrConnDispatched, err, said)
				got = <-other
			} else {
				require.NoError(t, err, said)
			}
			all, err := io.ReadAll(got)
			require.NoError(t, err)
			require.Equal(t, said, string(all))
			require.NoError(t, web.Close())
			_, err = web.Accept()
			require.ErrorIs(t, err, net.ErrClosed)
		}
	}
}
