package tests

import (
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/playground"
)

// What `go install` gives may be older than these sources: only what always holds is asked of it.
func TestThePageThatEveryCommandHoldsRunsAScenario(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(playground.Handler(playground.Options{}))
	t.Cleanup(server.Close)
	p := openAt(t, desk, server.URL, "#K-15")
	require.Positive(t, p.count())
}
