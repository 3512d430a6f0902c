package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Replaying the transcript of a run with faults produces the same outputs, whether it is fed to the
// Player at once or in pieces. The recorded replica ran in reused memory, and the replayed one runs
// in fresh memory.
func TestReplicaRecordingReplaysWithIdenticalOutput(t *testing.T) {
	for seed := int64(0); seed < 24; seed++ {
		w := newNetwork(t, 3, largeLimits(), seed)
		w.recording = true
		w.oldRules = NodeSet(seed) // stored recordings have earlier rules
		for len(w.nodes) < 5 {
			w.addNode(DiskID{byte(len(w.nodes) + 1)})
		}
		for _, nd := range w.nodes { // restart the nodes, so that each recording begins with Open
			nd.log = nd.log[:nd.durableRecords]
			w.start(nd)
		}
		if seed%2 == 0 {
			runChaos(w)
		} else {
			runMembershipChurn(w)
		}
		for _, nd := range w.nodes {
			p := NewPlayer(1 << 20)
			n, err := p.Play(nd.transcript)
			require.NoError(t, err)
			require.Len(t, nd.transcript, n)
			require.Equal(t, nd.outputHash.outputHash, p.Hash(), "seed %d node %d", seed, nd.id)
			require.Equal(t, nd.r.AppendState(nil), p.Replica().AppendState(nil))
			require.Positive(t, p.Drains())
			chunks := NewPlayer(1 << 20)
			for at := 0; at < len(nd.transcript); {
				n, err := chunks.Play(nd.transcript[at:min(at+4096, len(nd.transcript))])
				require.NoError(t, err)
				require.Positive(t, n)
				at += n
			}
			require.Equal(t, p.Hash(), chunks.Hash())
		}
	}
}

func TestMalformedReplicaRecordingIsRefused(t *testing.T) {
	c := configOf(3, 0, smallLimits(), 1)
	var good Transcript
	good.Open(&c)
	play := func(t Transcript) error {
		_, err := NewPlayer(1 << 20).Play(t)
		return err
	}
	require.NoError(t, play(good))
	require.ErrorIs(t, play(append(good[:len(good):len(good)], good...)), errMisplacedOpenEvent)
	var tick Transcript
	tick.Tick(1)
	require.ErrorIs(t, play(tick), errMisplacedOpenEvent)
	require.ErrorIs(t, play(append(good[:len(good):len(good)], 99, 0, 0, 0, 0)),
		errUnknownEventKind)
	require.ErrorIs(t, play(append(good[:len(good):len(good)], eventTick, 1, 0, 0, 0, 7)),
		errMalformedEvent)
	_, err := NewPlayer(1000).Play(good)
	require.ErrorIs(t, err, errReplayMemoryLimit)
}

func FuzzReplayRecording(f *testing.F) {
	c := configOf(1, 0, smallLimits(), 1)
	var t Transcript
	t.Open(&c)
	t.Start(0)
	t.Tick(1)
	t.Drain()
	t.Persisted(2)
	e := value(1, 1, "x")
	t.Propose(&e)
	t.Drain()
	t.Persisted(3)
	t.Drain()
	t.Applied(1)
	t.endEvent(t.beginEvent(eventCampaign))
	f.Add([]byte(t))
	f.Fuzz(func(t *testing.T, b []byte) {
		p := NewPlayer(1 << 20)
		if n, err := p.Play(b); err == nil {
			require.LessOrEqual(t, n, len(b))
		}
	})
}

// The same run must produce the same bytes on amd64, arm64 and wasm. Any change to the replica's
// outputs changes this hash, so it cannot happen unnoticed.
func TestReplicaOutputHashIsPlatformIndependent(t *testing.T) {
	w := newNetwork(t, 3, smallLimits(), 1)
	w.oldRules = 0b111 // this seed picks rules 0
	require.Equal(t, uint64(0xec6c790da1af4076), hashOfRun(w),
		"with rules 0 and no leases, the replica must behave as in release 0.3")

	w = newNetwork(t, 3, smallLimits(), 7)
	w.oldRules = 0b111 // this seed picks rules 1
	w.lease = 150 * millisecond
	require.Equal(t, replayCompatibilityHash, hashOfRun(w),
		"the replica's behavior changed: update the constant")
}

// hashOfRun runs w with faults, and returns a hash of the outputs of all nodes.
func hashOfRun(w *network) uint64 {
	w.recording = true
	for _, nd := range w.nodes {
		nd.log = nd.log[:nd.durableRecords]
		w.start(nd)
	}
	runChaos(w)
	all := NewPlayer(0)
	for _, nd := range w.nodes {
		all.buf = appendUint64s(all.buf, nd.outputHash.Hash())
	}
	all.updateOutputHash()
	return all.Hash()
}
