package paxos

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
//	28 suspect    time 8 · node 1
//	29 doubt      time 8
//
// A recording of version 1 begins with event 1, and uses only events 1 to 16. Version 2 begins with
// event 18, and version 3 is an [Excerpt]. Version 4 is like version 2 or 3, with an origin event
// before each open or resume. Version 5 may also hold the rebuilt records and lost votes that
// [Replica.Replay] describes. Version 6 opens with event 26, and its images have more fields.
// Version 7 may have rules 2, and then event 28 and one more field in its images. Version 8 may
// also have event 29, and a third value of that field. A Player can replay all versions.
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
	eventSuspect
	eventDoubt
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
	*t = byteOrder.AppendUint64(*t, replayCompatibilityHash)
	*t = append(*t, program...)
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
	*t = c.Genesis.AppendTo(*t)
	*t = append(*t, c.rulesVersion())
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
	*t = byteOrder.AppendUint64(*t, uint64(now))
	*t = AppendMessage(*t, m)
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
	*t = s.appendEncoded(*t)
	*t = appendEntries(*t, entries)
	t.endEvent(at)
}

// Drain records a call to [Replica.Drain].
func (t *Transcript) Drain() { t.endEvent(t.beginEvent(eventDrainOutput)) }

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

// Suspect records a call to [Replica.Suspect].
func (t *Transcript) Suspect(now Time, n NodeID) {
	at := t.beginEvent(eventSuspect)
	*t = byteOrder.AppendUint64(*t, uint64(now))
	*t = append(*t, byte(n))
	t.endEvent(at)
}

// Doubt records a call to [Replica.Doubt].
func (t *Transcript) Doubt(now Time) { t.appendScalarEvent(eventDoubt, uint64(now)) }

// Reconfigure records a call to [Replica.Reconfigure], whether or not the change is taken.
func (t *Transcript) Reconfigure(base Era, m *Members) {
	at := t.beginEvent(eventReconfigure)
	*t = byteOrder.AppendUint32(*t, uint32(base))
	*t = m.AppendTo(*t)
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
	*t = append(*t, byte(to))
	*t = appendUint64s(*t, rate, uint64(queued))
	t.endEvent(at)
}
