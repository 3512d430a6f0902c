package rpc

import (
	"bytes"
	"io"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNonGRPCRequestsGoToTheHTTPHandler(t *testing.T) {
	e := newEchoServer()
	e.HandleHTTP(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/abort" {
			panic(http.ErrAbortHandler)
		}
		w.Header().Set("Seen", r.Method+" "+r.URL.Query().Get("q")+" "+r.Header.Get("Sent"))
		w.WriteHeader(http.StatusCreated)
		_, _ = io.Copy(w, r.Body)
	}))
	url, transport := "http://"+e.listen(t), &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	client := http.Client{Transport: transport}
	_, err := client.Post(url+"/abort", "text/plain", nil)
	require.Error(t, err)
	for _, size := range []int{0, 1, httpResponseBufferBytes, 20 * testMessageLimit} {
		body := bytes.Repeat([]byte("x"), size)
		request, err := http.NewRequest(http.MethodPut, url+"/path?q=1", bytes.NewReader(body))
		require.NoError(t, err)
		request.Header.Set("Sent", "this")
		answer, err := client.Do(request)
		require.NoError(t, err)
		got, err := io.ReadAll(answer.Body)
		require.NoError(t, err)
		require.NoError(t, answer.Body.Close())
		require.Equal(t, http.StatusCreated, answer.StatusCode)
		require.Equal(t, "PUT 1 this", answer.Header.Get("Seen"))
		require.True(t, bytes.Equal(body, got))
	}
}
