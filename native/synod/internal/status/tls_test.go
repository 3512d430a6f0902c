package status

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/engine/adminapi"
	"github.com/synodlab/synod/native/internal/health"
)

func TestStatusComparesRevocationLists(t *testing.T) {
	type lists = []certs.ListVersion
	list := func(ca string, number uint64, entries string) lists {
		return lists{{CA: ca, Number: number, Entries: entries, Serials: strings.Fields(entries)}}
	}
	current := list("a", 3, "x")
	for name, c := range map[string]struct {
		admin, node3 lists
		want         health.Name
		advice       string
	}{
		"equal":           {current, current, health.RevocationsUnknown, "rsm"},
		"only reissued":   {list("a", 4, "x"), list("a", 2, "x"), health.RevocationsUnknown, ""},
		"another CA":      {nil, list("b", 1, ""), "", ""},
		"behind its peer": {nil, list("a", 1, ""), health.RevocationsOutdated, "synod status"},
		"no list":         {current, nil, health.RevocationsOutdated, "copy the newest"},
		"older":           {list("a", 4, "x y"), current, health.RevocationsOutdated, "newest"},
		"forked":          {current, list("a", 3, "y"), health.RevocationsOutdated, "merge"},
		"forked earlier":  {list("a", 9, "y"), current, health.RevocationsOutdated, "merge"},
		"two CAs":         {current, list("b", 1, "y"), health.RevocationsOutdated, "append"},
		"old folder":      {list("a", 2, ""), current, health.LocalRevocationsOutdated, "merge"},
		"lost list":       {lists{}, current, health.LocalRevocationsOutdated, "merge"},
	} {
		s := healthySurvey() // node 1 reports no lists, like a server of package rsm
		s.local.isAdmin = c.admin != nil
		s.local.revocations = c.admin
		s.Answers[2].Self.TLS = &adminapi.TLSState{VerifiesClients: true, Revocations: current}
		s.Answers[3].Self.TLS = &adminapi.TLSState{VerifiesClients: true, Revocations: c.node3}
		first := append(s.tlsConditions(), health.Condition{})[0]
		require.Equal(t, c.want, first.Name, name)
		require.Contains(t, first.Do, c.advice, name)
		require.Equal(t, c.want != health.RevocationsOutdated, s.status().Healthy, name)
		require.NoError(t, s.cluster(0).CanStop(1), name)
	}
}

func TestKeyThatEveryoneCanReadIsNoted(t *testing.T) {
	dir := t.TempDir()
	key := filepath.Join(dir, "root.key")
	testenv.WriteFile(t, key, nil)
	require.NoError(t, os.Chmod(key, 0o644))
	for mode, exposed := range map[os.FileMode]bool{0o700: false, 0o755: true} {
		require.NoError(t, os.Chmod(dir, mode))
		notes := inspectLocalFiles(dir, "", time.Now()).notes
		require.Equal(t, exposed, notes.Has(health.LocalKeyExposed))
	}
}
