package wire

import (
	"errors"
	"fmt"
	"strings"
)

// otherClusterPrefix begins the reason for refusing a node of another cluster with the same name.
// It is part of the protocol: a refused dialer gets no Hello, and every release sends this text.
const otherClusterPrefix = "cluster id %x, expected %x"

// yieldsSuffix ends that reason if the refusing node has set Hello.Yields. It is part of the
// protocol too.
const yieldsSuffix = ": an empty cluster of that name was created separately"

// otherClusterError reports that two nodes have the same cluster name, but different cluster IDs.
// It holds the first bytes of each.
type otherClusterError struct {
	got, expected [8]byte
	yields        bool // Hello.Yields of the node that refuses
}

// Error returns a text that fits into a close frame.
func (e *otherClusterError) Error() string {
	if e.yields {
		return fmt.Sprintf(otherClusterPrefix+yieldsSuffix, e.got, e.expected)
	}
	return fmt.Sprintf(otherClusterPrefix+": another cluster of that name was created or restored separately",
		e.got, e.expected)
}

// parseOtherCluster returns the error that a peer's reason for a refusal describes, or nil if the
// peer had another reason.
func parseOtherCluster(reason string) *otherClusterError {
	var got, expected []byte
	_, err := fmt.Sscanf(reason, otherClusterPrefix, &got, &expected)
	if err != nil || len(got) != 8 || len(expected) != 8 || [8]byte(got) == [8]byte(expected) {
		return nil
	}
	return &otherClusterError{
		[8]byte(got),
		[8]byte(expected),
		strings.HasSuffix(reason, yieldsSuffix),
	}
}

// reportIfRival calls Config.OnRival if err shows that the peer belongs to another cluster.
func (ps *Peers) reportIfRival(peer *Hello, err error) {
	if _, rival := errors.AsType[*otherClusterError](err); rival && ps.cfg.OnRival != nil {
		ps.cfg.OnRival(*peer)
	}
}

// onRefused handles a node's refusal of the Hello mine, and returns the error of the dial.
func (ps *Peers) onRefused(c *Conn, node uint8, mine *Hello, reason string) error {
	if e := parseOtherCluster(reason); e != nil && e.got == [8]byte(mine.ClusterID[:]) {
		peer := Hello{
			Cluster:     mine.Cluster,
			Node:        node,
			Certificate: c.peerCertificate,
			Yields:      e.yields,
		}
		copy(peer.ClusterID[:], e.expected[:])
		ps.reportIfRival(&peer, e)
	}
	return &refusedError{refusedBy: fmt.Sprintf("node %d", node), reason: reason}
}
