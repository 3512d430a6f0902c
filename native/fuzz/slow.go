package fuzz

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/paxos"
)

// slowHardware may make the simulated hardware slow relative to the election timeout: saturated
// links, disk writes that take several timeouts, and nodes that batch many inputs. It uses a
// separate random number generator, so that the rest of the plan does not depend on it.
func (w *generator) slowHardware() {
	p, own := w.plan, &random{state: mix(w.plan.Seed)}
	if own.oneIn(2) && strings.HasPrefix(p.Protocol, Shipping) {
		p.Protocol += " batch=" + Millis(own.within(1, max(1, int(w.timeout)/10))).String()
	}
	if own.oneIn(2) && !w.needsFastLinks {
		w.slowNetwork(own)
	}
	if own.oneIn(3) {
		w.syncTime = Millis(own.within(1, 4*int(w.timeout)))
		if w.hasWitness {
			// A witness sends a heartbeat only after a write to its storage, so a write must take
			// less than an election timeout.
			w.syncTime = 1 + w.syncTime/8
		}
		w.option("disk sync " + w.syncTime.String())
		p.Rest += 10 * w.syncTime
	}
}

// maxLargeCommands is the maximum number of large commands in a plan.
const maxLargeCommands = 24

// renewalBits is the size of a simulated Read or ReadOK message.
const renewalBits = 8 * (paxos.MessageHeaderBytes + len(paxos.DiskID{}))

// slowNetwork makes some commands large, and limits the bandwidth so that sending one takes up to
// an election timeout.
func (w *generator) slowNetwork(own *random) {
	kib := pick(own, 1, 4, 16)
	w.largeSendTime = Millis(max(1, int(w.timeout)/pick(own, 1, 2, 4, 10, 20)))
	kbit := max(1, kib*8192/int(w.largeSendTime))
	if w.hasLease {
		// A renewal accompanies each of the four heartbeats in a timeout. On the slowest links, the
		// two together would leave too little for the commands.
		kbit += 1 + 4*renewalBits/int(w.timeout)
	}
	w.option("network bandwidth " + strconv.Itoa(kbit) + "kbit")
	size := " of " + strconv.Itoa(kib) + "KiB"
	left := own.within(4, maxLargeCommands)
	for i := range w.plan.Steps {
		x := &w.plan.Steps[i]
		commands := strings.Count(x.Text, "(")
		if !strings.Contains(x.Text, " sends ") || commands > left || !own.oneIn(2) {
			continue
		}
		left -= commands
		x.setSize(size)
	}
}

// untilPattern matches the end time of a step such as "lose every … until 300ms".
var untilPattern = regexp.MustCompile(` until ([0-9]+)ms$`)

// healedAt returns when the last fault of the plan is over.
func (p *Plan) healedAt() Millis {
	last := Millis(0)
	for i := range p.Steps {
		last = max(last, p.Steps[i].At)
		if m := untilPattern.FindStringSubmatch(p.Steps[i].Text); m != nil {
			ms, _ := strconv.Atoi(m[1])
			last = max(last, Millis(ms))
		}
	}
	return last
}
