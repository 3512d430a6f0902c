package frame

import (
	"bytes"
	"strings"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/health"
)

const (
	healthHeaderSize  = headerSize + 1 + 8 + 4*2 + 1
	budgetSize        = 8
	maxConditionBytes = 2 << 10
)

// HealthReport is what a node tells its peers about its health. It has no effect on the protocol.
type HealthReport struct {
	UnixMilli  int64 // the sender's clock
	Links      health.Links
	Conditions []string // their names
}

// AppendHealth appends a frame of kind Health, which extends one of kind Condition.
func AppendHealth(dst []byte, t Tag, f Flags, h *HealthReport) []byte {
	return appendHealthBody(appendHeader(dst, Health, t), f, h)
}

// AppendHealthAndBudget is like AppendHealth, but adds the bytes that the sender's disk has for the
// state.
func AppendHealthAndBudget(dst []byte, t Tag, budget int64, f Flags, h *HealthReport) []byte {
	dst = le.AppendUint64(appendHeader(dst, HealthAndBudget, t), uint64(budget))
	return appendHealthBody(dst, f, h)
}

func appendHealthBody(dst []byte, f Flags, h *HealthReport) []byte {
	dst = le.AppendUint64(append(dst, byte(f)), uint64(h.UnixMilli))
	l := &h.Links
	for _, set := range [...]paxos.NodeSet{l.Heard, l.Silent, l.Connected, l.Unreached} {
		dst = le.AppendUint16(dst, uint16(set))
	}
	var fresh byte
	if l.Fresh {
		fresh = 1
	}
	return append(append(dst, fresh), strings.Join(h.Conditions, " ")...)
}

// DecodeHealth decodes the Body of either kind of health frame, which Decode has validated.
func DecodeHealth(b []byte) HealthReport {
	set := func(at int) paxos.NodeSet { return paxos.NodeSet(le.Uint16(b[at:])) }
	h := HealthReport{
		UnixMilli: int64(le.Uint64(b)),
		Links: health.Links{
			Heard:     set(8),
			Silent:    set(10),
			Connected: set(12),
			Unreached: set(14),
			Fresh:     b[16] == 1,
		},
	}
	if names := b[17:]; len(names) > 0 {
		h.Conditions = strings.Split(string(names), " ")
	}
	return h
}

func validateHealth(frame []byte) error {
	names := frame[healthHeaderSize:]
	if frame[healthHeaderSize-1] > 1 || len(names) > maxConditionBytes ||
		len(bytes.Trim(names, "abcdefghijklmnopqrstuvwxyz0123456789_ ")) > 0 {
		return errInvalidText
	}
	return nil
}
