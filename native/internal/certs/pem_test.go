package certs

import (
	"bytes"
	"encoding/binary"
	"encoding/pem"
	"log/slog"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"
)

func derOf(text string) string {
	block, _ := pem.Decode([]byte(text))
	return string(block.Bytes)
}

func inUTF16(text string) string {
	b, _ := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune("\ufeff"+text)))
	return string(b)
}

// damagedCopies returns the ways in which a PEM block can become unreadable.
func damagedCopies(block string) map[string]string {
	lines := strings.SplitAfter(strings.TrimSpace(block), "\n")
	last := len(lines) - 1
	return map[string]string{
		"DER":           derOf(block),
		"no first line": strings.Join(lines[1:], "") + "\n",
		"no last line":  strings.Join(lines[:last], ""),
		"no boundaries": strings.Join(lines[1:last], ""),
		"lost line":     strings.Replace(block, lines[2], "", 1),
		"bad base64":    strings.Replace(block, "\nM", "\n!", 1),
		"long dashes":   strings.ReplaceAll(block, "--", "—"),
		"one line":      strings.ReplaceAll(block, "\n", " ") + "\n",
		"quoted":        "> " + strings.ReplaceAll(block, "\n", "\n> "),
		"zeros":         string(make([]byte, len(block))),
	}
}

// revokeNew issues and revokes a certificate, and returns the CA's list.
func (p testCA) revokeNew(name string) string {
	p.issue(name, Subject{Name: name})
	_, err := p.Revoke([]string{p.path(name + ".crt")})
	require.NoError(p.t, err)
	return p.readFile(crlFileName)
}

func TestRevocationFileIsReadWholeOrRefused(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	a, b := p.revokeNew("a"), newTestCA(t).revokeNew("b")
	for name, bad := range damagedCopies(b) {
		for _, text := range []string{a + bad, bad + a, a + bad + a, inUTF16(a) + bad, derOf(a) + bad} {
			_, err := parseRevocations([]byte(text))
			require.Error(t, err, name)
		}
	}
	for size := len("-----B"); size < len(b)-1; size++ {
		_, err := parseRevocations([]byte(a + b[:size]))
		require.ErrorIs(t, err, errDamagedBlock, size)
	}

	const comment = "Issuer: CN=Müller, Україна, もの, 0\u0082\n-----\n\tSHA-256:\n"
	for name, text := range map[string]string{
		"comments":      comment + a + strings.Repeat("AB", 32) + "\n" + b + comment,
		"UTF-16":        inUTF16(comment + a + b),
		"joined UTF-16": inUTF16(a) + inUTF16(b),
		"Latin-1":       "Issuer: CN=M\xfcller\n" + a + b,
		"other blocks":  p.readFile("ca.crt") + a + p.readFile("a.key") + b,
		"commented out": a + b + "# " + strings.ReplaceAll(a, "\n", "\n# "),
		"no line ends":  "# ours" + strings.TrimSpace(a) + strings.TrimSpace(b),
		"another label": a + strings.ReplaceAll(b, crlPEMType, "CRL"),
		"copied on DOS": strings.ReplaceAll(a+b, "\n", "\r\n") + "\x1a",
	} {
		r, err := parseRevocations([]byte(text))
		require.NoError(t, err, name)
		require.Len(t, r.lists, 2, name)
	}
}

func TestListInAnUndeclaredEncodingIsRefused(t *testing.T) {
	t.Parallel()
	a, b := newTestCA(t).revokeNew("a"), newTestCA(t).revokeNew("b")
	for name, file := range map[string]string{
		"no mark":         inUTF16(a)[2:],
		"UTF-16 appended": a + inUTF16(b),
		"UTF-8 appended":  inUTF16(a) + b,
		"other order":     inUTF16(a) + "\xfe\xff\x00" + strings.Join(strings.Split(b, ""), "\x00"),
	} {
		_, err := parseRevocations([]byte(file))
		require.ErrorIs(t, err, errPEMEncoding, name)
	}
}

