package main

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHostedArticleGetsTheVersionAndAddressesOfItsSite(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		indexFile:           `<head><script src="main.js"></script></head>`,
		articleFile:         `<head><link href="article.css?v=0"></head>` + siteLinksMarker,
		articleFile + ".br": "stale",
		serviceWorkerFile:   "",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	urls := siteAddresses{public: "https://x.example/synod/", source: `https://y.example/"a`}
	require.NoError(t, prepareStaticHosting(dir, "..", urls))
	read := func(name string) string {
		text, _ := os.ReadFile(filepath.Join(dir, name)) // a missing file counts as empty
		return string(text)
	}
	version := regexp.MustCompile(`\?v=\w+`).FindString(read(indexFile))
	for _, part := range []string{`"article.css` + version + `"`,
		`"og:url" content="https://x.example/synod/paxos.html"`,
		`"og:image" content="https://x.example/synod/paxos.png"`,
		`href="https://y.example/&#34;a"`} {
		require.Contains(t, read(articleFile), part)
	}
	require.NotEqual(t, "stale", read(articleFile+".br"))
	require.NotEmpty(t, read(articlePreviewFile))
	require.Contains(t, read(serviceWorkerFile), articleFile)
}
