package rpc

import (
	"testing"

	"github.com/stretchr/testify/require"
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
