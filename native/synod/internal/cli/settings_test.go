package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNodeIDIsDerivedFromTheHostname(t *testing.T) {
	for host, number := range map[string]int{"synod-2": 2, "synod-12.synod.default.svc": 12,
		"db3": 3, "7": 7, "synod-0": 0, "synod": 0, "node1a": 0, "synod-2x.n3": 0} {
		var n NodeNumber
		err := n.FromHost(host)
		require.Equal(t, number == 0, err != nil, host)
		require.EqualValues(t, number, n, host)
	}
}

func FuzzReadSettings(f *testing.F) {
	for _, seed := range []string{"data-dir: /d\nnode: 3\n", "\ufeffa: [b, c]\r\n",
		"a: &x b\nc: *x", "<<: {a: b}", "---\n--- \n", "a:\n\t- b", "? [a]\n: b",
		"!!binary a: b", "\xff\xfea\x00:\x00"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		name := filepath.Join(t.TempDir(), "f")
		require.NoError(t, os.WriteFile(name, text, 0o600))
		all, err := readConfigFile(name)
		if err != nil {
			require.Contains(t, err.Error(), name, "whose fault it is")
			require.Empty(t, all)
		}
		for i, s := range all {
			for _, other := range all[:i] {
				require.NotEqual(t, other.name, s.name)
			}
		}
	})
}
