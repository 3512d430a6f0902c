package tests

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/certs"
)

func TestPasswordFromStandardInputIsUsedWholeOrRefused(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newLoneNode(t, "--bcrypt-cost", "4")
	ctl := func(code int, input, line string, more ...string) {
		t.Helper()
		args := strings.Fields("ctl " + line + " --endpoint " + c.addrs[0].client)
		command := synod(t.Context(), append(args, more...)...)
		command.Env = append(command.Env, "PATH="+os.Getenv("PATH")) // the prompt runs stty
		command.Stdin = strings.NewReader(input)
		out, _ := command.CombinedOutput()
		require.Equal(t, code, command.ProcessState.ExitCode(), "%s <%q: %s", line, input, out)
	}
	ctl(0, "first\r\n", "user add root --interactive=false")
	for _, user := range []string{"a:secret", "b --no-password", "c --new-user-password secret"} {
		ctl(0, "", "user add --interactive=false "+user)
	}
	for _, input := range []string{"", "\nsecond\n", "two words\n", "caf\xe9\n"} {
		ctl(128, input, "user add ann --interactive=false")
		ctl(128, input, "user passwd root --interactive=false")
	}
	ctl(128, "padded \npadded \n", "user passwd root")
	ctl(1, strings.Repeat("x", 73), "user passwd root --interactive=false") // too long for bcrypt

	ctl(0, "", "auth enable")
	ctl(0, "second\nfirst\n", "user passwd root --interactive=false --user root")
	ctl(0, "two words\ntwo words\n", "user passwd root --user root:second")
	ctl(0, "", "user list", "--user=root:two words")
}

func TestByteOrderMarkIsRefusedOnlyInANewPassword(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const mark = "\ufeff"
	c := newLoneNode(t, "--bcrypt-cost", "4")
	ctl := func(code int, input, line string) (namesMark bool) {
		t.Helper()
		args := strings.Fields("ctl " + line + " --endpoint " + c.addrs[0].client)
		command := synod(t.Context(), args...)
		command.Env = append(command.Env, "PATH="+os.Getenv("PATH")) // the prompt runs stty
		command.Stdin = strings.NewReader(input)
		out, _ := command.CombinedOutput()
		require.Equal(t, code, command.ProcessState.ExitCode(), "%s <%q: %s", line, input, out)
		return strings.Contains(string(out), "begins with a byte order mark")
	}
	for _, mark := range []string{mark, "\xff\xfe", "\xfe\xff"} {
		require.True(t, ctl(128, mark+"secret\r\n", "user add a --interactive=false"))
		require.True(t, ctl(128, strings.Repeat(mark+"secret\r\n", 2), "user add a"))
		require.True(t, ctl(128, "", "user add a:"+mark+"secret"))
		require.True(t, ctl(128, "", "user add a --new-user-password "+mark+"secret"))
	}
	ctl(0, "secret\r\n", "user add a --interactive=false")

	// Another client has stored this password with its mark.
	_, err := c.client(1).UserAdd(t.Context(), "root", mark+"old")
	require.NoError(t, err)
	ctl(0, "", "auth enable")
	require.False(t, ctl(0, "", "user list --user root:"+mark+"old"))
	require.False(t, ctl(0, "secret\n"+mark+"old\n",
		"user passwd root --interactive=false --user root"))
	for _, user := range []string{"a", "root"} {
		ctl(0, "", "user get "+user+" --user "+user+":secret")
	}
}

func TestCommandsReadCertificatesWithAByteOrderMark(t *testing.T) {
	if runtime.GOOS != "linux" {
		testenv.Missing(t, "`synod ctl` converts such files only on Linux")
	}
	testenv.Slow(t)
	t.Parallel()
	c := newTLSCluster(t)
	for name, e := range map[string]encoding.Encoding{
		"ca.crt":     unicode.UTF8BOM,
		"client.crt": unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		"client.key": unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	} {
		content, err := os.ReadFile(c.file(name))
		require.NoError(t, err)
		content, err = e.NewEncoder().Bytes(content)
		require.NoError(t, err)
		testenv.WriteFile(t, c.file(name), content)
	}
	for i := range c.addrs {
		c.start(i+1, append(c.tlsFlags("node-"+strconv.Itoa(i+1)), "--client-cert-auth")...)
	}
	c.leader()

	for _, command := range []string{"put k v", "ctl put k v", "ctl lock k true"} {
		runLine(t, 0, command+" --endpoint "+c.addrs[0].client+" --cacert "+c.file("ca.crt")+
			" --cert "+c.file("client.crt")+" --key "+c.file("client.key"))
	}
}

func TestExpiredCAIsNamedAsTheCause(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, expired := range []string{"ca", "node-1", "node-1 root ca"} {
		dir := t.TempDir()
		runLine(t, 0, "init localhost --dir "+dir)
		admin := filepath.Join(dir, "admin")
		load := func(name string) tls.Certificate {
			pair, err := tls.LoadX509KeyPair(admin+"/"+name+".crt", admin+"/"+name+".key")
			require.NoError(t, err)
			return pair
		}
		ca := load("ca")
		for name := range strings.FieldsSeq(expired) {
			cert := load(name).Leaf
			cert.NotBefore = time.Now().Add(-3 * time.Hour)
			cert.NotAfter = time.Now().Add(-2 * time.Hour)
			der, err := x509.CreateCertificate(rand.Reader, cert, ca.Leaf, cert.PublicKey, ca.PrivateKey)
			require.NoError(t, err)
			text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
			require.NoError(t, os.WriteFile(admin+"/"+name+".crt", text, 0o600))
		}

		// The commands get no further than the handshake, so any server with the certificate will do.
		server := httptest.NewUnstartedServer(nil)
		server.Config.ErrorLog = log.New(io.Discard, "", 0)
		server.EnableHTTP2 = true
		server.TLS = &tls.Config{Certificates: []tls.Certificate{load("node-1")}}
		server.StartTLS()
		t.Cleanup(server.Close)

		isCA := strings.HasSuffix(expired, "ca")
		for _, command := range []string{"status", "get key", "backup -"} {
			out := runLine(t, 1, command+" --config "+admin+" --endpoint "+server.URL)
			require.Equal(t, isCA, strings.Contains(out, certs.ErrCAExpired.Error()), out)
			require.Equal(t, !isCA, strings.Contains(out, "synod cert renew"), out)
		}
		for _, command := range []string{"renew", "revoke"} {
			out, _ := synod(t.Context(), "cert", command, "--config", admin).CombinedOutput()
			require.Equal(t, isCA, strings.Contains(string(out), certs.ErrCAExpired.Error()), "%s", out)
		}
	}
}
