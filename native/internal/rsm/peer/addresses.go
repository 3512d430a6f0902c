package peer

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/internal/rsm/storage"
)

// AddressesFile is the file in which a node saves the addresses of the cluster's members. With it,
// a node can find the members and list them to clients even if they are down when it starts. The
// file does not say which nodes vote; only the log does. The addresses have no checksum. A wrong
// address only costs a connection attempt, because the node that answers identifies itself.
const AddressesFile = "ADDRESSES"

// addressesVersion is the version of the file's format. Adding a field does not change it.
const addressesVersion = 1

// addresses is the JSON content of AddressesFile. Unknown fields are ignored.
type addresses struct {
	Version int `json:"version"`
	// Join is set while this node is trying to join an existing cluster, and must not bootstrap a
	// new one.
	Join  bool            `json:"join,omitempty"`
	Nodes []nodeAddresses `json:"nodes"`
}

type nodeAddresses struct {
	Node    paxos.NodeID `json:"node"`
	Name    string       `json:"name,omitempty"`
	Peer    string       `json:"peer,omitempty"`    // host:port, where other nodes dial it
	HTTP    string       `json:"http,omitempty"`    // host:port of its HTTP listener
	Clients []string     `json:"clients,omitempty"` // URLs
	// its address in this node's configuration when the file was written
	Configured string `json:"configured,omitempty"`
	// the last record known to be durable in its log
	Log *savedLogEnd `json:"log,omitempty"`
}

// savedLogEnd is the JSON form of a logEnd.
type savedLogEnd struct {
	Disk   string `json:"disk"` // in hex
	Writer uint64 `json:"writer"`
	Record uint64 `json:"record"`
	Sum    uint32 `json:"sum"` // checksum of the other fields
}

func newSavedLogEnd(end *logEnd) *savedLogEnd {
	k := &savedLogEnd{Disk: hex.EncodeToString(end.disk[:]), Writer: end.writer, Record: end.record}
	k.Sum = storage.Checksum(k)
	return k
}

// parse converts k to a logEnd. It returns the zero value if k is damaged.
func (k savedLogEnd) parse() (end logEnd) {
	sum := k.Sum
	k.Sum = 0
	disk, err := hex.DecodeString(k.Disk)
	if err != nil || len(disk) != len(end.disk) || sum != storage.Checksum(k) {
		return logEnd{}
	}
	return logEnd{paxos.DiskID(disk), k.Writer, k.Record}
}

func parseAddresses(b []byte) (a addresses, err error) {
	if err := json.Unmarshal(b, &a); err != nil {
		return addresses{}, err
	}
	if a.Version != addressesVersion {
		return addresses{}, fmt.Errorf("version %d, expected %d", a.Version, addressesVersion)
	}
	var seen paxos.NodeSet
	for _, n := range a.Nodes {
		if n.Node == 0 || n.Node >= paxos.MaxNodes || seen.Has(n.Node) {
			return addresses{}, fmt.Errorf("node %d: numbers must be unique and from 1 to %d",
				n.Node, paxos.MaxNodes-1)
		}
		if n.Peer != "" && !Dialable(n.Peer) {
			return addresses{}, fmt.Errorf("node %d: %q is not host:port", n.Node, n.Peer)
		}
		seen = seen.With(n.Node)
	}
	return a, nil
}

// CheckAddresses returns an error if b is not valid content for AddressesFile.
func CheckAddresses(b []byte) error {
	_, err := parseAddresses(b)
	return err
}

// encode returns the encoded content of the file.
func (a *addresses) encode() []byte {
	b, err := json.MarshalIndent(a, "", "  ")
	if err != nil {
		panic(err) // numbers and strings can always be encoded
	}
	return append(b, '\n')
}

// AddressesOf returns the content of an AddressesFile that lists only the given peer addresses.
func AddressesOf(peers map[paxos.NodeID]string) []byte {
	a := addresses{Version: addressesVersion}
	for _, id := range slices.Sorted(maps.Keys(peers)) {
		a.Nodes = append(a.Nodes, nodeAddresses{Node: id, Peer: peers[id]})
	}
	return a.encode()
}

// SavedPeers returns the peer addresses saved in a data directory, for use in a Config that has no
// other Peers. It also reports whether the node was still trying to join those peers. It returns no
// addresses if the directory is new, damaged or from an older version. Opening the node logs a
// warning if the file is damaged.
func SavedPeers(dir string) (peers map[paxos.NodeID]string, join bool) {
	b, err := os.ReadFile(filepath.Join(dir, AddressesFile))
	if err != nil {
		return nil, false
	}
	a, err := parseAddresses(b)
	if err != nil {
		return nil, false
	}
	peers = map[paxos.NodeID]string{}
	for _, n := range a.Nodes {
		if n.Peer != "" {
			peers[n.Node] = n.Peer
		}
	}
	return peers, a.Join
}

