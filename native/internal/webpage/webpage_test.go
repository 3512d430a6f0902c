package webpage

import (
	"net/http"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func siteWith(template string) http.Handler {
	return http.FileServerFS(fstest.MapFS{
		templateFile: {Data: []byte(template)},
		"code.js":    {Data: []byte("if (a < b) {{title}}")},
	})
}

func TestTextsAreNeitherMarkupNorSlots(t *testing.T) {
	const text = `"</title>$0{{text code.js}}`
	const escaped = `&#34;&lt;/title&gt;$0{{text code.js}}`
	p := Page{
		Fragment:    text,
		PublicURL:   text,
		Title:       text,
		Explanation: []string{text},
		Steps:       []string{text},
	}
	for _, slot := range []string{"fragment", "public-url", "title", "explanation", "steps"} {
		file, err := p.HTML(siteWith("{{" + slot + "}}{{text code.js 0}}"))
		require.NoError(t, err)
		require.Contains(t, file, escaped, slot)
		require.Contains(t, file, "if (a < b) {{title}}")
	}
}

func TestLargeDiagramIsLeftOut(t *testing.T) {
	p := Page{Diagram: make([]byte, maxDiagramBytes+1)}
	file, err := p.HTML(siteWith("{{picture}}"))
	require.NoError(t, err)
	require.Less(t, len(file), 100)
}

func TestIncompleteSiteIsAnError(t *testing.T) {
	_, err := new(Page).HTML(http.NotFoundHandler())
	require.ErrorContains(t, err, templateFile)
	_, err = new(Page).HTML(siteWith("{{gzip synod.wasm 0}}"))
	require.ErrorContains(t, err, "synod.wasm")
}
