package tests

import (
	"bytes"
	"compress/flate"
	"encoding/base64"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	fragment "github.com/synodlab/synod/core/scenario/address"
)

// linkOf encodes a scenario text as a link, using an encoder that is independent of the page's.
func linkOf(t testing.TB, text []byte) string {
	t.Helper()
	var packed bytes.Buffer
	w, err := flate.NewWriter(&packed, flate.BestCompression)
	require.NoError(t, err)
	_, err = w.Write(text)
	require.NoError(t, err)
	require.NoError(t, w.Close())
	version := "1"
	if bytes.Contains(text, []byte("multi-paxos")) {
		version = "2"
	}
	return "#s=" + version + "." + base64.RawURLEncoding.EncodeToString(packed.Bytes())
}

func TestDamagedLinkIsRefusedWithItsReason(t *testing.T) {
	t.Parallel()
	whole := linkOf(t, []byte("title whole\nservers S1 S2\n"))
	for name, link := range map[string]string{
		"bomb": linkOf(t, make([]byte, 64<<20)),
		"cut":  whole[:len(whole)-6],
		"more": whole + "AAAAAAAA",
		"less": strings.Replace(fragment.Seal(whole+"&at=3&run=34"), "34", "3", 1),
	} {
		t.Run(name, func(t *testing.T) {
			p := open(t, desktop, link)
			p.awaitToast("cannot be opened")
			require.Contains(t, p.text("h1"), "Basic Paxos")
		})
	}
}

func TestLinkMangledByEmailStillOpens(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	whole := linkOf(t, []byte("title Sent by mail\nprotocol paxos\nservers S1 S2-S3\nS1 leads\n"))
	for name, link := range map[string]string{
		"sentence": whole + "&at=0.",
		"escaped":  strings.ReplaceAll(whole, "=", "%3D") + ")",
		"wrapped":  whole[:40] + "%20" + whole[40:],
	} {
		t.Run(name, func(t *testing.T) {
			p := open(t, desktop, link)
			require.Contains(t, p.text("h1"), "Sent by mail")
			p.press(".tabs", "Scenario")
			require.Contains(t, p.text(".warnings"), "S2-S3 is read as a single node name")
		})
	}
}

// download returns one of the page's files, as it is sent to a browser that accepts an encoding.
func download(t *testing.T, name, encoding string) []byte {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), "GET", address+"/"+name, nil)
	require.NoError(t, err)
	request.Header.Set("Accept-Encoding", encoding)
	response, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	defer response.Body.Close()
	require.Equal(t, http.StatusOK, response.StatusCode, name)
	body, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return body
}

func TestHostileScenarioTextIsEscaped(t *testing.T) {
	t.Parallel()
	evil := "title <img src=x onerror=alert(1)><script>document.title='owned'</script>\n" +
		"about <svg onload=alert(1)> ${alert(1)} javascript:alert(1)\n" +
		"protocol two-servers\nservers S1 S2\nclients C1\nC1 sends m1 to S1 S2\n" +
		"note \"<b onclick=x>bold</b>\"\n"
	p := open(t, desktop, linkOf(t, []byte(evil)))
	require.Contains(t, p.text("h1"), "<img src=x onerror=alert(1)>")
	const alive = "h1 *, .about *, #panel img, #panel script, [onclick], [onload]"
	require.Zero(t, eval[int](p, `document.querySelectorAll("`+alive+`").length`))
	for _, tab := range []string{"Scenario", "Events"} {
		p.press(".tabs", tab)
		require.Zero(t, eval[int](p, `document.querySelectorAll("`+alive+`").length`))
	}
	require.NotEqual(t, "owned", eval[string](p, `document.title`))
}
