package fuzz

import (
	"strconv"
	"strings"
)

// This file contains the disk and clock faults.

// crashKeepingUnsyncedWrites crashes a server so that some of its unsynced writes survive on the
// disk.
func (pg *planGenerator) crashKeepingUnsyncedWrites(at Millis) {
	n := pg.pickFaultTarget()
	pg.addOptionalStep(at,
		"crash "+serverName(n)+pick(&pg.prng, " keeping all", " keeping 1 record",
			" keeping 2 records", " losing 1 record"))
	pg.addStep(at+pg.faultDuration(), "restart "+serverName(n))
}

// addCrashAtDiskWrite crashes a server before it writes a record, during the write, or after the
// record is durable but before any message acknowledges it.
func (pg *planGenerator) addCrashAtDiskWrite(at Millis) {
	record := pick(&pg.prng, "promised", "accepted", "chosen")
	pg.addTriggeredCrash(at, pick(&pg.prng, " before writing "+record, " while writing "+record,
		" after writing 1 record", " after writing "+strconv.Itoa(pg.between(2, 9))+" records"))
}

// addWipe erases a server's disk. The server restarts with a new identity, and cannot vote until it
// has joined again (B-11).
func (pg *planGenerator) addWipe(at Millis) {
	n := pg.pickFaultTarget()
	if !pg.canLeaveServerDown(n) {
		pg.crashServer(at, n)
		return
	}
	pg.serverMayStayDown[n] = true
	pg.addStep(at, "wipe "+serverName(n))
	back := at + pg.faultDuration()
	pg.addStep(back, "restart "+serverName(n))
	if pg.oneIn(2) {
		pg.addOptionalStep(back+pg.faultDuration(), "join "+serverName(n))
	}
}

// addSlowDisk makes a disk slow, or stalls it.
func (pg *planGenerator) addSlowDisk(at Millis) {
	n := pg.pickFaultTarget()
	pg.hasDiskOrClockFault[n] = true
	takes := Millis(pg.between(1, 2*int(pg.electionTimeout))).String()
	if pg.oneIn(4) {
		takes = "never"
	}
	pg.addOptionalStep(at, "disk "+serverName(n)+" sync "+takes)
	pg.addOptionalStep(at+pg.faultDuration(), "disk "+serverName(n)+" behaves")
}

// addDiskDamage corrupts records on a server's disk. The server must notice that (B-07).
func (pg *planGenerator) addDiskDamage(at Millis) {
	n := pg.pickFaultTarget()
	if !pg.canLeaveServerDown(n) {
		pg.addSlowDisk(at)
		return
	}
	pg.serverMayStayDown[n] = true
	pg.addOptionalStep(at,
		"disk "+serverName(n)+" corrupts "+pick(&pg.prng, "accepted", "promised", "#1", "#3",
			"1 record"))
	pg.crashServer(at, n)
}

// addClockFault makes the clock of a server run fast or slow for a while, or jump.
func (pg *planGenerator) addClockFault(at Millis) {
	n := pg.pickFaultTarget()
	if pg.hasLease {
		// Leases are safe only if clocks drift little, so change the rate only slightly.
		pg.hasDiskOrClockFault[n] = true
		pg.addOptionalStep(at, "clock "+serverName(n)+" rate "+pick(&pg.prng, "95%", "105%"))
		return
	}
	if pg.oneIn(3) {
		back := pick(&pg.prng, "", "back ")
		pg.addOptionalStep(at, "clock "+serverName(n)+" jumps "+back+
			Millis(pg.between(1, 3*int(pg.electionTimeout))).String())
		return
	}
	pg.hasDiskOrClockFault[n] = true
	pg.addOptionalStep(at,
		"clock "+serverName(n)+" rate "+pick(&pg.prng, "10%", "50%", "90%", "110%", "200%",
			"500%"))
	pg.addOptionalStep(at+pg.faultDuration(), "clock "+serverName(n)+" rate 100%")
}

// addLostVotes makes the servers of some plans lose votes. It also varies the settings of the
// servers. It uses a separate random number generator, so that the rest of a plan does not depend
// on it.
func (pg *planGenerator) addLostVotes() {
	p := pg.plan
	if !strings.HasPrefix(p.Protocol, Shipping) {
		return
	}

	defer func(shared prng) { pg.prng = shared }(pg.prng)
	pg.prng = prng{state: splitMix64(p.Seed + 1<<60)}

	if pg.oneIn(4) {
		p.Protocol += " tick=" + pick(&pg.prng, "before-input", "before-drain", "random")
	}

	if p.protocolOption("damage") != "" || !pg.oneIn(3) {
		return
	}
	pg.mayLoseEveryCopy = pg.oneIn(3)

	for range pg.between(1, 5) {
		n := pg.pickFaultTarget()
		at := Millis(pg.intN(int(pg.faultsEnd)))
		if (pg.hasWitness && n == p.Servers) ||
			(!pg.mayLoseEveryCopy && !pg.canLeaveServerDown(n)) {
			continue
		}
		pg.serverMayStayDown[n] = true
		pg.loseRecentVotes(at, n)
	}
}

// loseRecentVotes makes server n vote without hearing the outcome, and restarts it without its last
// records.
func (pg *planGenerator) loseRecentVotes(at Millis, n int) {
	name := serverName(n)
	crashAt := min(at+pg.electionTimeout/4, pg.faultsEnd)
	pg.addOptionalStep(at, "lose every accepted until "+crashAt.String())
	pg.addOptionalStep(at, "C1 sends "+pg.randomCommand()+" "+pg.randomCommand()+" to leader")
	pg.addOptionalStep(crashAt,
		"disk "+name+" corrupts "+pick(&pg.prng, "1 record", "1 record", "2 records", "5 records"))
	pg.addStep(crashAt, "restart "+name)
	if pg.oneIn(2) {
		pg.addOptionalStep(crashAt, "restart leader")
	}
}
