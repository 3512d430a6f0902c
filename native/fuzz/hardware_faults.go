package fuzz

import (
	"strconv"
	"strings"
)

// This file contains the disk and clock faults.

// crashKeepingUnsyncedWrites crashes a server so that some of its unsynced writes survive on the
// disk.
func (w *planGenerator) crashKeepingUnsyncedWrites(at Millis) {
	n := w.pickFaultTarget()
	w.addOptionalStep(at,
		"crash "+serverName(n)+pick(&w.prng, " keeping all", " keeping 1 record",
			" keeping 2 records", " losing 1 record"))
	w.addStep(at+w.faultDuration(), "restart "+serverName(n))
}

// addCrashAtDiskWrite crashes a server before it writes a record, during the write, or after the
// record is durable but before any message acknowledges it.
func (w *planGenerator) addCrashAtDiskWrite(at Millis) {
	record := pick(&w.prng, "promised", "accepted", "chosen")
	w.addTriggeredCrash(at, pick(&w.prng, " before writing "+record, " while writing "+record,
		" after writing 1 record", " after writing "+strconv.Itoa(w.between(2, 9))+" records"))
}

// addWipe erases a server's disk. The server restarts with a new identity, and cannot vote until it
// has joined again (B-11).
func (w *planGenerator) addWipe(at Millis) {
	n := w.pickFaultTarget()
	if !w.canLeaveServerDown(n) {
		w.crashServer(at, n)
		return
	}
	w.serverMayStayDown[n] = true
	w.addStep(at, "wipe "+serverName(n))
	back := at + w.faultDuration()
	w.addStep(back, "restart "+serverName(n))
	if w.oneIn(2) {
		w.addOptionalStep(back+w.faultDuration(), "join "+serverName(n))
	}
}

// addSlowDisk makes a disk slow, or stalls it.
func (w *planGenerator) addSlowDisk(at Millis) {
	n := w.pickFaultTarget()
	w.hasDiskOrClockFault[n] = true
	takes := Millis(w.between(1, 2*int(w.electionTimeout))).String()
	if w.oneIn(4) {
		takes = "never"
	}
	w.addOptionalStep(at, "disk "+serverName(n)+" sync "+takes)
	w.addOptionalStep(at+w.faultDuration(), "disk "+serverName(n)+" behaves")
}

// addDiskDamage corrupts records on a server's disk. The server must then refuse to restart (B-07).
func (w *planGenerator) addDiskDamage(at Millis) {
	n := w.pickFaultTarget()
	if !w.canLeaveServerDown(n) {
		w.addSlowDisk(at)
		return
	}
	w.serverMayStayDown[n] = true
	w.addOptionalStep(at,
		"disk "+serverName(n)+" corrupts "+pick(&w.prng, "accepted", "promised", "#1", "#3",
			"1 record"))
	w.crashServer(at, n)
}

// addClockFault makes the clock of a server run fast or slow for a while, or jump.
func (w *planGenerator) addClockFault(at Millis) {
	n := w.pickFaultTarget()
	if w.hasLease { // leases are safe only if clocks drift little, so change the rate only slightly
		w.hasDiskOrClockFault[n] = true
		w.addOptionalStep(at, "clock "+serverName(n)+" rate "+pick(&w.prng, "95%", "105%"))
		return
	}
	if w.oneIn(3) {
		back := pick(&w.prng, "", "back ")
		w.addOptionalStep(at, "clock "+serverName(n)+" jumps "+back+
			Millis(w.between(1, 3*int(w.electionTimeout))).String())
		return
	}
	w.hasDiskOrClockFault[n] = true
	w.addOptionalStep(at,
		"clock "+serverName(n)+" rate "+pick(&w.prng, "10%", "50%", "90%", "110%", "200%",
			"500%"))
	w.addOptionalStep(at+w.faultDuration(), "clock "+serverName(n)+" rate 100%")
}

// addLostVotes lets the servers of some plans start from damaged disks, and makes them lose votes.
// It also varies the settings of the servers. It uses a separate random number generator, so that
// the rest of a plan does not depend on it.
func (w *planGenerator) addLostVotes() {
	p := w.plan
	if !strings.HasPrefix(p.Protocol, Shipping) {
		return
	}
	defer func(shared prng) { w.prng = shared }(w.prng)
	w.prng = prng{state: splitMix64(p.Seed + 1<<60)}
	if w.oneIn(4) {
		p.Protocol += " tick=" + pick(&w.prng, "before-input", "before-drain", "random")
	}
	if w.oneIn(8) {
		p.Protocol += " older=" + serverName(w.between(1, p.Servers))
	}
	if p.protocolOption("damage") != "" || !w.oneIn(3) {
		return
	}
	p.Protocol += " damage=report"
	w.mayLoseEveryCopy = w.oneIn(3)
	for range w.between(1, 5) {
		n, at := w.pickFaultTarget(), Millis(w.intN(int(w.faultsEnd)))
		if (w.hasWitness && n == p.Servers) || (!w.mayLoseEveryCopy && !w.canLeaveServerDown(n)) {
			continue
		}
		w.serverMayStayDown[n] = true
		w.loseRecentVotes(at, n)
	}
}

// loseRecentVotes makes server n vote without hearing the outcome, and restarts it without its last
// records.
func (w *planGenerator) loseRecentVotes(at Millis, n int) {
	name, crashAt := serverName(n), min(at+w.electionTimeout/4, w.faultsEnd)
	w.addOptionalStep(at, "lose every accepted until "+crashAt.String())
	w.addOptionalStep(at, "C1 sends "+w.randomCommand()+" "+w.randomCommand()+" to leader")
	w.addOptionalStep(crashAt,
		"disk "+name+" corrupts "+pick(&w.prng, "1 record", "1 record", "2 records", "5 records"))
	w.addStep(crashAt, "restart "+name)
	if w.oneIn(2) {
		w.addOptionalStep(crashAt, "restart leader")
	}
}
