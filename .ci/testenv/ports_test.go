package testenv

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFreePortStaysReservedWhileItsServerIsDown(t *testing.T) {
	address := "127.0.0.1:" + FreePort(t)
	require.Error(t, Reserve(t, address))

	server, err := net.Listen("tcp", address)
	require.NoError(t, err)
	require.NoError(t, server.Close())
	require.Error(t, Reserve(t, address))
}

func TestPortOfAnotherProgramCannotBeReserved(t *testing.T) {
	other, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer other.Close()
	require.Error(t, Reserve(t, other.Addr().String()))
}

func TestFreeAddressCanBeUsedWhileOtherTestsStartProcesses(t *testing.T) {
	KeepStartingProcesses(t)

	for range 500 {
		server, err := net.Listen("tcp", FreeAddress(t))
		require.NoError(t, err)
		require.NoError(t, server.Close())
	}
}
