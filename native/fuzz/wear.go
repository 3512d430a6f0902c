package fuzz

import "strconv"

// Faults of disks and clocks.

// crashKeeping crashes a server so that some of what it was writing is on its disk all the same.
func (w *generator) crashKeeping(at Millis) {
	n := w.victim()
	w.try(at, "crash "+server(n)+pick(&w.random, " keeping all", " keeping 1 record",
		" keeping 2 records", " losing 1 record"))
	w.step(at+w.faultTime(), "restart "+server(n))
}

// crashAtRecord crashes a server at a record: before it, in the middle of it, or when it is durable
// and no message has said so.
func (w *generator) crashAtRecord(at Millis) {
	record := pick(&w.random, "promised", "accepted", "chosen")
	w.crashAt(at, pick(&w.random, " before writing "+record, " while writing "+record,
		" after writing 1 record", " after writing "+strconv.Itoa(w.within(2, 9))+" records"))
}

// wipes empties a disk. Its server comes back as another, which has no vote until it has joined
// (B-11).
func (w *generator) wipes(at Millis) {
	n := w.victim()
	if !w.mayStayDown(n) {
		w.crash(at, n)
		return
	}
	w.mayBeDown[n] = true
	w.step(at, "wipe "+server(n))
	back := at + w.faultTime()
	w.step(back, "restart "+server(n))
	if w.oneIn(2) {
		w.try(back+w.faultTime(), "join "+server(n))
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
	w.try(at+w.faultTime(), "disk "+server(n)+" behaves")
}

// damagesDisk damages records on the disk of a server, which then must not start again (B-07).
func (w *generator) damagesDisk(at Millis) {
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

// changesClock makes the clock of a server run fast or slow for a while, or jump.
func (w *generator) changesClock(at Millis) {
	n := w.victim()
	if w.hasLease { // a lease is only as safe as the clocks are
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
	w.try(at+w.faultTime(), "clock "+server(n)+" rate 100%")
}
