package setup

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/synod/internal/cli"
)

func TestHostsGetPortsOfTheirOwn(t *testing.T) {
	for hosts, want := range map[string]string{
		"10.0.0.1 DB.example. b:4000":       "10.0.0.1:2379 db.example:2379 b:4000",
		"fd00::1 [fd00:0::1] [fd00::2]:400": "[fd00::1]:2379 [fd00::1]:2479 [fd00::2]:400",
		"localhost 127.0.0.1 localhost":     "localhost:2379 127.0.0.1:2479 localhost:2579",
		"127.0.0.1 127.0.0.2":               "127.0.0.1:2379 127.0.0.2:2379",
		"a:2380 a a:2383":                   "a:2380 a:2479 a:2383",
	} {
		members, err := placeMembers(nil, 1, strings.Fields(hosts))
		require.NoError(t, err, hosts)
		var got []string
		for _, m := range members {
			got = append(got, m.Client())
		}
		require.Equal(t, strings.Fields(want), got)
	}
}

func TestUnusableHostsAreRefused(t *testing.T) {
	for _, hosts := range []string{"", "a,b", "1=a:2380", "https://a", "root@a", "a:", "a:0", ":1",
		"a:65534", "0.0.0.0", "::", "*.example", "10.0.0.300", "fe80::1%eth0", "-oX", "a;b",
		"a:4000 a:4002", "localhost a", "a ::1"} {
		_, err := placeMembers(nil, 1, strings.Split(hosts, " "))
		require.Error(t, err, hosts)
	}
}

func FuzzAcceptedHostIsAValidPeer(f *testing.F) {
	for _, seed := range []string{"a.example", "10.0.0.1:65533", "[::1]:5", "::ffff:1.2.3.4"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		members, err := placeMembers(nil, 1, []string{text})
		if err != nil {
			return
		}
		_, err = cli.ParseAddresses("--peers", "1="+members[0].Page())
		require.NoError(t, err)
		host := members[0].Host
		require.Equal(t, host, cli.ShellQuote(host), "the templates do not escape hosts")
		again, err := placeMembers(nil, 1, []string{members[0].Client()})
		require.NoError(t, err)
		require.Equal(t, members, again)
	})
}
