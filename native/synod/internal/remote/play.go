package remote

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/synodlab/synod/native/synod/internal/cli"
)

const (
	// playListURL is where `synod play` lists its nodes by default.
	playListURL = "http://127.0.0.1:2378/cluster.json"
	// playListTimeout allows for the time that `synod play` waits for a frozen node.
	playListTimeout = 5 * time.Second
	// maxPlayListBytes limits the answer, in case another program has the port.
	maxPlayListBytes = 1 << 20
)

// usesDefaults reports whether no setting has named a cluster, or its certificates.
func (f *Flags) usesDefaults() bool {
	return !f.Endpoints.IsSet && slices.Equal(f.Endpoints.List, []string{cli.DefaultEndpoint}) &&
		!f.UsesTLS(cli.DefaultEndpoint)
}

// playEndpoints returns the endpoints of the `synod play` that serves url, provided that the
// default endpoint is one of them. Otherwise it returns nil, because the user has meant another
// cluster. Trying the usual ports of nodes 2 and 3 instead could reach any cluster.
func playEndpoints(ctx context.Context, url string) []string {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil
	}
	client := http.Client{
		Timeout:       playListTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	response, err := client.Do(request)
	if err != nil {
		return nil // usually `synod play` is not running
	}
	defer response.Body.Close()

	var list struct {
		Nodes []struct {
			Client string `json:"client"`
		} `json:"nodes"`
	}
	if json.NewDecoder(io.LimitReader(response.Body, maxPlayListBytes)).Decode(&list) != nil {
		return nil
	}

	var endpoints []string
	for _, node := range list.Nodes {
		// A command that names no endpoint must never leave this machine.
		if address, err := netip.ParseAddrPort(node.Client); err != nil || !address.Addr().IsLoopback() {
			return nil
		}
		endpoints = append(endpoints, node.Client)
	}
	if !slices.Contains(endpoints, cli.DefaultEndpoint) {
		return nil
	}
	return endpoints
}
