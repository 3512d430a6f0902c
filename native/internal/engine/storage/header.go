package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// A Header begins each segment of the log. It identifies the node that owns the log, which must be
// known before the first record is read. It also repeats the state that must survive the removal of
// earlier segments (B-05).
//
//	offset  bytes
//	0       8      "synodnd2" for the key-value store, "synodsm1" for a machine of package rsm
//	8       1      node
//	9       8      highest slot in any record before this segment
//	17      1      length n of the cluster's name
//	18      n      name of the cluster
//	18+n    …      the core's Format record; empty before bootstrap
type Header struct {
	Node   paxos.NodeID
	Top    paxos.Slot
	Name   string
	Format []byte // the encoded record
}

const fixedHeaderBytes = 18

// ErrOtherMachine reports that a data directory holds another kind of state machine.
var ErrOtherMachine = errors.New(
	"it holds another kind of state machine: the directories of `synod serve` and those of programs built on package rsm are not interchangeable")

func appendSegmentHeader(dst []byte, c *base.Config, top paxos.Slot, format []byte) []byte {
	dst = append(dst, c.Codec.Format().Magic...)
	dst = append(dst, byte(c.Node))
	dst = binary.LittleEndian.AppendUint64(dst, uint64(top))
	dst = append(dst, byte(len(c.Cluster)))
	dst = append(dst, c.Cluster...)
	return append(dst, format...)
}

// ParseHeader decodes a header that must begin with magic.
func ParseHeader(b []byte, magic string) (h Header, err error) {
	if err := disk.CheckVersion("the log's header", string(b), magic); err != nil {
		return h, err
	}
	if text := string(b); strings.HasPrefix(text, "synod") && !strings.HasPrefix(text, magic[:7]) {
		return h, ErrOtherMachine
	}
	if len(b) < fixedHeaderBytes || string(b[:8]) != magic || len(b) < fixedHeaderBytes+int(b[17]) {
		return h, errors.New("node: a log segment has a header that this version cannot read")
	}

	n := fixedHeaderBytes + int(b[17])
	return Header{
		Node:   paxos.NodeID(b[8]),
		Top:    paxos.Slot(binary.LittleEndian.Uint64(b[9:])),
		Name:   string(b[fixedHeaderBytes:n]),
		Format: b[n:],
	}, nil
}

// HeaderOf returns the header of a log's oldest segment. If that is damaged, it returns another one
// that identifies the same node.
func HeaderOf(log *disk.Log, magic string) (Header, error) {
	for _, s := range log.Segments() {
		if s.Head != nil {
			return ParseHeader(s.Head, magic)
		}
	}
	summary, _ := log.Summaries()
	if _, header := parseLogSummary(summary); header != nil {
		return ParseHeader(header, magic)
	}
	return Header{}, log.Skipped()
}

// checkDataDirMatchesConfig checks that a data directory belongs to the configuration.
func checkDataDirMatchesConfig(c *base.Config, log *disk.Log) error {
	h, err := HeaderOf(log, c.Codec.Format().Magic)
	if errors.As(err, new(*disk.CorruptError)) {
		return c.WithDir(err)
	}
	if err != nil {
		return dirConfigMismatchError(c, "%v", err)
	}

	if h.Node != c.Node || h.Name != c.Cluster {
		return OtherOwnerError(c, h.Node, h.Name)
	}
	return nil
}

// OtherOwnerError reports that a data directory belongs to the given node and cluster, instead of
// those that are configured.
func OtherOwnerError(c *base.Config, node paxos.NodeID, cluster string) error {
	return dirConfigMismatchError(c,
		"it belongs to node %d of cluster %q, expected node %d of cluster %q; check the settings first; if the directory was created by mistake, move it aside and keep it, because it may hold a real cluster's data",
		node, cluster, c.Node, c.Cluster)
}

// diskIdentity is a decoded Format record.
type diskIdentity struct {
	record      paxos.Record
	incarnation paxos.Life
	diskID      paxos.DiskID
	genesis     paxos.Genesis
}

// parseDiskIdentity decodes a Format record. The result refers to b.
func parseDiskIdentity(b []byte) (id diskIdentity, err error) {
	// The record's data holds the node number, the disk's incarnation number and the disk ID,
	// followed by the cluster's initial configuration.
	const before = 1 + 2 + 16
	rec := &id.record
	_, err = paxos.DecodeRecord(b, rec, make([]paxos.Entry, 1))
	isIdentity := err == nil && rec.Kind == paxos.Format && len(rec.Entries) == 1
	if !isIdentity || len(rec.Entries[0].Data) < before {
		return diskIdentity{}, errors.New("its log does not begin with a genesis")
	}

	data := rec.Entries[0].Data
	id.incarnation = paxos.Life(binary.LittleEndian.Uint16(data[1:]))
	id.diskID = paxos.DiskID(data[3:before])
	_, err = paxos.DecodeGenesis(data[before:], &id.genesis)
	return id, err
}

func dirConfigMismatchError(c *base.Config, format string, args ...any) error {
	return &base.MismatchError{Dir: c.Dir, What: fmt.Sprintf(format, args...)}
}
