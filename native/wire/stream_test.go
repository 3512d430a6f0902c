package wire

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

func TestWriteFromSendsOneMessageOrReportsTheError(t *testing.T) {
	message := bytes.Repeat([]byte("0123456789"), 100_000)
	errs := make(chan error, 2)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c, err := Accept(w, r, AcceptOptions{})
		if err != nil {
			return
		}
		defer c.Cut()
		errs <- c.WriteFrom(iotest.HalfReader(bytes.NewReader(message)))
		errs <- c.WriteFrom(iotest.ErrReader(io.ErrNoProgress))
	}))
	defer server.Close()
	c, err := Dial(t.Context(), strings.Replace(server.URL, "http", "ws", 1),
		DialOptions{ReadLimit: len(message)})
	require.NoError(t, err)
	defer c.Cut()
	got, text, err := c.Read(nil)
	require.NoError(t, err)
	require.False(t, text)
	require.True(t, bytes.Equal(message, got))
	require.NoError(t, <-errs)
	require.ErrorIs(t, <-errs, io.ErrNoProgress)
}
