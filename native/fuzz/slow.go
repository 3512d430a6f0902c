package fuzz

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/paxos"
)

// maybeUseSlowHardware may make the simulated hardware slow relative to the election timeout:
// saturated links, disk writes that take several timeouts, and nodes that batch many inputs. It
// uses a separate random number generator, so that the rest of the plan does not depend on it.
func (w *planGenerator) maybeUseSlowHardware() {
	p, own := w.plan, &prng{state: splitMix64(w.plan.Seed)}
	if own.oneIn(2) && strings.HasPrefix(p.Protocol, Shipping) {
		p.Protocol += " batch=" + Millis(own.between(1, max(1, int(w.electionTimeout)/10))).String()
	}
	if own.oneIn(2) && !w.needsFastLinks {
		w.limitBandwidth(own)
	}
	if own.oneIn(3) {
		w.diskSyncTime = Millis(own.between(1, 4*int(w.electionTimeout)))
		if w.hasWitness {
			// A witness sends a heartbeat only after a write to its storage, so a write must take
			// less than an election timeout.
			w.diskSyncTime = 1 + w.diskSyncTime/8
		}
		w.addHeaderLine("disk sync " + w.diskSyncTime.String())
		p.Rest += 10 * w.diskSyncTime
	}
}

// maxLargeCommands is the maximum number of large commands in a plan.
const maxLargeCommands = 24

// bitsPerReadMessage is the size of a simulated Read or ReadOK message.
const bitsPerReadMessage = 8 * (paxos.MessageHeaderBytes + len(paxos.DiskID{}))

// limitBandwidth makes some commands large, and limits the bandwidth so that sending one takes up
// to an election timeout.
func (w *planGenerator) limitBandwidth(own *prng) {
	kib := pick(own, 1, 4, 16)
	w.largeCommandSendTime = Millis(max(1, int(w.electionTimeout)/pick(own, 1, 2, 4, 10, 20)))
	kbit := max(1, kib*8192/int(w.largeCommandSendTime))
	if w.hasLease {
		// A renewal accompanies each of the four heartbeats in a timeout. On the slowest links, the
		// two together would leave too little for the commands.
		kbit += 1 + 4*bitsPerReadMessage/int(w.electionTimeout)
	}
	w.addHeaderLine("network bandwidth " + strconv.Itoa(kbit) + "kbit")
	size := " of " + strconv.Itoa(kib) + "KiB"
	left := own.between(4, maxLargeCommands)
	for i := range w.plan.Steps {
		x := &w.plan.Steps[i]
		commands := strings.Count(x.Text, "(")
		if !strings.Contains(x.Text, " sends ") || commands > left || !own.oneIn(2) {
			continue
		}
		left -= commands
		x.setCommandSize(size)
	}
}

// faultEndTimeRegexp matches the end time of a step such as "lose every … until 300ms".
var faultEndTimeRegexp = regexp.MustCompile(` until ([0-9]+)ms$`)

// lastFaultEndTime returns when the last fault of the plan is over.
func (p *Plan) lastFaultEndTime() Millis {
	last := Millis(0)
	for i := range p.Steps {
		last = max(last, p.Steps[i].At)
		if m := faultEndTimeRegexp.FindStringSubmatch(p.Steps[i].Text); m != nil {
			ms, _ := strconv.Atoi(m[1])
			last = max(last, Millis(ms))
		}
	}
	return last
}
