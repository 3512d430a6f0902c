package fuzz

import "strconv"

// addCommands generates the clients' commands and their times: a trickle, with occasional bursts
// that exceed the leader's limit on slots in flight.
func (w *planGenerator) addCommands() {
	keys := w.between(1, 6)
	gap := max(1, int(w.electionTimeout)/pick(&w.prng, 1, 4, 16))
	for at := Millis(0); at < w.faultsEnd; at += Millis(w.between(1, 2*gap)) {
		n := 1
		if w.oneIn(16) {
			n = w.between(2, w.maxCommandBurst) // possibly more than may be in flight at once
		}
		if w.commandCount+n > w.maxCommands {
			return
		}
		w.issueCommands(at, n, keys)
	}
}

// issueCommands lets a client issue n commands at once.
func (w *planGenerator) issueCommands(at Millis, n, keys int) {
	text := clientName(w.plan.Clients[w.intN(len(w.plan.Clients))]) + " sends"
	for range n {
		text += " " + w.randomCommandForKey("k"+strconv.Itoa(w.between(1, keys)))
	}
	if w.oneIn(2) {
		text += " to " + serverName(w.randomServer())
	}
	w.addStep(at, text)
	if w.oneIn(20) {
		w.addOptionalStep(at+Millis(w.intN(int(w.electionTimeout))), "C1 resends")
	}
}

func (w *planGenerator) randomCommand() string { return w.randomCommandForKey("k1") }

// randomCommandForKey generates a command for a key. Every put writes a unique value, so a response
// shows which put it observed.
func (w *planGenerator) randomCommandForKey(key string) string {
	w.commandCount++
	switch w.intN(10) {
	case 0, 1, 2, 3:
		return "get(" + key + ")"
	case 4:
		return "delete(" + key + ")"
	}
	return "put(" + key + ",v" + strconv.Itoa(w.commandCount) + ")"
}
