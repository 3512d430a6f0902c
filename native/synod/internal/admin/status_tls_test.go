package admin

import (
	"os"
	"path/filepath"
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
		return lists{{CA: ca, Number: number, Entries: entries}}
	}
	current := list("a", 3, "x")
	for name, c := range map[string]struct {
		admin, node3 lists
		want         health.Name
	}{
		"equal":           {current, current, ""},
		"only reissued":   {list("a", 4, "x"), list("a", 2, "x"), ""},
		"another CA":      {nil, list("b", 1, ""), ""},
		"behind its peer": {nil, list("a", 1, ""), health.RevocationsOutdated},
		"no list":         {current, nil, health.RevocationsOutdated},
		"forked":          {current, list("a", 3, "y"), health.RevocationsOutdated},
		"old folder":      {list("a", 2, "y"), current, health.LocalRevocationsOutdated},
	} {
		s := healthySurvey() // node 1 reports no lists, like an older release
		s.local.revocations = c.admin
		s.answers[2].Self.TLS = &adminapi.TLSState{VerifiesClients: true, Revocations: current}
		s.answers[3].Self.TLS = &adminapi.TLSState{VerifiesClients: true, Revocations: c.node3}
		require.Equal(t, c.want, append(s.tlsConditions(), health.Condition{})[0].Name, name)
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
