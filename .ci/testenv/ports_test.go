package testenv

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFreePortStaysReservedWhileItsServerIsDown(t *testing.T) {
	address := "127.0.0.1:" + FreePort(t)
	require.Error(t, reserve(t, address))

	server, err := net.Listen("tcp", address)
	require.NoError(t, err)
	require.NoError(t, server.Close())
	require.Error(t, reserve(t, address))
}
