package paxos

import "errors"

var (
	errUnknownEventKind = errors.New("paxos: transcript: unknown event kind")
	errMalformedEvent   = errors.New(
		"paxos: transcript: an event's length does not match its content")
	errMisplacedOpenEvent = errors.New(
		"paxos: transcript: there must be exactly one open event, and it must come first")
	errReplayMemoryLimit = errors.New(
		"paxos: transcript: the replica would exceed the memory limit")
)

// A Player replays a transcript on a new replica.
type Player struct {
	// Watch, if set, is called with each incoming message before the replica processes it, and with
	// each output. at is the latest time given to the replica. The arguments are valid only during
	// the call.
	Watch func(at Time, in *Message, out *Output)
	// Program is the version of the replaying program, in the form passed to [Transcript.Origin]. A
	// recording that names a different version counts as [Foreign]. If Program is empty, only the
	// fingerprints of the replica's behavior are compared.
	Program string

	now              Time
	maxReplicaBytes  int
	replica          *Replica
	entryBuffer      []Entry
	buf              []byte
	outputHash       uint64
	eventsPlayed     uint64
	outputsDrained   uint64
	outputComparison Comparison
	zeroPayload      []byte // substitutes for the payloads that a recording omits

	// A node may be upgraded during a recording, so each run of the replica may come from a
	// different version.
	sawVersionEvent        bool // an origin event precedes the next open or resume event
	fromOtherVersion       bool // the current run was recorded by another version
	skipEventsUntilRestart bool // the rest of the current run is skipped
	otherVersionStats      Foreign
}

// Foreign describes the parts of a recording that were made by another version of the program. A
// part is one run of a replica, from an open or resume event to the next. The replay of such a part
// may differ from the recording even though the node worked correctly.
type Foreign struct {
	Parts     int    // number of replica runs recorded by another version
	Program   string // version that recorded the last of them; empty if it did not say
	Different uint64 // how many of [Comparison.Different] are in these parts
	Abandoned uint64 // number of the first event that could not be replayed, from 1; or 0
}

// Foreign reports which of the events played so far were recorded by another version.
func (p *Player) Foreign() Foreign { return p.otherVersionStats }

const (
	fnvOffset = 0xcbf29ce484222325
	fnvPrime  = 0x100000001b3
)

// NewPlayer returns a player that refuses to open a replica which needs more than maxBytes of
// memory.
func NewPlayer(maxBytes int) *Player {
	return &Player{maxReplicaBytes: maxBytes, outputHash: fnvOffset}
}

// Hash returns the 64-bit FNV-1a hash of all outputs so far. It covers, in order, the canonical
// encoding of every Output and of every message built by Supplied. For an excerpt, it covers their
// digests instead.
func (p *Player) Hash() uint64 { return p.outputHash }

// Events returns the number of events replayed so far.
func (p *Player) Events() uint64 { return p.eventsPlayed }

// Drains returns the number of drain events replayed so far.
func (p *Player) Drains() uint64 { return p.outputsDrained }

// Replica returns the replayed replica, or nil before the open event. The caller must not modify
// it.
func (p *Player) Replica() *Replica { return p.replica }

// Play replays the complete events at the start of b, and returns the number of bytes read. Any
// remaining bytes are the start of an incomplete event. After an error, the player must not be
// used.
func (p *Player) Play(b []byte) (n int, err error) {
	for len(b)-n >= eventHeaderBytes {
		size := uint64(byteOrder.Uint32(b[n+1:]))
		if size > uint64(len(b)-n-eventHeaderBytes) {
			break
		}

		start := n + eventHeaderBytes
		end := start + int(size)
		if err := p.playEvent(b[n], b[start:end]); err != nil {
			return n, err
		}
		p.eventsPlayed++
		n = end
	}
	return n, nil
}

// playEvent replays one event. It skips the event if the current replica run was recorded by
// another version and has already failed to replay.
func (p *Player) playEvent(kind byte, b []byte) (err error) {
	switch kind {
	case eventProgramVersion:
		if len(b) < 8 || len(b) > programVersionEventMaxBytes {
			return errMalformedEvent
		}

		program := string(b[8:])
		otherRules := byteOrder.Uint64(b) != replayCompatibilityHash
		otherProgram := p.Program != "" && p.Program != program
		p.noteRecorderVersion(program, otherRules || otherProgram)
		p.sawVersionEvent = true
		return nil
	case eventOpenV1, eventOpenV2, eventOpenV6, eventStateDump:
		if !p.sawVersionEvent {
			p.noteRecorderVersion("", true)
		}
		p.sawVersionEvent = false
	}

	if p.skipEventsUntilRestart {
		return nil
	}

	// A replica validates its inputs but trusts its own state. An excerpt loads that state from a
	// file, so a damaged file or one from another version may cause an out-of-range panic. Turn the
	// panic into an error.
	defer func() {
		if p.outputComparison.Images > 0 && recover() != nil {
			err = errCorruptStateDump
			if kind != eventStateDump {
				err = p.ignoreCrossVersionError(err)
			}
		}
	}()
	return p.dispatchEvent(kind, b)
}

