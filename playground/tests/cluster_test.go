package tests

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/websocket"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/playground"
)

// serveFakeCluster serves the page as a node does, with a list of nodes and a trace stream. The
// stream ends after one frame, which forces the page to reconnect.
func serveFakeCluster(t *testing.T, visits *atomic.Int32) string {
	t.Helper()
	mux := http.NewServeMux()
	mux.Handle("/", playground.New(site, playground.Options{}))
	mux.Handle("/trace", websocket.Handler(func(c *websocket.Conn) {
		n := visits.Add(1)
		event := fmt.Sprintf(`{"event":%d,"at":1700000000000000,"node":"n1","kind":"chosen",`+
			`"slot":%d,"ballot":"2.1.3","value":"5 bytes a1b2"}`, n, n)
		status := fmt.Sprintf(`{"status":{"node":1,"leader":1,"ballot":"1.1.1","chosen":%d,`+
			`"applied":12,"role":"leader"}}`, 40+n)
		frame := event + "\nthis is no JSON\n" + status
		if _, err := c.Write([]byte(frame)); err != nil || n == 1 {
			return
		}
		var end []byte
		_ = websocket.Message.Receive(c, &end) // block until the page disconnects
	}))
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	mux.HandleFunc("/cluster.json", func(w http.ResponseWriter, _ *http.Request) {
		trace := strings.Replace(server.URL, "http", "ws", 1) + "/trace"
		fmt.Fprintf(w, `{"nodes":[{"name":"n1","trace":%q},{"name":"broken","trace":7},`+
			`{"name":"n2","trace":"data:,"}]}`, trace) // n2 never answers
	})
	return server.URL
}

// openEvents opens the page of a cluster, and goes from its overview to its events.
func openEvents(t *testing.T, origin string) *tab {
	t.Helper()
	p := navigate(t, desktop, origin, "")
	p.press(".action-bar", "Events")
	return p
}

func TestPageShowsALiveClusterAndReconnects(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	var visits atomic.Int32
	origin := serveFakeCluster(t, &visits)
	p := playTab{openEvents(t, origin), desktop}
	p.awaitText(".tabs [aria-selected=true]", "Cluster")
	p.awaitText(".cluster", "42")
	p.awaitText(".cluster", "leader")
	p.awaitText(".cluster", "1.1.1")
	require.GreaterOrEqual(t, visits.Load(), int32(2))
	p.awaitText(".log", "n1 learns that 5 bytes a1b2 is chosen in slot 2")
	p.awaitRole("n1", "leader") // the role comes from the node's status, not from an event
	p.awaitRole("n2", "stopped")
	p.awaitText(".narration", "This page can reach 1 of 2 nodes.")
	require.Empty(t, p.accessibilityViolations())
	p.tap(serverShape("n1"))
	p.awaitText(".tabs [aria-selected=true]", "Inspect")
	p.press(".tabs", "Cluster")
	require.Equal(t, 2, eval[int](p.tab, `document.querySelectorAll(".cluster tbody tr").length`))
	p.tab = openAt(t, desktop, origin, linkOf(t, []byte(halfQuorumScenario)))
	p.wait(textOf(".tabs") + `.includes("Cluster")`)
	p.awaitText(".tabs [aria-selected=true]", "Inspect")
}

