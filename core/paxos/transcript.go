package paxos

import "errors"

// A Transcript is a recording of all inputs to one replica, starting with Open. A Player replays it
// and hashes the outputs, which are the same natively and in WebAssembly.
//
// Each method appends one event. Call it just before the Replica method of the same name. You may
// save the recorded bytes and truncate the Transcript at any time. An event consists of a one-byte
// kind, a four-byte length and a body. The table gives the size of each field in bytes:
//
//	1 open       node 1 · life 2 · disk 16 · seed 8 · election 8 · beat 8 · delay 8 · lease 8 ·
//	             drift 8 · contacts 2 · genesis
//	2 replay     record
//	3 start      time 8
//	4 tick       time 8
//	5 step       time 8 · message
//	6 persisted  LSN 8
//	7 propose    count 4 · one entry
//	8 applied    slot 8
//	9 supplied   to 1 · life 2 · span 16 · snapshot 1 · count 4 · entries
//	10 drain
//	11 campaign
//	12 read       time 8
//	13 transfer   node 1
//	14 reconfigure era 4 · members
//	15 snapshotted slot 8
//	16 installed  record
//	17 carries    node 1 · rate 8 · queued 8
//	18 open       same as event 1
//	24 write prefix
//	25 origin     behavior hash 8 · the version of the program, as text
//	26 open       same as event 1 · rules 1
//	27 share votes nodes 8
//
// A recording of version 1 begins with event 1, and uses only events 1 to 16. Version 2 begins with
// event 18, and version 3 is an [Excerpt]. Version 4 is like version 2 or 3, with an origin event
// before each open or resume. Version 5 may also hold the rebuilt records and lost votes that
// [Replica.Replay] describes. Version 6 opens with event 26, and its images have more fields.
// Version 7 differs only in that its rules may be 2. A Player can replay all versions.
type Transcript []byte

const (
	eventOpenV1 byte = 1 + iota
	eventReplayRecord
	eventStart
	eventTick
	eventStep
	eventPersisted
	eventPropose
	eventApplied
	eventCatchupEntries
	eventDrainOutput
	eventCampaign
	eventRead
	eventTransferLeader
	eventReconfigure
	eventSnapshotted
	eventSnapshotInstalled
	eventLinkSpeed
	eventOpenV2
	eventStateDump
	eventStepNoPayload
	eventProposeNoPayload
	eventCatchupNoPayload
	eventOutputDigest
	eventWriteChosenPrefix
	eventProgramVersion
	eventOpenV6
	eventShareVotes
)

// replayCompatibilityHash is a fingerprint of how this version of the replica responds to its
// inputs, and each recording stores it. A program that does not know its own version, such as the
// browser build, uses it to recognize a recording made by another version. It must equal the hash
// in TestReplicaOutputHashIsPlatformIndependent.
const replayCompatibilityHash uint64 = 0x7f655022ad1dc0a2

const eventHeaderBytes = 5

// beginEvent appends an event header and returns the offset of the event's body.
func (t *Transcript) beginEvent(kind byte) int {
	*t = append(*t, kind, 0, 0, 0, 0)
	return len(*t)
}

// endEvent fills in the length of the event whose body starts at the given offset.
func (t *Transcript) endEvent(at int) { byteOrder.PutUint32((*t)[at-4:], uint32(len(*t)-at)) }

func (t *Transcript) appendScalarEvent(kind byte, n uint64) {
	at := t.beginEvent(kind)
	*t = byteOrder.AppendUint64(*t, n)
	t.endEvent(at)
}

// Origin records the version of the program that makes the recording. Call it right before Open,
// and before each [Excerpt.Resume].
func (t *Transcript) Origin(program string) {
	at := t.beginEvent(eventProgramVersion)
	*t = append(byteOrder.AppendUint64(*t, replayCompatibilityHash), program...)
	t.endEvent(at)
}

// Open records the replica's Config. Call it before recording any input.
func (t *Transcript) Open(c *Config) {
	at := t.beginEvent(eventOpenV6)
	*t = append(*t, byte(c.Node))
	*t = byteOrder.AppendUint16(*t, uint16(c.Life))
	*t = append(*t, c.Disk[:]...)
	*t = appendUint64s(*t, c.Seed, uint64(c.Election), uint64(c.Beat), uint64(c.Delay),
		uint64(c.Lease), uint64(c.Drift))
	*t = byteOrder.AppendUint16(*t, uint16(c.Contacts))
	*t = append(c.Genesis.AppendTo(*t), c.Rules)
	t.endEvent(at)
}

// Replay records a call to [Replica.Replay].
func (t *Transcript) Replay(rec *Record) {
	at := t.beginEvent(eventReplayRecord)
	*t = AppendRecord(*t, rec)
	t.endEvent(at)
}

// Start records a call to [Replica.Start].
func (t *Transcript) Start(now Time) { t.appendScalarEvent(eventStart, uint64(now)) }

// Tick records a call to [Replica.Tick].
func (t *Transcript) Tick(now Time) { t.appendScalarEvent(eventTick, uint64(now)) }

// Step records a call to [Replica.Step] or [Replica.Receive].
func (t *Transcript) Step(now Time, m *Message) {
	at := t.beginEvent(eventStep)
	*t = AppendMessage(byteOrder.AppendUint64(*t, uint64(now)), m)
	t.endEvent(at)
}

// Persisted records a call to [Replica.Persisted].
func (t *Transcript) Persisted(to LSN) { t.appendScalarEvent(eventPersisted, uint64(to)) }

// Propose records a call to [Replica.Propose], whether or not the command is taken.
func (t *Transcript) Propose(e *Entry) {
	at := t.beginEvent(eventPropose)
	*t = appendEntries(*t, []Entry{*e})
	t.endEvent(at)
}

