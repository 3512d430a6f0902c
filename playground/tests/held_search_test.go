package tests

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/synodlab/synod/playground"
)

// smallSearchScenario is a scenario whose search finds 22 states. Six of them are end states, in
// which no further step is possible.
const smallSearchScenario = "protocol paxos\nservers S1 S2\nschedule by-hand\nS1 proposes red\n" +
	"S2 proposes blue\nexplore messages once losses 3\nexpect safe\n" +
	"expect some end S2.value = red\n"

// pauseAtEndStatesJS is a script that pauses a search after each end state that it checks. It runs
// in the worker, before the worker's own script.
//
// It makes the clock jump one second at every reading. The worker then takes the smallest possible
// steps and reports each one, however fast the machine is. The worker starts each step by sending
// itself a message. After an end state, the script holds that message until the page asks to stop
// or the test calls checkNextEndState.
const pauseAtEndStatesJS = `{
	let now = 0, holding = false, held;
	performance.now = () => now += 1000;
	const report = self.postMessage, schedule = MessagePort.prototype.postMessage;
	self.postMessage = (message, moved) => {
		const search = message.searching?.explorations[0];
		holding = search?.judging === "the expectations about end states" && search.asked > 0;
		report(message, moved);
	};
	MessagePort.prototype.postMessage = function (...what) {
		held = () => schedule.apply(this, what);
		if (!holding) release();
	};
	const release = () => { held?.(); held = undefined };
	addEventListener("message", (event) => event.data.op === "stop" && setTimeout(release));
	self.test = new BroadcastChannel("next end");
	self.test.onmessage = release;
}
`

// openPausedSearch opens the scenario smallSearchScenario, and waits until its search has paused
// after checking the first end state.
func openPausedSearch(t *testing.T, v viewport) *tab {
	t.Helper()
	page, files := playground.New(site, playground.Options{}), http.NewServeMux()
	files.Handle("/", page)
	files.HandleFunc("/worker.js", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/javascript")
		worker := assert.HTTPBody(page.ServeHTTP, http.MethodGet, "/worker.js", nil)
		_, _ = io.WriteString(w, pauseAtEndStatesJS+worker)
	})
	server := httptest.NewServer(files)
	t.Cleanup(server.Close)
	p := navigate(t, v, server.URL, linkOf(t, []byte(smallSearchScenario)))
	p.awaitText(".judging", "1 of 6")
	return p
}

// checkNextEndState lets a search that openPausedSearch has paused check one more end state.
func (p *tab) checkNextEndState() {
	p.t.Helper()
	p.do(`new BroadcastChannel("next end").postMessage("")`)
}