const programVersionEventMaxBytes = 8 + 255

// noteRecorderVersion notes which version recorded the replica run that starts here.
func (p *Player) noteRecorderVersion(program string, isForeign bool) {
	p.fromOtherVersion = isForeign
	p.skipEventsUntilRestart = false
	if isForeign {
		p.otherVersionStats.Parts++
		p.otherVersionStats.Program = program
	}
}

// ignoreCrossVersionError handles the error err from replaying an event. If this version made the
// recording, it returns err. If another version did, the error only means that the replay has
// diverged, so it returns nil and the player skips to the next open or resume event.
func (p *Player) ignoreCrossVersionError(err error) error {
	if err == nil || !p.fromOtherVersion {
		return err
	}
	p.skipEventsUntilRestart = true
	if p.otherVersionStats.Abandoned == 0 {
		p.otherVersionStats.Abandoned = p.eventsPlayed + 1
	}
	return nil
}

func (p *Player) dispatchEvent(kind byte, b []byte) error {
	if kind == eventStateDump {
		return p.resumeFromStateDump(b)
	}

	opens := kind == eventOpenV1 || kind == eventOpenV2 || kind == eventOpenV6
	mustOpen := p.replica == nil
	if opens != mustOpen {
		return errMisplacedOpenEvent
	}

	switch kind {
	case eventOpenV1, eventOpenV2, eventOpenV6:
		return p.playOpenReplicaEvent(kind, b)
	case eventLinkSpeed:
		if len(b) != 17 {
			return errMalformedEvent
		}
		p.replica.Carries(NodeID(b[0]), byteOrder.Uint64(b[1:]), int(byteOrder.Uint64(b[9:])))
	case eventReplayRecord, eventSnapshotInstalled:
		return p.playLogRecord(kind, b)
	case eventStep, eventStepNoPayload:
		return p.playMessageEvent(kind, b)
	case eventProposeNoPayload:
		return p.playProposeFromHeaders(b)
	case eventCatchupNoPayload:
		return p.playCatchupFromHeaders(b)
	case eventPropose:
		entries, n, err := decodeEntries(b, p.entryBuffer[:1])
		err = checkNoTrailingBytes(n, b, err)
		if err != nil || len(entries) != 1 {
			return errMalformedEvent
		}
		p.replica.Propose(&entries[0])
	case eventCatchupEntries:
		return p.playCatchupEntries(b)
	case eventTransferLeader:
		if len(b) != 1 {
			return errMalformedEvent
		}
		p.replica.Transfer(NodeID(b[0]))
	case eventSuspect:
		if len(b) != 9 {
			return errMalformedEvent
		}
		p.now = Time(byteOrder.Uint64(b))
		p.replica.Suspect(p.now, NodeID(b[8]))
	case eventReconfigure:
		return p.playReconfigureEvent(b)
	case eventWriteChosenPrefix:
		if len(b) != 0 {
			return errMalformedEvent
		}
		p.replica.WritePrefix()
	case eventDrainOutput, eventCampaign:
		if len(b) != 0 {
			return errMalformedEvent
		}
		if kind == eventCampaign {
			p.replica.Campaign()
			return nil
		}
		p.buf = p.drainReplicaOutput().AppendTo(p.buf[:0])
		p.updateOutputHash()
	default:
		return p.playScalarEvent(kind, b)
	}
	return nil
}

func (p *Player) drainReplicaOutput() *Output {
	p.outputsDrained++
	out := p.replica.Drain()
	if p.Watch != nil {
		p.Watch(p.now, nil, out)
	}
	return out
}

// playLogRecord replays a replay or installed event, whose body is one record.
func (p *Player) playLogRecord(kind byte, b []byte) error {
	var rec Record
	n, err := DecodeRecord(b, &rec, p.entryBuffer)
	err = checkNoTrailingBytes(n, b, err)
	if err != nil {
		return err
	}

	if kind == eventReplayRecord {
		return p.ignoreCrossVersionError(p.replica.Replay(&rec))
	}
	return p.ignoreCrossVersionError(p.replica.Installed(&rec))
}

func (p *Player) playReconfigureEvent(b []byte) error {
	if len(b) < 4 {
		return errMalformedEvent
	}
	m, err := DecodeMembers(b[4:])
	if err != nil {
		return err
	}
	p.replica.Reconfigure(Era(byteOrder.Uint32(b)), &m)
	return nil
}