// Applied records a call to [Replica.Applied].
func (t *Transcript) Applied(to Slot) { t.appendScalarEvent(eventApplied, uint64(to)) }

// Supplied records a call to [Replica.Supplied].
func (t *Transcript) Supplied(s *Supply, entries []Entry) {
	at := t.beginEvent(eventCatchupEntries)
	*t = appendEntries(s.appendEncoded(*t), entries)
	t.endEvent(at)
}

// Drain records a call to [Replica.Drain].
func (t *Transcript) Drain() { t.endEvent(t.beginEvent(eventDrainOutput)) }

// Campaign records a call to [Replica.Campaign].
func (t *Transcript) Campaign() { t.endEvent(t.beginEvent(eventCampaign)) }

// WritePrefix records a call to [Replica.WritePrefix].
func (t *Transcript) WritePrefix() { t.endEvent(t.beginEvent(eventWriteChosenPrefix)) }

// Read records a call to [Replica.Read].
func (t *Transcript) Read(now Time) { t.appendScalarEvent(eventRead, uint64(now)) }

// ShareVotes records a call to [Replica.ShareVotes].
func (t *Transcript) ShareVotes(peers NodeSet) {
	t.appendScalarEvent(eventShareVotes, uint64(peers))
}

// Snapshotted records a call to [Replica.Snapshotted].
func (t *Transcript) Snapshotted(to Slot) { t.appendScalarEvent(eventSnapshotted, uint64(to)) }

// Transfer records a call to [Replica.Transfer].
func (t *Transcript) Transfer(to NodeID) {
	at := t.beginEvent(eventTransferLeader)
	*t = append(*t, byte(to))
	t.endEvent(at)
}

// Reconfigure records a call to [Replica.Reconfigure], whether or not the change is taken.
func (t *Transcript) Reconfigure(base Era, m *Members) {
	at := t.beginEvent(eventReconfigure)
	*t = m.AppendTo(byteOrder.AppendUint32(*t, uint32(base)))
	t.endEvent(at)
}

// Installed records a call to [Replica.Installed].
func (t *Transcript) Installed(rec *Record) {
	at := t.beginEvent(eventSnapshotInstalled)
	*t = AppendRecord(*t, rec)
	t.endEvent(at)
}

// Carries records a call to [Replica.Carries].
func (t *Transcript) Carries(to NodeID, rate uint64, queued int) {
	at := t.beginEvent(eventLinkSpeed)
	*t = appendUint64s(append(*t, byte(to)), rate, uint64(queued))
	t.endEvent(at)
}

var (
	errUnknownEventKind = errors.New("paxos: transcript: unknown event kind")
	errMalformedEvent   = errors.New(
		"paxos: transcript: an event's length does not match its content")
	errMisplacedOpenEvent = errors.New("paxos: transcript: there must be exactly one open event, " +
		"and it must come first")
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
		body := b[n+eventHeaderBytes : n+eventHeaderBytes+int(size)]
		if err := p.playEvent(b[n], body); err != nil {
			return n, err
		}
		p.eventsPlayed++
		n += eventHeaderBytes + int(size)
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
		p.noteRecorderVersion(program,
			byteOrder.Uint64(b) != replayCompatibilityHash ||
				p.Program != "" && p.Program != program)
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
			if err = errCorruptStateDump; kind != eventStateDump {
				err = p.ignoreCrossVersionError(err)
			}
		}
	}()
	return p.dispatchEvent(kind, b)
}

const programVersionEventMaxBytes = 8 + 255

// noteRecorderVersion notes which version recorded the replica run that starts here.
func (p *Player) noteRecorderVersion(program string, isForeign bool) {
	p.fromOtherVersion, p.skipEventsUntilRestart = isForeign, false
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
	if p.skipEventsUntilRestart = true; p.otherVersionStats.Abandoned == 0 {
		p.otherVersionStats.Abandoned = p.eventsPlayed + 1
	}
	return nil
}

func (p *Player) dispatchEvent(kind byte, b []byte) error {
	if kind == eventStateDump {
		return p.resumeFromStateDump(b)
	}
	if (kind == eventOpenV1 || kind == eventOpenV2 || kind == eventOpenV6) != (p.replica == nil) {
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
		if err = checkNoTrailingBytes(n, b, err); err != nil || len(entries) != 1 {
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
	if err = checkNoTrailingBytes(n, b, err); err != nil {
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
		if kind > eventShareVotes {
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
		Node: NodeID(b[0]), Life: Life(byteOrder.Uint16(b[1:])), Disk: DiskID(b[3:19]),
		Seed: byteOrder.Uint64(b[19:]), Election: Time(byteOrder.Uint64(b[27:])),
		Beat: Time(byteOrder.Uint64(b[35:])), Delay: Time(byteOrder.Uint64(b[43:])),
		Lease: Time(byteOrder.Uint64(b[51:])), Drift: Time(byteOrder.Uint64(b[59:])),
		Contacts: NodeSet(byteOrder.Uint16(b[67:])),
	}
	if kind == eventOpenV6 {
		c.Rules, b = b[len(b)-1], b[:len(b)-1]
	}
	n, err := DecodeGenesis(b[fixed:], &c.Genesis)
	if err = checkNoTrailingBytes(n, b[fixed:], err); err != nil {
		return err
	}
	if c.Bytes() > p.maxReplicaBytes {
		return errReplayMemoryLimit
	}
	if p.replica, err = Open(&c); err != nil {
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
	if err = checkNoTrailingBytes(n, b[8:], err); err != nil {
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
		To: NodeID(b[0]), Life: Life(byteOrder.Uint16(b[1:])),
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
	if err = checkNoTrailingBytes(n, b[catchupRequestBytes:], err); err != nil {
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