// CheckFounders returns an error if the node would bootstrap a single-node cluster although its
// address file is unreadable. That file may have listed other initial members.
func CheckFounders(c *base.Config, log *disk.Log) error {
	if len(c.Peers) > 1 {
		return nil
	}
	b, err := log.ReadFile(AddressesFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		_, err = parseAddresses(b)
	}
	if err != nil {
		return fmt.Errorf("node: cannot read %s, so the peer list (--peers or Config.Peers) must "+
			"name the cluster's initial members: %w", filepath.Join(c.Dir, AddressesFile), err)
	}
	return nil
}

// KnowsOthers reports whether the address file names any node but this one.
func KnowsOthers(c *base.Config, log *disk.Log) bool {
	b, _ := log.ReadFile(AddressesFile) // an unreadable file names nobody
	a, _ := parseAddresses(b)
	return slices.ContainsFunc(a.Nodes, func(n nodeAddresses) bool { return n.Node != c.Node })
}

// logEndsPeriod is how often a node saves the last durable log record that each peer has reported.
// These numbers change constantly, and every write of the file costs a sync.
const logEndsPeriod = 10 * paxos.Time(time.Second)

// AddressBook loads and updates AddressesFile.
type AddressBook struct {
	cfg     *base.Config
	turn    *base.Turn
	replica *recording.Replica
	log     *disk.Log
	files   *storage.SideFiles
	peers   *Peers
	roster  *Roster

	members   []Member               // the members that were saved last
	logEnds   [paxos.MaxNodes]logEnd // each peer's last durable record, as saved in the file
	logEndsAt paxos.Time             // when ends is refreshed next
}

// NewAddressBook returns the address book of a data directory.
func NewAddressBook(c base.Context, p *Peers, r *Roster, s *storage.Storage) *AddressBook {
	return &AddressBook{cfg: c.Config, turn: c.Turn, replica: c.Replica, log: s.Log,
		files: s.SideFiles, peers: p, roster: r}
}

// UpdateRoster passes the addresses that the peers have announced to the roster.
func (k *AddressBook) UpdateRoster() { k.roster.noteAddresses(k.peers.known) }

// Load reads the saved addresses. Addresses in the configuration are tried first.
func (k *AddressBook) Load() {
	b, err := k.log.ReadFile(AddressesFile)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	var a addresses
	if err == nil {
		a, err = parseAddresses(b)
	}
	if err != nil {
		k.cfg.Logger.Warn("the address file is unreadable and will be rewritten; dialing only "+
			"the configured peers", "file", filepath.Join(k.cfg.Dir, AddressesFile), "err", err)
		return
	}
	k.files.SetInitial(AddressesFile, b)
	for i := range a.Nodes {
		n := &a.Nodes[i]
		if n.Node == k.cfg.Node {
			continue
		}
		k.peers.NoteAbout(n.Node, n.HTTP, n.Clients)
		k.peers.names[n.Node] = n.Name
		if n.Log != nil {
			k.roster.restoreLogEnd(n.Node, n.Log.parse())
		}
		k.restoreAddress(n)
	}
}

func (k *AddressBook) restoreAddress(n *nodeAddresses) {
	p := &k.peers.known.Nodes[n.Node]
	switch configured := k.cfg.Peers[n.Node]; {
	case n.Peer == "":
	case configured == "":
		// Before bootstrap, dial only configured peers: they alone are the initial members.
		if k.replica.IsOpen() {
			p.Address, p.SeenAt = n.Peer, k.turn.Now
			k.peers.dial(n.Node, n.Peer)
		}
	case n.Configured == configured || n.Configured == "":
		// The peer may have moved, so Peers.Connect dials both addresses. An entry that the
		// operator has changed replaces the saved one, or a copy of a cluster would dial the
		// original.
		p.Address = n.Peer
	}
}

// SaveFinal saves the latest addresses, and the last durable log record of each peer. It is called
// when the node stops.
func (k *AddressBook) SaveFinal() {
	if len(k.members) > 0 {
		k.logEndsAt = 0
		k.Save(k.members)
	}
}

// Save saves the addresses of the voters and of this node. Removed members drop out of the file.
func (k *AddressBook) Save(members []Member) {
	k.members = members
	founded := k.replica.IsOpen()
	if now := k.turn.Now; now >= k.logEndsAt {
		k.logEnds, k.logEndsAt = k.roster.logEnds(), now+logEndsPeriod
	}
	a := addresses{Version: addressesVersion, Join: !founded && k.cfg.Join}
	for i := range members {
		m := &members[i]
		if m.Witness || m.Life == 0 && m.Node != k.cfg.Node && founded ||
			slices.ContainsFunc(a.Nodes, func(n nodeAddresses) bool { return n.Node == m.Node }) {
			continue
		}
		n := nodeAddresses{Node: m.Node, Name: m.Name, HTTP: m.HTTPAddress, Clients: m.ClientURLs}
		if Dialable(m.PeerAddress) {
			n.Peer, n.Configured = m.PeerAddress, k.cfg.Peers[m.Node]
		}
		if end := &k.logEnds[m.Node]; end.record != 0 {
			n.Log = newSavedLogEnd(end)
		}
		a.Nodes = append(a.Nodes, n)
	}
	k.files.Set(AddressesFile, a.encode())
}