func TestCAOpensFromFilesWithAByteOrderMark(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	p.writeFile("ca.crt", "\ufeff"+p.readFile("ca.crt"))
	p.writeFile("ca.key", inUTF16(p.readFile("ca.key")))
	_, err := OpenAuthority(p.dir)
	require.NoError(t, err)

	p.writeFile("ca.key", p.readFile("ca.key")[2:])
	_, err = OpenAuthority(p.dir)
	require.ErrorIs(t, err, errPEMEncoding)
}

func TestRunningNodeKeepsTheFileThatADamagedOneWouldReplace(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	p.revokeNew("thief")
	k := p.newNodeKeeper("a", nil)
	for _, file := range []string{crlFileName, "ca.crt", "a.crt"} {
		intact := p.readFile(file)
		for name, bad := range damagedCopies(intact) {
			before := k.reload()
			p.writeFile(file, intact+bad)
			require.Same(t, before.revocationList, k.reload().revocationList)
			require.Contains(t, k.Refusal(), file, name)

			p.writeFile(file, intact)
			k.reload()
			require.Empty(t, k.Refusal())
		}
	}
}

func TestDamagedCertificateFileIsReportedAtTheStart(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	p.issue("a", Subject{Name: "a"})
	for _, file := range []string{"ca.crt", "a.crt"} {
		intact := p.readFile(file)
		for name, bad := range damagedCopies(intact) {
			p.writeFile(file, intact+bad)
			var log bytes.Buffer
			p.openKeeper("a", &log).reload()
			require.Equal(t, 1, strings.Count(log.String(), "file="+p.path(file)), name)
			require.Contains(t, log.String(), slog.LevelWarn.String())
			_, err := Read(p.path(file))
			require.Error(t, err, name)
		}
		p.writeFile(file, intact)
	}
}

func TestRevokeKeepsEveryListInItsFile(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	other, err := NewAuthority(t.TempDir(), "other")
	require.NoError(t, err)
	joined := testCA{other, t}.revokeNew("x") + p.readFile(crlFileName) +
		newTestCA(t).revokeNew("y") + p.revokeNew("a")
	p.writeFile("before", joined)
	p.writeFile(crlFileName, joined)
	p.revokeNew("b")
	require.True(t, KeepsRevocations(p.path(crlFileName), p.path("before")))
	require.Len(t, p.ListsIn(p.path(crlFileName)), 1)

	damaged := joined[:len(joined)-30]
	p.writeFile(crlFileName, damaged)
	_, err = p.Revoke(nil)
	require.ErrorIs(t, err, errDamagedBlock)
	require.Equal(t, damaged, p.readFile(crlFileName))
}

func TestJoinedFileIsNeitherRevokedNorRenewedInPart(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	p.issue("a", Subject{Name: "a"})
	p.issue("b", Subject{Name: "b"})
	p.writeFile("both", p.readFile("a.crt")+p.readFile("b.crt"))
	_, err := p.Revoke([]string{p.path("both")})
	require.ErrorIs(t, err, errSeveralHolders)
	require.ErrorIs(t, p.Renew(p.path("both"), 0), errSeveralHolders)

	p.writeFile("pair", p.readFile("a.crt")+p.readFile("a.key"))
	require.ErrorIs(t, p.Renew(p.path("pair"), 0), errHoldsKey)

	p.writeFile("chain", p.readFile("a.crt")+p.readFile("ca.crt"))
	_, err = p.Revoke([]string{p.path("chain")})
	require.NoError(t, err)
}

func FuzzNoTextHidesAPEMBlock(f *testing.F) {
	const block = "-----BEGIN WANTED-----\nAAAA\n-----END WANTED-----"
	f.Add("# comment", "\n"+block)
	f.Add("-----BEGIN X-----\n", "x")
	f.Add("#", "x")
	f.Fuzz(func(t *testing.T, before, after string) {
		blocks, err := decodePEM([]byte(before + block + after))
		for _, b := range blocks {
			if b.Type == "WANTED" {
				return
			}
		}
		require.Error(t, err)
	})
}