// playScalarEvent replays an event whose body is a single 64-bit number.
func (p *Player) playScalarEvent(kind byte, b []byte) error {
	if len(b) != 8 {
		if kind > eventDoubt {
			return errUnknownEventKind
		}
		return errMalformedEvent
	}

	n := byteOrder.Uint64(b)
	switch kind {
	case eventStart:
		p.now = Time(n)
		p.replica.Start(p.now)
	case eventTick:
		p.now = Time(n)
		p.replica.Tick(p.now)
	case eventDoubt:
		p.now = Time(n)
		p.replica.Doubt(p.now)
	case eventPersisted:
		p.replica.Persisted(LSN(n))
	case eventApplied:
		p.replica.Applied(Slot(n))
	case eventRead:
		p.replica.Read(Time(n))
	case eventOutputDigest:
		p.compareOutputDigests(p.drainReplicaOutput().digest(), n)
	case eventShareVotes:
		p.replica.ShareVotes(NodeSet(n))
	case eventSnapshotted:
		p.replica.Snapshotted(Slot(n))
	default:
		return errUnknownEventKind
	}
	return nil
}

func (p *Player) playOpenReplicaEvent(kind byte, b []byte) error {
	const fixed = 1 + 2 + 16 + 6*8 + 2
	if len(b) <= fixed {
		return errMalformedEvent
	}

	c := Config{
		Node:     NodeID(b[0]),
		Life:     Life(byteOrder.Uint16(b[1:])),
		Disk:     DiskID(b[3:19]),
		Seed:     byteOrder.Uint64(b[19:]),
		Election: Time(byteOrder.Uint64(b[27:])),
		Beat:     Time(byteOrder.Uint64(b[35:])),
		Delay:    Time(byteOrder.Uint64(b[43:])),
		Lease:    Time(byteOrder.Uint64(b[51:])),
		Drift:    Time(byteOrder.Uint64(b[59:])),
		Contacts: NodeSet(byteOrder.Uint16(b[67:])),
	}

	var version uint8 // recordings before version 6 were all made with the first rules
	if kind == eventOpenV6 {
		version = b[len(b)-1]
		b = b[:len(b)-1]
	}
	if version > newestRulesVersion {
		return errUnknownRules
	}
	c.setRulesVersion(version)

	n, err := DecodeGenesis(b[fixed:], &c.Genesis)
	err = checkNoTrailingBytes(n, b[fixed:], err)
	if err != nil {
		return err
	}

	if c.Bytes() > p.maxReplicaBytes {
		return errReplayMemoryLimit
	}
	p.replica, err = Open(&c)
	if err != nil {
		return err
	}
	p.entryBuffer = make([]Entry, c.Genesis.Limits.BatchEntries)
	return nil
}

func (p *Player) playMessageEvent(kind byte, b []byte) error {
	if len(b) < 8 {
		return errMalformedEvent
	}

	var m Message
	n, err := DecodeMessage(b[8:], &m, p.entryBuffer)
	if err == nil && kind == eventStepNoPayload {
		m.Entries, err = p.decodeEntryHeaders(b[8+n:])
		n = len(b) - 8
	}
	err = checkNoTrailingBytes(n, b[8:], err)
	if err != nil {
		return err
	}

	p.now = Time(byteOrder.Uint64(b))
	if p.Watch != nil {
		p.Watch(p.now, &m, nil)
	}
	p.replica.Step(p.now, &m)
	return nil
}

const catchupRequestBytes = 1 + 2 + 16 + 1

func decodeCatchupRequest(b []byte) Supply {
	return Supply{
		To:       NodeID(b[0]),
		Life:     Life(byteOrder.Uint16(b[1:])),
		Span:     Span{Slot(byteOrder.Uint64(b[3:])), Slot(byteOrder.Uint64(b[11:]))},
		Snapshot: b[19] != 0,
	}
}

func (p *Player) playCatchupEntries(b []byte) error {
	if len(b) < catchupRequestBytes {
		return errMalformedEvent
	}

	s := decodeCatchupRequest(b)
	entries, n, err := decodeEntries(b[catchupRequestBytes:], p.entryBuffer)
	err = checkNoTrailingBytes(n, b[catchupRequestBytes:], err)
	if err != nil {
		return err
	}

	var m Message
	if p.replica.Supplied(&s, entries, &m) {
		p.buf = AppendMessage(p.buf[:0], &m)
		p.updateOutputHash()
	}
	return nil
}

// updateOutputHash adds the contents of p.buf to the hash.
func (p *Player) updateOutputHash() {
	h := p.outputHash
	for _, c := range p.buf {
		h = (h ^ uint64(c)) * fnvPrime
	}
	p.outputHash = h
}

// checkNoTrailingBytes returns err, or an error if decoding consumed only n bytes of a longer b.
func checkNoTrailingBytes(n int, b []byte, err error) error {
	if err == nil && n != len(b) {
		return errMalformedEvent
	}
	return err
}
