package tests

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// linkOfRelease012 returns a link whose run depends on the defaults of release 0.12, and the first
// digits of the hash that it has in that release.
func linkOfRelease012(t *testing.T, name string) (fragment, hash string) {
	var pinned []struct{ Name, Link, Hash string }
	data := testenv.ReadFile(t, "../links/testdata/old-defaults.json")
	require.NoError(t, json.Unmarshal(data, &pinned))
	for _, p := range pinned {
		if p.Name == name {
			return p.Link, p.Hash[:8]
		}
	}
	t.Fatalf("the test data has no link named %q", name)
	return "", ""
}

func TestOldLinkKeepsItsRunAcrossAReload(t *testing.T) {
	t.Parallel()
	fragment, hash := linkOfRelease012(t, "no options")
	p := open(t, desktop, fragment)
	p.awaitText("#trace-hash", hash)
	p.wait(`location.hash.startsWith("#s=2.")`)
	p.reload()
	p.awaitText("#trace-hash", hash)
}

func TestOldDraftKeepsItsDefaults(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	draft := strings.Replace(lessonTemplate(t), "protocol single-server", "protocol multi-paxos", 1)
	p := open(t, desktop, "#learn")
	p.do(`localStorage.setItem("synod.draft.1.5.a", ` + strconv.Quote(draft) + `);
		location.hash = "#write"`)
	const shown = `document.querySelector("#writer .editor")?.shadowRoot?.textContent
		.match(/defaults=0\.12/g)?.length === 1`
	p.wait(shown)
	p.reload()
	p.wait(shown)
}
