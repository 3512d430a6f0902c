package fuzz

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/scenario"
)

// maybeUseSlowHardware may make the simulated hardware slow relative to the election timeout:
// saturated links, disk writes that take several timeouts, and nodes that batch many inputs. It
// uses a separate random number generator, so that the rest of the plan does not depend on it.
func (pg *planGenerator) maybeUseSlowHardware() {
	p := pg.plan
	own := &prng{state: splitMix64(pg.plan.Seed)}
	if own.oneIn(2) && strings.HasPrefix(p.Protocol, Shipping) {
		delay := own.between(1, max(1, int(pg.electionTimeout)/10))
		p.Protocol += " batch=" + Millis(delay).String()
	}
	if own.oneIn(2) && !pg.needsFastLinks {
		pg.limitBandwidth(own)
	}
	if own.oneIn(3) {
		pg.diskSyncTime = Millis(own.between(1, 4*int(pg.electionTimeout)))
		pg.diskSyncTime = min(pg.diskSyncTime, pg.slowestAffordableSync())
		if pg.hasWitness {
			// A witness sends a heartbeat only after a write to its storage, so a write must take
			// less than an election timeout.
			pg.diskSyncTime = 1 + pg.diskSyncTime/8
		}
		pg.addHeaderLine("disk sync " + pg.diskSyncTime.String())
		p.Rest += 10 * pg.diskSyncTime
	}
}

// slowestAffordableSync returns the longest disk write with which the plan still ends within the
// limit on events. Each command may need a write of its own, and heartbeats go on meanwhile.
func (pg *planGenerator) slowestAffordableSync() Millis {
	const heartbeatsPerTimeout = 10 // the most that a plan asks for
	const eventsPerHeartbeat = 3    // its sending, its delivery, and that of a duplicate

	commands := 1
	for _, step := range pg.plan.Steps {
		if strings.Contains(step.Text, " sends ") {
			commands += strings.Count(step.Text, "(")
		}
	}
	servers := pg.plan.serverCount()
	links := max(1, servers*(servers-1))
	eventsPerTimeout := links * heartbeatsPerTimeout * eventsPerHeartbeat
	timeouts := scenario.MaxEvents / eventsPerTimeout
	return max(1, pg.electionTimeout*Millis(timeouts)/Millis(commands))
}

// maxLargeCommands is the maximum number of large commands in a plan.
const maxLargeCommands = 24

// bitsPerReadMessage is the size of a simulated Read or ReadOK message.
const bitsPerReadMessage = 8 * (paxos.MessageHeaderBytes + len(paxos.DiskID{}))

// limitBandwidth makes some commands large, and limits the bandwidth so that sending one takes up
// to an election timeout.
func (pg *planGenerator) limitBandwidth(own *prng) {
	kib := pick(own, 1, 4, 16)
	pg.largeCommandSendTime = Millis(max(1, int(pg.electionTimeout)/pick(own, 1, 2, 4, 10, 20)))
	kbit := max(1, kib*8192/int(pg.largeCommandSendTime))
	if pg.hasLease {
		// A renewal accompanies each of the four heartbeats in a timeout. On the slowest links, the
		// two together would leave too little for the commands.
		kbit += 1 + 4*bitsPerReadMessage/int(pg.electionTimeout)
	}
	pg.addHeaderLine("network bandwidth " + strconv.Itoa(kbit) + "kbit")
	size := " of " + strconv.Itoa(kib) + "KiB"
	left := own.between(4, maxLargeCommands)
	for i := range pg.plan.Steps {
		x := &pg.plan.Steps[i]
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
