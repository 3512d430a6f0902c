package fuzz

import "strconv"

// addCommands generates the clients' commands and their times: a trickle, with occasional bursts
// that exceed the leader's limit on slots in flight.
func (pg *planGenerator) addCommands() {
	keys := pg.between(1, 6)
	gap := max(1, int(pg.electionTimeout)/pick(&pg.prng, 1, 4, 16))
	for at := Millis(0); at < pg.faultsEnd; at += Millis(pg.between(1, 2*gap)) {
		n := 1
		if pg.oneIn(16) {
			n = pg.between(2, pg.maxCommandBurst) // possibly more than may be in flight at once
		}
		if pg.commandCount+n > pg.maxCommands {
			return
		}
		pg.issueCommands(at, n, keys)
	}
}

// issueCommands lets a client issue n commands at once.
func (pg *planGenerator) issueCommands(at Millis, n, keys int) {
	text := clientName(pg.plan.Clients[pg.intN(len(pg.plan.Clients))]) + " sends"
	for range n {
		text += " " + pg.randomCommandForKey("k"+strconv.Itoa(pg.between(1, keys)))
	}
	if pg.oneIn(2) {
		text += " to " + serverName(pg.randomServer())
	}
	pg.addStep(at, text)
	if pg.oneIn(20) {
		pg.addOptionalStep(at+Millis(pg.intN(int(pg.electionTimeout))), "C1 resends")
	}
}

func (pg *planGenerator) randomCommand() string { return pg.randomCommandForKey("k1") }

// randomCommandForKey generates a command for a key. Every put writes a unique value, so a response
// shows which put it observed.
func (pg *planGenerator) randomCommandForKey(key string) string {
	pg.commandCount++
	switch pg.intN(10) {
	case 0, 1, 2, 3:
		return "get(" + key + ")"
	case 4:
		return "delete(" + key + ")"
	}
	return "put(" + key + ",v" + strconv.Itoa(pg.commandCount) + ")"
}
