package tests

import (
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/playground"
)

// The page that `go install` embeds may be older than these sources, so this test checks only
// behavior that every version has.
func TestPlaygroundEmbeddedInTheBinaryRunsAScenario(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(playground.Handler(playground.Options{}))
	t.Cleanup(server.Close)
	p := openAt(t, desktop, server.URL, "#K-15")
	require.Positive(t, p.eventCount())
}
