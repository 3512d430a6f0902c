package tests

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/synod/internal/app"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

func TestMistakenCommandSuggestsTheIntendedOne(t *testing.T) {
	t.Parallel()
	for args, suggestion := range map[string]string{
		"member lsit":                     "did you mean list?",
		"member delete 2":                 "did you mean remove?",
		"disk verfy data":                 "did you mean verify?",
		"cert rnew":                       "did you mean renew?",
		"ctl user lsit":                   "did you mean list?",
		"help membr":                      "did you mean member?",
		"delete":                          "\tdel\n",
		"start":                           "\tserve\n",
		"health":                          "\tstatus\n",
		"snapshot save":                   "\tbackup\n",
		"list":                            "this?\n\tlibrary\n",
		"share":                           "this?\n\tlink\n",
		"playground":                      "this?\n\tplay\n",
		"rnu --json":                      "this?\n\trun\n",
		"help share":                      "did you mean link?",
		"status -w json":                  "use --json",
		"run K-15 --format=json":          "use --json",
		"get --json key":                  "use -w json",
		"ctl alarm list --json":           "use -w json",
		"run http://127.0.0.1:2378/#play": "#play is a screen",
		"show #new":                       "#new is a screen",
		"run":                             "in quotes",
		"play --port 4000":                "did you mean --base-port?",
		"status --jsno":                   "did you mean --json?",
		"member list -w table":            "`synod ctl member list`",
		"member list --write-out=table":   "`synod ctl member list`",
		"status -wtable":                  "`synod ctl endpoint status`",
	} {
		_, log, code := run(t, strings.Fields(args)...)
		assert.NotZero(t, code, args)
		assert.Contains(t, log, suggestion, args)
	}
}

func TestUnrelatedWordGetsNoSuggestion(t *testing.T) {
	t.Parallel()
	for _, args := range []string{"play --foam", "member lamp", "run -w table", "lamp"} {
		_, log, _ := run(t, strings.Fields(args)...)
		assert.NotRegexp(t, "[Dd]id you mean|ctl", log, args)
		assert.Contains(t, log, "--help", args)
	}
}

func TestSynonymHidesNamesThatAreOnlySpelledAlike(t *testing.T) {
	require.Equal(t, []string{"library"}, cli.SimilarCommands(app.Command(), "list"))
}

func TestWebServerAsEndpointIsNotSaidToRequireTLS(t *testing.T) {
	t.Parallel()
	page := httptest.NewServer(http.NotFoundHandler())
	defer page.Close()
	for _, args := range []string{"get k", "status", "member list"} {
		out, log, code := run(t, append(strings.Fields(args), "--endpoint", page.URL)...)
		assert.NotZero(t, code, args)
		assert.Contains(t, out+log, "not the node's client port", args)
		assert.NotContains(t, out+log, "TLS", args)
	}
}
