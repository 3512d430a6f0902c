package rsm

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/certs/certstest"
	"github.com/synodlab/synod/native/internal/engine/backup"
)

// These packages register handlers, flags, metrics or types when they are imported. The test's own
// process imports several of them, so it asks the go command.
func TestImportingThePackageChangesNoGlobalState(t *testing.T) {
	t.Parallel()
	out, err := exec.Command("go", "list", "-deps", ".").Output()
	require.NoError(t, err)
	require.Contains(t, string(out), "net/http\n")
	for name := range strings.FieldsSeq(string(out)) {
		require.NotRegexp(t, `^(expvar|flag|testing|net/http/pprof|golang.org/x/net/trace)$|`+
			`^google.golang.org/|/client_golang/`, name)
	}
}

// newCustomTLS returns settings with a new CA, and a certificate that names only a host.
func newCustomTLS(t *testing.T) *tls.Config {
	subject := certs.Node("synod", 1, []string{"127.0.0.1"})
	subject.URIs = nil
	files := certstest.Issue(t, t.TempDir(), "host", subject, time.Hour)
	cert, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	require.NoError(t, err)
	root, err := os.ReadFile(files.CA)
	require.NoError(t, err)
	pool := x509.NewCertPool()
	require.True(t, pool.AppendCertsFromPEM(root))
	return &tls.Config{Certificates: []tls.Certificate{cert}, RootCAs: pool}
}

func freeListener(t *testing.T) net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	return l
}

func TestCallerSuppliedTLSConfigAuthenticatesClients(t *testing.T) {
	t.Parallel()
	c, own, foreign := newCluster(t, 2), newCustomTLS(t), newCustomTLS(t)
	foreign.RootCAs = own.RootCAs
	dynamic := own.Clone()
	dynamic.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		return &tls.Config{Certificates: own.Certificates}, nil
	}
	listeners := map[int]net.Listener{1: freeListener(t), 2: freeListener(t)}
	for node, l := range listeners {
		c.peers[node] = l.Addr().String()
	}
	c.adjustConfig = func(c *Config) {
		c.Listener, c.TLS = listeners[c.Node], []*tls.Config{1: own, 2: dynamic}[c.Node]
	}
	c.start(1, 2)
	require.Equal(t, "1", c.do(2, "first"))
	require.Nil(t, own.NextProtos, "the caller's settings are not changed")

	for _, address := range c.peers {
		admitted := func(config *tls.Config) bool {
			client := &http.Client{Transport: &http.Transport{TLSClientConfig: config}}
			defer client.CloseIdleConnections()
			answer, err := client.Post("https://"+address+"/", "text/plain", nil)
			if err != nil {
				return false
			}
			defer answer.Body.Close()
			return answer.StatusCode != http.StatusUnauthorized
		}
		require.True(t, admitted(own))
		require.False(t, admitted(foreign))
		require.False(t, admitted(&tls.Config{RootCAs: own.RootCAs}))
	}
}

func TestFailedOpenClosesTheListener(t *testing.T) {
	t.Parallel()
	pool := x509.NewCertPool()
	for want, c := range map[string]Config{
		"needs RootCAs":      {TLS: new(tls.Config)},
		"needs Certificates": {TLS: &tls.Config{RootCAs: pool}},
		"InsecureSkipVerify": {TLS: &tls.Config{RootCAs: pool, InsecureSkipVerify: true}},
		"either TLS":         {TLS: new(tls.Config), CertFile: "a", KeyFile: "b", CAFile: "c"},
		"either Listen":      {Listen: "127.0.0.1:0"},
	} {
		c.Dir, c.Node, c.Listener = t.TempDir(), 1, freeListener(t)
		c.Peers = map[int]string{1: c.Listener.Addr().String()}
		_, err := Open(c, new(listMachine))
		require.ErrorIs(t, err, ErrInvalid)
		require.ErrorContains(t, err, want)
		require.ErrorIs(t, c.Listener.Close(), net.ErrClosed)
	}
}

func TestBackupDownloadIsLoggedWithItsClient(t *testing.T) {
	t.Parallel()
	log, err := os.CreateTemp(t.TempDir(), "log")
	require.NoError(t, err)
	defer log.Close()
	c, own := newCluster(t, 1), newCustomTLS(t)
	l := freeListener(t)
	c.peers[1] = l.Addr().String()
	c.adjustConfig = func(c *Config) {
		c.Listener, c.TLS, c.Logger = l, own, slog.New(slog.NewTextHandler(log, nil))
	}
	c.start(1)
	c.do(1, "first")
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: own.Clone()}}
	answer, err := client.Get("https://" + c.peers[1] + backup.Path)
	require.NoError(t, err)
	require.NoError(t, answer.Body.Close())
	require.Equal(t, http.StatusOK, answer.StatusCode)
	// The log is written in the background.
	user := own.Certificates[0].Leaf.Subject.CommonName
	line := regexp.MustCompile(`op=backup user="?` + user + `"? address=127`)
	c.eventually(func() bool { return line.Match(testenv.ReadFile(t, log.Name())) })
}

func TestWebPagesCanNeitherDownloadNorAdministerAGroup(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	l := freeListener(t)
	c.peers[1] = l.Addr().String()
	c.adjustConfig = func(c *Config) { c.Listener = l }
	c.start(1)
	c.do(1, "first")

	for _, try := range []struct {
		method, path, host, header string
		want                       int
	}{
		{"GET", backup.Path, "page.example", "Accept", http.StatusForbidden},
		{"POST", "/", "page.example", "Origin", http.StatusForbidden},
		{"POST", "/", c.peers[1], "Origin", http.StatusForbidden},
		{"GET", "/peer", "page.example", "Origin", http.StatusForbidden},
		{"GET", backup.Path, c.peers[1], "Accept", http.StatusOK},            // curl
		{"GET", backup.Path, "service.example", "User-Agent", http.StatusOK}, // synod backup
		{"GET", "/metrics", "service.example", "Accept", http.StatusOK},
	} {
		r, err := http.NewRequest(try.method, "http://"+c.peers[1]+try.path, nil)
		require.NoError(t, err)
		r.Host = try.host
		r.Header.Set(try.header, "http://page.example")
		answer, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
		require.NoError(t, err)
		require.NoError(t, answer.Body.Close())
		require.Equal(t, try.want, answer.StatusCode, try)
	}
}

func TestClosedNodeFreesItsPortWhileTheProgramStartsProcesses(t *testing.T) {
	if runtime.GOOS != "linux" {
		testenv.Missing(t, "only Linux can shut down a listening socket")
	}
	testenv.KeepStartingProcesses(t)

	config := Config{Dir: t.TempDir(), Node: 1, Peers: map[int]string{1: testenv.FreeAddress(t)}}
	cfg, err := config.engineConfig()
	require.NoError(t, err)
	for range 2000 {
		server, err := newNodeServer(&config, cfg)
		require.NoError(t, err)
		require.NoError(t, server.close())
	}
}
