package paxos

import (
	"errors"
	"math/bits"
)

// A DiskID identifies a data directory. It is generated randomly when the directory is created. The
// zero value means no disk.
type DiskID [16]byte

// A ClusterID identifies a cluster. It is the hash of the cluster's initial configuration
// (Genesis).
type ClusterID [16]byte

// Genesis is a cluster's initial configuration. The initial members, called founders, agree on it
// before the first slot. It is the same on all nodes and never changes. It contains the disk ID
// that each founder reported, so a founder whose disk was wiped is never mistaken for the original
// (B-11).
type Genesis struct {
	Name     string           // the cluster's name, at most 64 bytes
	Founders [MaxNodes]DiskID // disk ID of each initial member, by NodeID; zero for other nodes
	Prepare  int              // size of a phase 1 quorum; 0 for both sizes means a majority
	Accept   int              // size of a phase 2 quorum
	Limits   Limits
}

const (
	maxClusterNameBytes  = 64
	maxGenesisBytes      = 1 + maxClusterNameBytes + MaxNodes*16 + 2 + 5*8
	maxNodeIdentityBytes = 1 + 2 + 16 + maxGenesisBytes
)

var (
	errClusterNameTooLong   = errors.New("paxos: genesis: Name is longer than 64 bytes")
	errGenesisEncoding      = errors.New("paxos: genesis: truncated encoding or oversized field")
	errInvalidWitnessConfig = errors.New(
		"paxos: genesis: at most one witness is allowed, and with a witness both quorum sizes must be 2")
	errDuplicateDiskID = errors.New("paxos: genesis: two founders have the same disk ID")
)

// Members returns the cluster's initial voters and quorum sizes. Each voter has incarnation 1.
func (g *Genesis) Members() (Members, error) {
	var all [MaxNodes]Member
	n := 0
	for i := range g.Founders {
		if g.Founders[i] == (DiskID{}) {
			continue
		}
		for j := range i {
			if g.Founders[j] == g.Founders[i] {
				return Members{}, errDuplicateDiskID
			}
		}
		all[n] = Member{Node: NodeID(i), Life: 1, Disk: g.Founders[i]}
		n++
	}

	prepare := g.Prepare
	accept := g.Accept
	if prepare == 0 && accept == 0 {
		prepare = n/2 + 1
		accept = n/2 + 1
	}
	return NewMembers(prepare, accept, all[:n]...)
}

// ID returns the cluster's ID, which is the 128-bit FNV-1a hash of g's encoding. Two nodes may
// communicate only if their cluster IDs are equal.
func (g *Genesis) ID() ClusterID {
	var buf [maxGenesisBytes]byte
	return ClusterID(fnv128(g.AppendTo(buf[:0])))
}

func (g *Genesis) validate() error {
	if len(g.Name) > maxClusterNameBytes {
		return errClusterNameTooLong
	}

	if err := g.Limits.validate(); err != nil {
		return err
	}

	m, err := g.Members()
	if err == nil && !m.validWitnesses() {
		return errInvalidWitnessConfig
	}
	return err
}

// AppendTo appends the canonical encoding of g to dst. It consists of the name with a one-byte
// length prefix, the sixteen disk IDs, the two quorum sizes (one byte each), and the five limits
// (eight bytes each).
func (g *Genesis) AppendTo(dst []byte) []byte {
	dst = append(dst, byte(len(g.Name)))
	dst = append(dst, g.Name...)
	for i := range g.Founders {
		dst = append(dst, g.Founders[i][:]...)
	}

	dst = append(dst, byte(g.Prepare), byte(g.Accept))
	l := &g.Limits
	limits := [...]int{l.Window, l.EntryBytes, l.WindowBytes, l.BatchEntries, l.BatchBytes}
	for _, n := range limits {
		dst = byteOrder.AppendUint64(dst, uint64(n))
	}
	return dst
}

// DecodeGenesis decodes and validates the Genesis at the start of b, stores it in g, and returns
// the number of bytes read.
func DecodeGenesis(b []byte, g *Genesis) (int, error) {
	if len(b) == 0 {
		return 0, errGenesisEncoding
	}

	name := int(b[0])
	n := 1 + name + MaxNodes*16 + 2 + 5*8
	if name > maxClusterNameBytes || len(b) < n {
		return 0, errGenesisEncoding
	}

	*g = Genesis{Name: string(b[1 : 1+name])}
	b = b[1+name:]
	for i := range g.Founders {
		copied := copy(g.Founders[i][:], b)
		b = b[copied:]
	}

	g.Prepare = int(b[0])
	g.Accept = int(b[1])

	var limits [5]int
	for i := range limits {
		v := byteOrder.Uint64(b[2+8*i:])
		if v > maxWindowBytes {
			return 0, errGenesisEncoding
		}
		limits[i] = int(v)
	}
	g.Limits = Limits{
		Window:       limits[0],
		EntryBytes:   limits[1],
		WindowBytes:  limits[2],
		BatchEntries: limits[3],
		BatchBytes:   limits[4],
	}

	return n, g.validate()
}

// fnv128 returns the 128-bit FNV-1a hash of b. The FNV prime is 2^88 + 0x13b.
func fnv128(b []byte) (sum [16]byte) {
	hi, lo := uint64(0x6c62272e07bb0142), uint64(0x62b821756295c58d)
	for _, c := range b {
		lo ^= uint64(c)
		carry, low := bits.Mul64(lo, 0x13b)
		hi = hi*0x13b + carry + lo<<24
		lo = low
	}

	for i := range 8 {
		sum[i] = byte(hi >> (56 - 8*i))
		sum[8+i] = byte(lo >> (56 - 8*i))
	}
	return sum
}
