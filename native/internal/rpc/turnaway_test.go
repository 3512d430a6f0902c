package rpc

import (
	"net"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"

	"github.com/synodlab/synod/native/internal/virtualtime"
)

func TestOnlyLibrariesThatRepeatCallsAreTurnedAway(t *testing.T) {
	for agent, repeats := range map[string]bool{
		"my-program grpc-go/1.85.0":                        true,
		"grpc-java-netty/1.41.0":                           true,
		"grpc-java-netty/1.39.0":                           false,
		"grpc-python/1.51.1 grpc-c/29.0.0 (linux; chttp2)": true,
		"grpc-c++/1.30.2 grpc-c/10.0.0 (linux; chttp2)":    false,
		"grpc-node-js/1.14.0":                              true,
		"grpc-node-js/1.7.3":                               false,
		"tonic/0.12.3":                                     false,
		"":                                                 false,
	} {
		require.Equal(t, repeats, repeatingLibraries.MatchString(agent), agent)
	}
}

func TestGoAwayForTheCCoreCoversEveryCallThatMayHaveRun(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := newEchoServer()
		defer e.Stop()
		client, server := net.Pipe()
		go e.ServeConn(server, []byte(http2.ClientPreface))
		f := http2.NewFramer(client, client)
		require.NoError(t, f.WriteSettings())

		headers := append(callHeaders("Wait", "5S"), [2]string{"user-agent", "grpc-c/29.0.0"})
		var calls sync.WaitGroup
		const served = 3
		for id := uint32(1); id <= 7; id += 2 {
			require.NoError(t, writeHeaders(f, id, headers))
			require.NoError(t, f.WriteData(id, true, []byte(abcMessage)))
			if ctx := <-e.waiting; id != served {
				calls.Go(func() { assert.Equal(t, id > served, TurnAway(ctx), id) })
			}
		}
		calls.Wait()
		require.EqualValues(t, served, nextFrame[*http2.GoAwayFrame](t, f).LastStreamID)
	})
}

func TestCallThroughAProxyIsNotTurnedAway(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := newEchoServer()
		defer e.Stop()
		client, server := net.Pipe()
		go e.ServeConn(server, []byte(http2.ClientPreface))
		f := http2.NewFramer(client, client)
		require.NoError(t, f.WriteSettings())

		for i, name := range []string{"x-other", "x-forwarded-for"} {
			id := uint32(2*i + 1)
			headers := append(callHeaders("Wait", "5S"),
				[2]string{"user-agent", "grpc-go/1.85.0"}, [2]string{name, "192.0.2.1"})
			require.NoError(t, writeHeaders(f, id, headers))
			require.NoError(t, f.WriteData(id, true, []byte(abcMessage)))
			require.Equal(t, name == "x-other", CanTurnAway(<-e.waiting), name)
		}
	})
}
