//go:build wasip1

package main

import (
	"strconv"

	"github.com/synodlab/synod/core/paxos"
)

// maxReplayMemoryBytes limits the memory, in bytes, of the replica that replays a recording in the
// browser.
const maxReplayMemoryBytes = 256 << 20

// replayInProgress is the state of the replay export. The field rest holds the start of an
// event whose remaining bytes have not arrived yet.
var replayInProgress struct {
	player *paxos.Player
	rest   []byte
}

// replayRecordingChunk replays the input, which is the next n bytes of a node's recording. If n is
// 0, it starts a new recording. The result is the hexadecimal hash of all replica output so far,
// followed by the number of events replayed and the number of calls to Drain. If the recording is
// invalid, replay returns 0 and the result is the error.
//
//go:wasmexport replay
func replayRecordingChunk(n uint32) uint32 {
	r := &replayInProgress
	if n == 0 || r.player == nil {
		r.player = paxos.NewPlayer(maxReplayMemoryBytes)
		r.rest = nil
	}
	r.rest = append(r.rest, inputText(n)...)
	played, err := r.player.Play(r.rest)
	if err != nil {
		r.player = nil
		return setErrorResult(err)
	}
	r.rest = r.rest[:copy(r.rest, r.rest[played:])]
	b := session.out[:0]
	hash := strconv.FormatUint(r.player.Hash(), 16)
	for range 16 - len(hash) {
		b = append(b, '0')
	}
	b = append(append(b, hash...), ' ')
	b = append(strconv.AppendUint(b, r.player.Events(), 10), ' ')
	session.out = strconv.AppendUint(b, r.player.Drains(), 10)
	return 1
}
