package remote

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/synod/internal/cli"
)

func TestPlayIsFollowedOnlyIfItOwnsTheDefaultEndpoint(t *testing.T) {
	const first = `{"nodes":[{"client":"` + cli.DefaultEndpoint + `"},`
	for answer, want := range map[string][]string{
		first + `{"client":"127.0.0.1:7"}]}`:   {cli.DefaultEndpoint, "127.0.0.1:7"},
		first + `{"client":"192.0.2.1:7"}]}`:   nil,
		`{"nodes":[{"client":"127.0.0.1:7"}]}`: nil,
		`{"nodes":[{"name":"1"}]}`:             nil,
		"<html>":                               nil,
	} {
		page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, answer)
		}))
		require.Equal(t, want, playEndpoints(t.Context(), page.URL), answer)
		page.Close()
	}
}

func TestNamedClusterIsNeverReplacedByPlay(t *testing.T) {
	for arg, want := range map[string]bool{
		"--user=ann":                        true,
		"--endpoint=" + cli.DefaultEndpoint: false,
		"--cacert=ca.crt":                   false,
	} {
		var f Flags
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		f.Register(flags)
		require.NoError(t, flags.Parse([]string{arg}))
		require.Equal(t, want, f.usesDefaults(), arg)
	}
}
