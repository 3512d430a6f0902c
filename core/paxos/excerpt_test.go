package paxos

import (
	"embed"
	"encoding/binary"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func encodeReplica(r *Replica) []byte {
	var m stateCodec
	m.visitReplica(r)
	return m.buf
}

// recordExcerpts replays a complete recording of a replica, and records it again as a series of
// Excerpts with the given number of events. For every Excerpt, it calls the function each with the
// encoded bytes and the replica's state at that point.
func recordExcerpts(t *testing.T, script []byte, events int, each func([]byte, *Replica)) {
	var x Excerpt
	p := NewPlayer(1 << 20)
	p.Watch = func(at Time, in *Message, out *Output) {
		if in != nil {
			x.Step(at, in)
		} else {
			x.Drain(out)
		}
	}
	for i, begun := 0, false; len(script) > 0; i++ {
		event := script[:eventHeaderBytes+byteOrder.Uint32(script[1:])]
		script = script[len(event):]
		_, err := p.Play(event)
		require.NoError(t, err)
		switch body := event[eventHeaderBytes:]; event[0] {
		case eventStep, eventDrainOutput:
		case eventPropose:
			x.Propose(&p.entryBuffer[0])
		case eventCatchupEntries:
			s, made := decodeCatchupRequest(body), new(Message)
			entries, _, _ := decodeEntries(body[catchupRequestBytes:], p.entryBuffer)
			if !p.replica.Supplied(&s, entries, made) {
				made = nil
			}
			x.Supplied(&s, entries, made)
		default:
			x.Transcript = append(x.Transcript, event...)
		}
		if p.replica.started && i%events == 0 {
			if b := x.Take(); begun {
				each(b, p.replica)
			}
			x.Resume(p.replica, 1)
			begun = true
		}
	}
}

// faultyRunTranscripts returns the transcripts of all nodes in a run with faults or membership
// changes.
func faultyRunTranscripts(t *testing.T, seed int64) (scripts []Transcript) {
	w := newNetwork(t, 3, largeLimits(), seed)
	w.recording = true
	for len(w.nodes) < 5 {
		w.addNode(DiskID{byte(len(w.nodes) + 1)})
	}
	for _, nd := range w.nodes {
		nd.log = nd.log[:nd.durableRecords]
		w.start(nd)
	}
	if seed%2 == 0 {
		runChaos(w)
	} else {
		runMembershipChurn(w)
	}
	for _, nd := range w.nodes {
		scripts = append(scripts, nd.transcript)
	}
	return scripts
}

func TestReplicaRecordingReplaysIdenticallyFromAnyStartingPoint(t *testing.T) {
	p := NewPlayer(1 << 20)
	for seed := range int64(8) {
		for _, script := range faultyRunTranscripts(t, seed) {
			recordExcerpts(t, script, 61, func(b []byte, end *Replica) {
				n, err := p.Play(b)
				require.NoError(t, err, "seed %d", seed)
				require.Len(t, b, n)
				require.Zero(t, p.Comparison().Different, "seed %d", seed)
				require.Equal(t, encodeReplica(end), encodeReplica(p.Replica()), "seed %d", seed)
			})
		}
	}
	require.Greater(t, p.Comparison().Images, uint64(100))
	require.Greater(t, p.Comparison().Decisions, uint64(1000))
}

// oldExcerpts holds excerpts of a run with membership changes, in earlier versions of the format.
// Release 0.3 wrote version 4. The file of version 5 ends with a replica that has lost votes.
//
//go:embed testdata/excerpt-*
var oldExcerpts embed.FS

func TestReplicaRecordingsInEarlierFormatsStillReplay(t *testing.T) {
	for version, hash := range map[string]uint64{"4": 0x5127806a8875e7d5, "5": 0xeaef03b85441af6e} {
		b, err := oldExcerpts.ReadFile("testdata/excerpt-" + version)
		require.NoError(t, err)
		p := NewPlayer(1 << 20)
		n, err := p.Play(b)
		require.NoError(t, err)
		require.Len(t, b, n)
		require.Equal(t, hash, p.Hash())
		require.Positive(t, p.Comparison().Decisions)
		require.Zero(t, p.Comparison().Different)
		require.Zero(t, p.Foreign().Abandoned)
		require.Equal(t, version == "5", p.Replica().acceptor.unreadableVotes != nil)
	}
}

func TestStateDumpCoversEveryReplicaField(t *testing.T) {
	requireFieldsEncoded(t, encodeReplica,
		".proposals.count", ".log.slotMask", // derived from other fields
		".log.payloadChunk", ".log.entries.Data", ".proposer.adoptedEntries.entries.Data")
}

func TestReplicaRecordingOmitsPayloadsAndReplayDetectsMissingInput(t *testing.T) {
	s := newSolo(t, 3, 1)
	s.elect(2)
	var x Excerpt
	before, within, unseen := value(9, 1, "secret"), value(9, 2, "secret"), value(9, 3, "x")
	s.r.Propose(&before)
	x.Resume(s.r, 7)
	x.Propose(&within)
	s.r.Propose(&within)
	x.Drain(s.r.Drain())
	s.r.Propose(&unseen)
	out := s.r.Drain()
	x.Drain(out)
	b := x.Take()
	require.NotContains(t, string(b), "secret")
	p := NewPlayer(1 << 20)
	_, err := p.Play(b)
	require.NoError(t, err)
	require.Equal(t, Comparison{Images: 1, Epoch: 7, Decisions: 2, Different: 1, First: 4},
		p.Comparison())

	b[200]++
	_, err = NewPlayer(1 << 20).Play(b)
	require.ErrorIs(t, err, errCorruptStateDump)

	require.Zero(t, testing.AllocsPerRun(10, func() {
		x.Resume(s.r, 7)
		x.Propose(&within)
		x.Step(1, &out.Send[0])
		x.Drain(out)
		x.Take()
	}))
}

// An excerpt starts with a dump of the replica's state. This test corrupts each number in that dump
// in turn, and fixes the checksum so that the dump is still loaded.
func TestReplayOfACorruptStateDumpNeitherCrashesNorHangs(t *testing.T) {
	byRole := map[Role][]byte{}
	for _, script := range faultyRunTranscripts(t, 0) {
		recordExcerpts(t, script, 100, func(b []byte, end *Replica) {
			if byRole[end.role] == nil {
				byRole[end.role] = slices.Clone(b)
			}
		})
	}
	refused := 0
	for _, b := range byRole {
		const open = eventHeaderBytes + 16
		end := eventHeaderBytes + int(byteOrder.Uint32(b[1:]))
		for at := open + eventHeaderBytes + int(byteOrder.Uint32(b[open+1:])); at < end; {
			_, size := binary.Uvarint(b[at:])
			size = max(size, 1)
			wrong := slices.Concat(b[:at], binary.AppendUvarint(nil, 1<<50+77), b[at+size:end])
			byteOrder.PutUint32(wrong[1:], uint32(len(wrong)-eventHeaderBytes))
			byteOrder.PutUint64(wrong[eventHeaderBytes:], digestBytes(wrong[eventHeaderBytes+8:]))
			if _, err := NewPlayer(1 << 20).Play(append(wrong, b[end:]...)); err != nil {
				require.ErrorIs(t, err, errCorruptStateDump)
				refused++
			}
			at += size
		}
	}
	require.Positive(t, refused)
}
