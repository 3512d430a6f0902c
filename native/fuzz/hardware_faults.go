package fuzz

import "strconv"

// This file contains the disk and clock faults.

// crashKeepingWrites crashes a server so that some of its unsynced writes survive on the disk.
func (w *generator) crashKeepingWrites(at Millis) {
	n := w.victim()
	w.try(at, "crash "+server(n)+pick(&w.random, " keeping all", " keeping 1 record",
		" keeping 2 records", " losing 1 record"))
	w.step(at+w.faultDuration(), "restart "+server(n))
}

// crashAtRecord crashes a server before it writes a record, during the write, or after the record
// is durable but before any message acknowledges it.
func (w *generator) crashAtRecord(at Millis) {
	record := pick(&w.random, "promised", "accepted", "chosen")
	w.crashAt(at, pick(&w.random, " before writing "+record, " while writing "+record,
		" after writing 1 record", " after writing "+strconv.Itoa(w.within(2, 9))+" records"))
}

// addWipe erases a server's disk. The server restarts with a new identity, and cannot vote until it
// has joined again (B-11).
func (w *generator) addWipe(at Millis) {
	n := w.victim()
	if !w.mayStayDown(n) {
		w.crash(at, n)
		return
	}
	w.mayBeDown[n] = true
	w.step(at, "wipe "+server(n))
	back := at + w.faultDuration()
	w.step(back, "restart "+server(n))
	if w.oneIn(2) {
		w.try(back+w.faultDuration(), "join "+server(n))
	}
}

// slowDisk makes a disk slow, or stalls it.
func (w *generator) slowDisk(at Millis) {
	n := w.victim()
	w.impaired[n] = true
	takes := Millis(w.within(1, 2*int(w.timeout))).String()
	if w.oneIn(4) {
		takes = "never"
	}
	w.try(at, "disk "+server(n)+" sync "+takes)
	w.try(at+w.faultDuration(), "disk "+server(n)+" behaves")
}

// addDiskDamage corrupts records on a server's disk. The server must then refuse to restart (B-07).
func (w *generator) addDiskDamage(at Millis) {
	n := w.victim()
	if !w.mayStayDown(n) {
		w.slowDisk(at)
		return
	}
	w.mayBeDown[n] = true
	w.try(at, "disk "+server(n)+" corrupts "+pick(&w.random, "accepted", "promised", "#1", "#3",
		"1 record"))
	w.crash(at, n)
}

// addClockFault makes the clock of a server run fast or slow for a while, or jump.
func (w *generator) addClockFault(at Millis) {
	n := w.victim()
	if w.hasLease { // leases are safe only if clocks drift little, so change the rate only slightly
		w.impaired[n] = true
		w.try(at, "clock "+server(n)+" rate "+pick(&w.random, "95%", "105%"))
		return
	}
	if w.oneIn(3) {
		back := pick(&w.random, "", "back ")
		w.try(at, "clock "+server(n)+" jumps "+back+
			Millis(w.within(1, 3*int(w.timeout))).String())
		return
	}
	w.impaired[n] = true
	w.try(at, "clock "+server(n)+" rate "+pick(&w.random, "10%", "50%", "90%", "110%", "200%",
		"500%"))
	w.try(at+w.faultDuration(), "clock "+server(n)+" rate 100%")
}
