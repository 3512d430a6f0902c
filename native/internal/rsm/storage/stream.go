package storage

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
)

// A stream is the transfer of old entries to one peer. Whenever the peer has made progress, it
// requests the first slot that it lacks, which also acknowledges all earlier slots. The stream
// sends more entries without waiting for acknowledgments, up to a limit on the bytes in flight. Its
// rate therefore depends on the link's bandwidth and not on the round-trip time.
type stream struct {
	request paxos.Supply // the peer's last request
	tag     frame.Tag
	link    Link

	next       paxos.Slot // the first slot that was not sent
	sent       []sentBatch
	inFlight   int // total size of the unacknowledged batches
	pacer      base.Pacer
	progressAt paxos.Time
	due        bool // the log should be read
}

type sentBatch struct {
	end   paxos.Slot // one past the batch's last slot
	bytes int
}

func (s *stream) onFetch(now paxos.Time, want *paxos.Supply, t frame.Tag, link Link) {
	lacks, had := want.Span.Lo, s.request.Span.Lo
	s.acknowledge(now, lacks)
	// Restart the stream if nothing is in flight, if the peer has restarted, or if a message was
	// lost. Older releases do not buffer entries, so each of their requests gets a single reply.
	if len(s.sent) == 0 || lacks < had || want.Life != s.request.Life || !link.Streams ||
		now-s.progressAt > link.ResendTimeout {
		s.next, s.sent, s.inFlight, s.progressAt = lacks, nil, 0, now
	}
	s.request, s.tag, s.link = *want, t, link
	s.due = s.hasMore()
}

// acknowledge notes that the peer has all entries before a slot.
func (s *stream) acknowledge(now paxos.Time, lacks paxos.Slot) {
	for len(s.sent) > 0 && s.sent[0].end <= lacks {
		s.pacer.Arrived(now, s.sent[0].bytes)
		s.inFlight, s.sent, s.progressAt = s.inFlight-s.sent[0].bytes, s.sent[1:], now
		s.due = s.link.Streams && s.hasMore()
	}
}

// active reports whether the stream is active and the peer keeps acknowledging entries.
func (s *stream) active(now paxos.Time) bool {
	return s.link.Streams && (len(s.sent) > 0 || s.due) && now-s.progressAt <= s.link.ResendTimeout
}

// sendWindow returns how many more bytes may be sent now.
func (s *stream) sendWindow() int { return s.pacer.InFlight() - s.inFlight }

func (s *stream) hasMore() bool { return s.next < s.request.Span.Hi && s.sendWindow() > 0 }

func (s *stream) noteSent(entries, bytes int) {
	s.next += paxos.Slot(entries)
	s.sent, s.inFlight = append(s.sent, sentBatch{s.next, bytes}), s.inFlight+bytes
	s.due = s.link.Streams && s.hasMore()
}
