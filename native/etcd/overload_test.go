package etcd

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestGatewayAnswers429WhileTheNodeIsOverloaded(t *testing.T) {
	t.Parallel()
	node := newMemoryNode()
	node.failWith(func(context.Context, []byte) error { return ErrBusy })
	f := NewFrontend(node)
	g := &testGateway{f, t, httptest.NewServer(f.Gateway())}
	t.Cleanup(func() { f.Stop(); g.server.Close() })
	require.JSONEq(t, `{"code": 8, "message": "etcdserver: too many requests"}`,
		g.post(http.StatusTooManyRequests, "/v3/kv/put", `{"key":"YQ=="}`))
}
