package fuzz

import "strconv"

// addCommands generates the clients' commands and their times: a trickle, with occasional bursts
// that exceed the leader's limit on slots in flight.
func (w *generator) addCommands() {
	keys := w.within(1, 6)
	gap := max(1, int(w.timeout)/pick(&w.random, 1, 4, 16))
	for at := Millis(0); at < w.faultsEnd; at += Millis(w.within(1, 2*gap)) {
		n := 1
		if w.oneIn(16) {
			n = w.within(2, w.maxBurst) // possibly more commands than may be in flight at once
		}
		if w.commandCount+n > w.maxCommands {
			return
		}
		w.issueCommands(at, n, keys)
	}
}

// issueCommands lets a client issue n commands at once.
func (w *generator) issueCommands(at Millis, n, keys int) {
	text := client(w.plan.Clients[w.below(len(w.plan.Clients))]) + " sends"
	for range n {
		text += " " + w.commandOn("k"+strconv.Itoa(w.within(1, keys)))
	}
	if w.oneIn(2) {
		text += " to " + server(w.server())
	}
	w.step(at, text)
	if w.oneIn(20) {
		w.try(at+Millis(w.below(int(w.timeout))), "C1 resends")
	}
}

func (w *generator) command() string { return w.commandOn("k1") }

// commandOn generates a command for a key. Every put writes a unique value, so a response shows
// which put it observed.
func (w *generator) commandOn(key string) string {
	w.commandCount++
	switch w.below(10) {
	case 0, 1, 2, 3:
		return "get(" + key + ")"
	case 4:
		return "delete(" + key + ")"
	}
	return "put(" + key + ",v" + strconv.Itoa(w.commandCount) + ")"
}