func TestLiveClusterViewSortsLateArrivingEventsByTime(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	mux := http.NewServeMux()
	mux.Handle("/", playground.New(site, playground.Options{}))
	serve := func(node string, delay time.Duration, slots ...int) {
		mux.Handle("/"+node, websocket.Handler(func(c *websocket.Conn) {
			time.Sleep(delay)
			var frame strings.Builder
			for i, slot := range slots { // the slots are ten seconds apart
				fmt.Fprintf(&frame, `{"event":%d,"at":17000000%d0000000,"node":%q,"kind":"chosen",`+
					`"slot":%d,"value":"red"}`+"\n", i, slot, node, slot)
			}
			_ = websocket.Message.Send(c, frame.String())
			_ = websocket.Message.Receive(c, new([]byte)) // block until the page disconnects
		}))
	}
	serve("n1", 0, 2, 3)
	serve("n2", 700*time.Millisecond, 1)
	mux.HandleFunc("/cluster.json", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"nodes":[{"name":"n1","trace":"n1"},{"name":"n2","trace":"n2"}]}`)
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)

	p := openEvents(t, server.URL)
	p.awaitText(".log", "slot 1")
	p.awaitText(".log", "slot 3")
	require.Regexp(t, `(?s)slot 3.*slot 2.*slot 1`, p.text(".log"), "the newest is first")
}

func TestDragAndDropOpensScenariosAndTracesAndRefusesOtherFiles(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, "")
	p.dropFile("mine.synod",
		`"\ufeff" + `+"`"+strings.ReplaceAll(halfQuorumScenario, "\n", "\r\n")+"`")
	p.awaitText("#story", "Half of four")
	p.settle()
	p.dropFile("photo.png", `new Uint8Array([137, 80, 78, 71, 0, 1, 2])`)
	p.awaitToast("photo.png cannot be opened: it is not a text file")
	p.dropFile("letter.txt", `"Dear all"`)
	p.awaitToast("letter.txt cannot be opened: it has neither a protocol line")
	p.dropFile("run.jsonl", `"{\"kind\":\"chosen\",\"at\":5,\"node\":\"S1\",\"value\":\"red\"}"`)
	p.awaitText("#story", "S1 learns that red is chosen")
	p.wait(`location.hash.startsWith("#t=2.")`)
	link := eval[string](p, "location.hash")
	open(t, phone, link).awaitText("#story", "S1 learns that red is chosen")
	p.press(".tabs", "Scenario")
	p.awaitText("#story", "Half of four")
}

func TestDroppedFileIsDecodedOrRefusedWithItsCause(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, "")
	eventOf := func(value string) string {
		return `{"kind":"chosen","at":5,"node":"S1","value":"` + value + `"}`
	}
	drop := func(name string, e encoding.Encoding, text string) {
		file, err := e.NewEncoder().Bytes([]byte(text))
		require.NoError(t, err)
		p.dropFile(name, "new Uint8Array("+strings.ReplaceAll(fmt.Sprint(file), " ", ",")+")")
	}

	for value, e := range map[string]encoding.Encoding{
		"é\ufffd": unicode.UTF8,
		"émark":   unicode.UTF8BOM,
		"élittle": unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		"ébig":    unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
		"l\ufffd": unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		"b\ufffd": unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	} {
		drop("run.jsonl", e, eventOf(value))
		p.awaitText("#story", "S1 learns that "+value+" is chosen")
	}

	drop("a.jsonl", unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), eventOf("red"))
	p.awaitToast("a.jsonl cannot be opened: it is not a text file, or it is UTF-16 without")
	drop("b.jsonl", encoding.Nop, eventOf("caf\xe9"))
	p.awaitToast("b.jsonl cannot be opened: it is neither valid UTF-8")
	drop("c.jsonl", encoding.Nop, "\xff\xfe{\x00\x00\xd8}\x00") // half of a surrogate pair
	p.awaitToast("c.jsonl cannot be opened: it is neither valid UTF-8")

	drop("saved.html", unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		`<html><meta name="fragment" content="#B-14">`)
	// The page soon replaces that fragment with a full link, so only the title is a lasting sign.
	p.awaitText("#story", "Accepting a ballot without raising the promise")
}

func TestStaticSiteHidesTheLiveClusterTab(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, "")
	p.wait(`performance.getEntriesByName(new URL("cluster.json", location.href).href).length === 1`)
	// Fetch the file a second time. Once that response arrives, the page must have received the
	// response to its own, earlier request.
	eval[string](p, `fetch("cluster.json").then((answer) => answer.text())`)
	p.do(``)
	require.NotContains(t, p.text(".tabs"), "Cluster")
}
