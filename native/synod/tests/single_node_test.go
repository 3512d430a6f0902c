package tests

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/datafile"
)

// These tests use the default ports, so each has a host of its own.

const (
	serveAlone = "synod serve --data-dir data --segment-mib 8"
	// serveSecond starts a node that asks to join the one from serveAlone.
	serveSecond = "synod serve --data-dir second --segment-mib 8 --join --node 2 " +
		"--peers 1=127.0.0.1:2380,2=127.0.0.1:2480 --client-listen 127.0.0.1:2479 " +
		"--peer-listen 127.0.0.1:2480 --http-listen 127.0.0.1:2481"
	peerPortIsOpen = "ss -Hltn | grep -q ':2380 '"
)

func (r *manualRunner) hasPeerPort() bool {
	return r.run(operatorHost, "if "+peerPortIsOpen+"; then echo open; fi") != ""
}

func TestSingleNodeOpensItsPeerPortOnlyIfItIsAskedTo(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newManualRunner(t, operatorHost)
	r.run(operatorHost, "synod cert cluster --peers 1=localhost:2380")
	const certificate = "--cert-file certs/node-1.crt --key-file certs/node-1.key"
	// The directory stays, so each start is also a restart without the flags of the one before.
	for _, c := range []struct {
		flags string
		open  bool
	}{
		{"", false},
		{"--peers 1=127.0.0.1:2380", true},
		{"--client-listen unix:socket", false},
		{"--peer-listen 127.0.0.1:2380", true},
		{certificate, false},
		{certificate + " --trusted-ca-file certs/ca.crt", true},
		{"", false},
	} {
		node := r.start(operatorHost, serveAlone+" "+c.flags)
		require.Equal(t, c.open, r.hasPeerPort(), c.flags)
		node.stop()
	}
}

func TestSingleNodeGrowsOnlyThroughItsAdministrator(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for name, add := range map[string]string{
		"added":     "synod member add 2 --wait 50s",
		"announced": "synod ctl member add second --peer-urls http://127.0.0.1:2480",
		"restored":  "synod member add 2 --wait 50s",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newManualRunner(t, operatorHost)
			first := r.start(operatorHost, serveAlone)
			r.retryCommand("synod put greeting hello")
			r.run(operatorHost, "synod ctl user add root:secret; synod ctl auth enable")
			const login = " --user root:secret"
			if name == "restored" {
				r.run(operatorHost, "synod backup b.db"+login)
				first.stop()
				r.run(operatorHost, "rm -r data; synod restore b.db --data-dir data")
				first = r.start(operatorHost, serveAlone)
				r.retryCommand(getGreeting + login)
			}

			// Neither a stranger nor a failed attempt leaves the port open.
			r.run(operatorHost, "! synod member add 2 --wait 1s")
			r.run(operatorHost, "! synod member add 3 --wait 1s"+login)
			r.start(operatorHost, serveSecond)
			require.False(t, r.hasPeerPort())

			r.run(operatorHost, add+login)
			r.retryCommand("synod member list" + login + " | grep -Eq '^2 +(voter|leader)'")
			const atSecond = " --endpoint 127.0.0.1:2479" + login
			require.Equal(t, "hello\n", r.retryCommand(getGreeting+atSecond))

			// The first node finds its peer again without --peers, even without its stored addresses.
			for i, prepare := range []string{"true", "rm data/" + datafile.Addresses} {
				first.stop()
				r.run(operatorHost, prepare)
				first = r.start(operatorHost, serveAlone)
				r.retryCommand(fmt.Sprint("synod put restarts ", i, atSecond))
			}
		})
	}
}

func TestPageServesNoKeysIfClientsUseOnlyUnixSockets(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newManualRunner(t, operatorHost)
	for flags, servesKeys := range map[string]bool{
		"unix:socket":                false,
		"unix:socket --http-kv":      true,
		"unix:socket,127.0.0.1:2379": true,
	} {
		node := r.start(operatorHost, serveAlone+" --client-listen "+flags)
		answer := r.run(operatorHost, "curl -s http://127.0.0.1:2381/kv")
		require.Equal(t, servesKeys, !strings.Contains(answer, "--http-kv"), flags)
		node.stop()
	}
}
