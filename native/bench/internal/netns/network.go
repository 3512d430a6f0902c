package netns

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
)

// lastID numbers the networks and the hosts. No address is ever reused, because the kernel removes
// the interfaces of a closed network in the background.
var lastID atomic.Int32

// A Network is a group of hosts that know each other's names.
type Network struct {
	Hosts []*Host

	table       string // its nftables table in the router
	nameServers []*NameServer
}

// A Host has its own network stack, mounts and hosts file.
type Host struct {
	// Name resolves to the host's first PeerIP at the other hosts, even after a move.
	Name string
	// PeerIP is the address from which the host opens connections.
	PeerIP string
	// ClientIP is a second address, which never changes, like that of a Kubernetes service.
	ClientIP string

	subnet    string // the first three bytes of its addresses
	hostsFile string
	holder    *exec.Cmd // keeps the namespaces alive
}

// New creates hosts named node1, node2 and so on. It keeps their hosts files in dir, which must be
// an absolute path.
func New(dir string, hosts int) (*Network, error) {
	if !Isolated() {
		return nil, errNotIsolated
	}

	n := &Network{table: fmt.Sprint("ip network", lastID.Add(1))}
	names := "127.0.0.1 localhost\n"
	for i := range hosts {
		id := lastID.Add(1)
		name := fmt.Sprint("node", i+1)
		subnet := fmt.Sprintf("10.%d.%d", id/256, id%256)
		h := &Host{
			Name:      name,
			ClientIP:  subnet + ".1",
			PeerIP:    subnet + ".2",
			subnet:    subnet,
			hostsFile: filepath.Join(dir, name+".hosts"),
		}
		n.Hosts = append(n.Hosts, h)
		names += h.PeerIP + " " + name + "\n"
	}

	for _, h := range n.Hosts {
		if err := h.create(names); err != nil {
			n.Close()
			return nil, err
		}
	}

	return n, nil
}

// Close removes the network. A host disappears when its last process has exited.
func (n *Network) Close() {
	_ = n.SetRules() // A rule that remains matches no other network.
	for _, s := range n.nameServers {
		_ = s.conn.Close()
	}
	for _, h := range n.Hosts {
		if h.holder != nil {
			_ = h.holder.Process.Kill()
			_ = h.holder.Wait()
		}
	}
}

// SetRules atomically replaces the nftables rules for the packets between the hosts. Each rule must
// name addresses of this network, because all networks share the router.
func (n *Network) SetRules(rules ...string) error {
	// Adding the table first lets the deletion succeed if there is none.
	script := fmt.Sprintf("add table %s\ndelete table %[1]s\n", n.table)
	if len(rules) > 0 {
		script += fmt.Sprintf("table %s {\nchain faults {\ntype filter hook forward priority 0\n"+
			"%s\n}\n}\n", n.table, strings.Join(rules, "\n"))
	}
	_, err := run(script, "nft", "-f", "-")
	return err
}

var usedCounter = regexp.MustCompile(`counter packets [1-9]`)

// Matched reports whether one of the current rules has a counter that has counted a packet.
func (n *Network) Matched() bool {
	out, err := run("", "nft", "list table "+n.table)
	return err == nil && usedCounter.MatchString(out)
}

func (h *Host) create(names string) error {
	if err := os.WriteFile(h.hostsFile, []byte(names), 0o644); err != nil {
		return err
	}

	holder := exec.Command("sleep", "infinity")
	holder.SysProcAttr = &syscall.SysProcAttr{
		Unshareflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS,
	}
	if err := holder.Start(); err != nil {
		return err
	}
	h.holder = holder

	_, err := run(fmt.Sprintf(`link add name to%s type veth peer name eth0 netns %d
		address add %[1]s.254/24 dev to%[1]s
		link set to%[1]s up`, h.subnet, holder.Process.Pid), "ip", "-batch", "-")
	if err != nil {
		return err
	}

	// Without a name server, a lookup that the hosts file cannot answer fails at once.
	return h.Shell(`mount --bind "$1" /etc/hosts
		[ ! -e /etc/resolv.conf ] || mount --bind /dev/null /etc/resolv.conf
		ip link set lo up
		ip link set eth0 up
		ip address add $2/24 dev eth0
		ip address add $3/24 dev eth0
		ip route add default via $4.254 src $3`, h.hostsFile, h.ClientIP, h.PeerIP, h.subnet)
}

// Move gives the host a new PeerIP, and records it only in the host's own hosts file. A host can
// move once.
func (h *Host) Move() error {
	old := h.PeerIP
	h.PeerIP = h.subnet + ".3"
	return h.Shell(`ip address add $2/24 dev eth0
		ip route replace default via $3.254 src $2
		ip address delete $1/24 dev eth0
		names=$(sed "s/^$1 /$2 /" "$4")
		echo "$names" > "$4"`, old, h.PeerIP, h.subnet, h.hostsFile)
}

// Prefix returns the words that make a command run on the host, in the root directory. The command
// keeps the process ID of the prefix.
func (h *Host) Prefix() []string {
	return []string{"nsenter", "--net", "--mount", "--target", strconv.Itoa(h.holder.Process.Pid)}
}

// Shell runs a script on the host, with args as its positional parameters.
func (h *Host) Shell(script string, args ...string) error {
	_, err := run(script, append(append(h.Prefix(), "sh", "-es"), args...)...)
	return err
}

// Path returns the name under which this process can open a file on one of the host's own mounts.
func (h *Host) Path(file string) string {
	return fmt.Sprintf("/proc/%d/root%s", h.holder.Process.Pid, file)
}
