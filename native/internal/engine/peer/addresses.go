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
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

// addressFileVersion is the version of the file's format. Adding a field does not change it.
const addressFileVersion = 1

// addressFileContent is the JSON content of datafile.Addresses. Unknown fields are ignored.
//
// The file does not say which nodes vote; only the log does. The addresses have no checksum. A
// wrong address only costs a connection attempt, because the node that answers identifies itself.
type addressFileContent struct {
	Version int `json:"version"`
	// Disk is the ID of the directory that the file belongs to. Releases up to 0.4 leave it out.
	Disk string `json:"disk,omitempty"`
	// Join is set while this node is trying to join an existing cluster, and must not bootstrap a
	// new one.
	Join bool `json:"join,omitempty"`
	// Succeeds is the incarnation that voted under this node's number when this disk first caught
	// up as a learner, or 0 if there was none. See AddressBook.IsSuccessor.
	Succeeds *paxos.Life     `json:"succeeds,omitempty"`
	Nodes    []nodeAddresses `json:"nodes"`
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

// savedLogEnd is the JSON form of a durableLogEnd.
type savedLogEnd struct {
	Disk   string `json:"disk"` // in hex
	Writer uint64 `json:"writer"`
	Record uint64 `json:"record"`
	Sum    uint32 `json:"sum"` // checksum of the other fields
}

func newSavedLogEnd(end *durableLogEnd) *savedLogEnd {
	k := &savedLogEnd{
		Disk:   hex.EncodeToString(end.diskID[:]),
		Writer: end.writerProcess,
		Record: end.lsn,
	}
	k.Sum = storage.Checksum(k)
	return k
}

// parse converts e to a durableLogEnd. It returns the zero value if e is damaged.
func (e savedLogEnd) parse() (end durableLogEnd) {
	sum := e.Sum
	e.Sum = 0
	disk, err := hex.DecodeString(e.Disk)
	if err != nil || len(disk) != len(end.diskID) || sum != storage.Checksum(e) {
		return durableLogEnd{}
	}
	return durableLogEnd{
		diskID:        paxos.DiskID(disk),
		writerProcess: e.Writer,
		lsn:           e.Record,
	}
}

func parseAddressFile(b []byte) (a addressFileContent, err error) {
	if err := json.Unmarshal(b, &a); err != nil {
		return addressFileContent{}, err
	}
	if a.Version != addressFileVersion {
		return addressFileContent{},
			fmt.Errorf("version %d, expected %d", a.Version, addressFileVersion)
	}
	var seen paxos.NodeSet
	for _, n := range a.Nodes {
		if n.Node == 0 || n.Node >= paxos.MaxNodes || seen.Has(n.Node) {
			return addressFileContent{},
				fmt.Errorf("node %d: numbers must be unique and from 1 to %d",
					n.Node, paxos.MaxNodes-1)
		}
		if n.Peer != "" && !Dialable(n.Peer) {
			return addressFileContent{}, fmt.Errorf("node %d: %q is not host:port", n.Node, n.Peer)
		}
		seen = seen.With(n.Node)
	}
	return a, nil
}

// CheckAddresses returns an error if b is not valid content for datafile.Addresses.
func CheckAddresses(b []byte) error {
	_, err := parseAddressFile(b)
	return err
}

// encode returns the encoded content of the file.
func (a *addressFileContent) encode() []byte {
	b, err := json.MarshalIndent(a, "", "  ")
	if err != nil {
		panic(err) // numbers and strings can always be encoded
	}
	return append(b, '\n')
}

// AddressesOf returns the content of a datafile.Addresses that lists only the given peer
// addresses.
func AddressesOf(peers map[paxos.NodeID]string) []byte {
	a := addressFileContent{Version: addressFileVersion}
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
	b, err := os.ReadFile(filepath.Join(dir, datafile.Addresses))
	if err != nil {
		return nil, false
	}
	a, err := parseAddressFile(b)
	manifest, _ := os.ReadFile(filepath.Join(dir, datafile.Manifest))
	if err != nil || (a.Disk != "" && storage.NamesOtherDisk(manifest, a.Disk)) {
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

// CheckFounders returns an error if the node would bootstrap a single-node cluster although it has
// belonged to a cluster, or although its address file is unreadable. That file may have listed
// other initial members.
func CheckFounders(c *base.Config, log *disk.Log) error {
	if len(c.Peers) > 1 {
		return nil
	}
	if c.MissingData != "" {
		return fmt.Errorf("node: %s holds no cluster; %s", c.Dir, c.MissingData)
	}
	b, err := log.ReadFile(datafile.Addresses)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		_, err = parseAddressFile(b)
	}
	if err != nil {
		return fmt.Errorf(
			"node: cannot read %s, so the peer list (--peers or Config.Peers) must name the cluster's initial members: %w",
			filepath.Join(c.Dir, datafile.Addresses), err)
	}
	return nil
}

// KnowsOthers reports whether the address file names any node but this one.
func KnowsOthers(c *base.Config, log *disk.Log) bool {
	b, _ := log.ReadFile(datafile.Addresses) // an unreadable file names nobody
	a, _ := parseAddressFile(b)
	return slices.ContainsFunc(a.Nodes, func(n nodeAddresses) bool { return n.Node != c.Node })
}

// peerLogEndSaveInterval is how often a node saves the last durable log record that each peer has
// reported. These numbers change constantly, and every write of the file costs a sync.
const peerLogEndSaveInterval = 10 * paxos.Time(time.Second)

// AddressBook loads and updates datafile.Addresses.
type AddressBook struct {
	cfg       *base.Config
	loopTurn  *base.Turn
	core      *recording.Core
	dataDir   *disk.Log
	sideFiles *storage.SideFiles
	peers     *Peers
	roster    *Roster

	savedMembers     []Member                      // the members that were saved last
	peerLogEnds      [paxos.MaxNodes]durableLogEnd // as saved in the file
	refreshLogEndsAt paxos.Time
	predecessor      *paxos.Life // see addressFileContent.Succeeds
}

// NewAddressBook returns the address book of a data directory.
func NewAddressBook(c base.Context, p *Peers, r *Roster, s *storage.Storage) *AddressBook {
	return &AddressBook{
		cfg:       c.Config,
		loopTurn:  c.Turn,
		core:      c.Core,
		dataDir:   s.Log,
		sideFiles: s.SideFiles,
		peers:     p,
		roster:    r,
	}
}

// UpdateRoster passes the addresses that the peers have announced to the roster.
func (ab *AddressBook) UpdateRoster() { ab.roster.recordAnnouncedAddresses(ab.peers.peerInfo) }

// Load reads the saved addresses. Addresses in the configuration are tried first.
func (ab *AddressBook) Load() {
	b, err := ab.sideFiles.Load(datafile.Addresses)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}

	var a addressFileContent
	if err == nil {
		a, err = parseAddressFile(b)
	}
	// A node that dialed another cluster's new machines could draw them into its own.
	if err == nil && a.Disk != "" && a.Disk != ab.dataDir.ID().String() {
		err = errors.New("it was copied from another data directory")
	}
	if err != nil {
		ab.cfg.Logger.Warn(
			"the address file is unreadable and will be rewritten; dialing only the configured peers",
			"file", filepath.Join(ab.cfg.Dir, datafile.Addresses), "err", err)
		return
	}

	ab.predecessor = a.Succeeds
	for i := range a.Nodes {
		n := &a.Nodes[i]
		if n.Node == ab.cfg.Node {
			continue
		}
		ab.peers.NoteAbout(n.Node, n.HTTP, n.Clients)
		ab.peers.nodeNames[n.Node] = n.Name
		if n.Log != nil {
			ab.roster.restorePeerLogEnd(n.Node, n.Log.parse())
		}
		ab.restoreAddress(n)
	}
}

func (ab *AddressBook) restoreAddress(n *nodeAddresses) {
	p := &ab.peers.peerInfo.Nodes[n.Node]
	switch configured := ab.cfg.Peers[n.Node]; {
	case n.Peer == "":
	case configured == "":
		// Before bootstrap, dial only configured peers: they alone are the initial members.
		if ab.core.IsOpen() {
			p.Address = n.Peer
			p.SeenAt = ab.loopTurn.Now
			ab.peers.dial(n.Node, n.Peer)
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
func (ab *AddressBook) SaveFinal() {
	if len(ab.savedMembers) > 0 {
		ab.refreshLogEndsAt = 0
		ab.Save(ab.savedMembers)
	}
}

// Save saves the addresses of the voters and of this node. Removed members drop out of the file.
func (ab *AddressBook) Save(members []Member) {
	ab.savedMembers = members
	founded := ab.core.IsOpen()
	if now := ab.loopTurn.Now; now >= ab.refreshLogEndsAt {
		ab.peerLogEnds = ab.roster.logEndsByPeer()
		ab.refreshLogEndsAt = now + peerLogEndSaveInterval
	}

	a := addressFileContent{
		Version:  addressFileVersion,
		Disk:     ab.dataDir.ID().String(),
		Join:     !founded && (ab.cfg.Join || ab.cfg.MissingData != ""),
		Succeeds: ab.predecessor,
	}

	for i := range members {
		m := &members[i]
		isOtherLearner := m.Life == 0 && m.Node != ab.cfg.Node && founded
		if m.Witness || isOtherLearner ||
			slices.ContainsFunc(a.Nodes, func(n nodeAddresses) bool { return n.Node == m.Node }) {
			continue
		}

		n := nodeAddresses{Node: m.Node, Name: m.Name, HTTP: m.HTTPAddress, Clients: m.ClientURLs}
		if Dialable(m.PeerAddress) {
			n.Peer = m.PeerAddress
			n.Configured = ab.cfg.Peers[m.Node]
		}
		if end := &ab.peerLogEnds[m.Node]; end.lsn != 0 {
			n.Log = newSavedLogEnd(end)
		}
		a.Nodes = append(a.Nodes, n)
	}

	ab.sideFiles.Set(datafile.Addresses, a.encode())
}
