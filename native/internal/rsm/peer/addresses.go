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
	"github.com/synodlab/synod/native/internal/rsm/storage"
)

// AddressesFile is where a node keeps how the members of its cluster are reached, so that it finds
// them, and can name them to its clients, when it starts while they are down. It says nothing about
// who votes: that the log knows. Addresses have no checksum: a wrong one costs an attempt to
// connect, since the node that answers there says its name.
const AddressesFile = "ADDRESSES"

// addressesVersion counts formats that mean something else. A field more is no new version.
const addressesVersion = 1

// addresses are what the file holds, as JSON. Fields that are not known here are passed over.
type addresses struct {
	Version int `json:"version"`
	// Join is set while this node looks for a cluster that exists, and is to found none.
	Join  bool            `json:"join,omitempty"`
	Nodes []nodeAddresses `json:"nodes"`
}

type nodeAddresses struct {
	Node    paxos.NodeID `json:"node"`
	Name    string       `json:"name,omitempty"`
	Peer    string       `json:"peer,omitempty"`    // host:port, where other nodes dial it
	HTTP    string       `json:"http,omitempty"`    // host:port of the page
	Clients []string     `json:"clients,omitempty"` // URLs
	Log     *keptLogEnd  `json:"log,omitempty"`     // what its disk had
}

// keptLogEnd is a logEnd.
type keptLogEnd struct {
	Disk   string `json:"disk"` // in hex
	Writer uint64 `json:"writer"`
	Record uint64 `json:"record"`
	Sum    uint32 `json:"sum"` // of the three
}

func keepLogEnd(end *logEnd) *keptLogEnd {
	k := &keptLogEnd{Disk: hex.EncodeToString(end.disk[:]), Writer: end.writer, Record: end.record}
	k.Sum = storage.SumOf(k)
	return k
}

// parse returns what was kept; nothing if it is damaged.
func (k keptLogEnd) parse() (end logEnd) {
	sum := k.Sum
	k.Sum = 0
	disk, err := hex.DecodeString(k.Disk)
	if err != nil || len(disk) != len(end.disk) || sum != storage.SumOf(k) {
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
			return addresses{}, fmt.Errorf("node %d: numbers from 1 to %d expected, each once",
				n.Node, paxos.MaxNodes-1)
		}
		if n.Peer != "" && !Dialable(n.Peer) {
			return addresses{}, fmt.Errorf("node %d: %q is not host:port", n.Node, n.Peer)
		}
		seen = seen.With(n.Node)
	}
	return a, nil
}

// CheckAddresses reports whether b is a sound AddressesFile.
func CheckAddresses(b []byte) error {
	_, err := parseAddresses(b)
	return err
}

// write returns the file.
func (a *addresses) write() []byte {
	b, err := json.MarshalIndent(a, "", "  ")
	if err != nil {
		panic(err) // numbers and texts can always be written
	}
	return append(b, '\n')
}

// AddressesOf returns the file of a node that knows no more than where these are.
func AddressesOf(peers map[paxos.NodeID]string) []byte {
	a := addresses{Version: addressesVersion}
	for _, id := range slices.Sorted(maps.Keys(peers)) {
		a.Nodes = append(a.Nodes, nodeAddresses{Node: id, Peer: peers[id]})
	}
	return a.write()
}

// KeptPeers returns where the nodes were that the node of a data directory knew last, for a Config
// without other Peers, and whether it was to join them. There are none in a directory that is new,
// damaged or of an older version; [Open] tells the log if it is damaged.
func KeptPeers(dir string) (peers map[paxos.NodeID]string, join bool) {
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

// CheckFounders refuses to found a cluster of this node alone if the addresses in its directory
// cannot be read: they may have named other founders.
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
		return fmt.Errorf("node: %s cannot be read, so the founders of the cluster must be named: "+
			"%w", filepath.Join(c.Dir, AddressesFile), err)
	}
	return nil
}

// logEndsPeriod is how often it is written down what the logs of the others have. They grow all the
// time, and each file that is written has the disk sync.
const logEndsPeriod = 10 * paxos.Time(time.Second)

// AddressBook keeps the file of addresses.
type AddressBook struct {
	cfg    *base.Config
	log    *disk.Log
	files  *storage.SideFiles
	peers  *Peers
	roster *Roster

	members []Member               // that were kept last
	ends    [paxos.MaxNodes]logEnd // as they are in the file
	endsAt  paxos.Time             // when they are brought up to date
}

// NewAddressBook returns the address book of a data directory.
func NewAddressBook(p *Peers, r *Roster, s *storage.Storage) *AddressBook {
	return &AddressBook{cfg: p.Config, log: s.Log, files: s.SideFiles, peers: p, roster: r}
}

// Load takes back what the file says, beside what the configuration says: that goes first.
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
		k.cfg.Logger.Warn("the file of addresses cannot be used and will be written anew: only "+
			"the nodes that --peers names are looked for", "file",
			filepath.Join(k.cfg.Dir, AddressesFile), "err", err)
		return
	}
	k.files.Found(AddressesFile, b)
	for i := range a.Nodes {
		n := &a.Nodes[i]
		if n.Node == k.cfg.Node {
			continue
		}
		k.peers.NoteAbout(n.Node, n.HTTP, n.Clients)
		k.peers.names[n.Node] = n.Name
		if n.Log != nil {
			k.roster.recallEnd(n.Node, n.Log.parse())
		}
		// Only the configuration says with which others a node founds a cluster.
		if _, configured := k.cfg.Peers[n.Node]; !configured && n.Peer != "" &&
			k.peers.Replica.IsOpen() {
			p := &k.peers.Known.Nodes[n.Node]
			p.Address, p.SeenAt = n.Peer, k.peers.Turn.Now
			k.peers.dial(n.Node, n.Peer)
		}
	}
}

// KeepLast keeps all that is known when the node stops.
func (k *AddressBook) KeepLast() {
	if len(k.members) > 0 {
		k.endsAt = 0
		k.Keep(k.members)
	}
}

// Keep keeps the addresses of the members, and of this node. A member that was removed is not among
// them any more.
func (k *AddressBook) Keep(members []Member) {
	k.members = members
	founded := k.peers.Replica.IsOpen()
	if now := k.peers.Turn.Now; now >= k.endsAt {
		k.ends, k.endsAt = k.roster.logEnds(), now+logEndsPeriod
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
			n.Peer = m.PeerAddress
		}
		if end := &k.ends[m.Node]; end.record != 0 {
			n.Log = keepLogEnd(end)
		}
		a.Nodes = append(a.Nodes, n)
	}
	k.files.Keep(AddressesFile, a.write())
}
