package netns

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// maxPacketBytes exceeds the MTU, to which the kernel cuts the packets for a TUN device.
	maxPacketBytes = 2 << 10
	// maxDelayedPackets bounds a Delay's queue. Beyond that, the kernel drops packets.
	maxDelayedPackets = 1 << 14
	// firstRoutingTable is above the numbers of the kernel's own tables.
	firstRoutingTable = 1000
)

// A Delay holds back the packets between one host and the others. Many kernels lack netem, so the
// router sends them through a TUN device, and this process returns them later. Unlike with a proxy,
// TCP at both ends sees the delay.
type Delay struct {
	device  *os.File
	rules   []string // the arguments of `ip rule` that select the packets
	carried atomic.Bool
	relay   sync.WaitGroup
}

type delayedPacket struct {
	data  []byte
	dueAt time.Time
}

// Delay delays each packet between a host and the other hosts by d, until End is called.
func (n *Network) Delay(slow *Host, d time.Duration) (*Delay, error) {
	id := lastID.Add(1)
	name := fmt.Sprint("delay", id)
	table := firstRoutingTable + id
	device, err := openTUN(name)
	if err != nil {
		return nil, err
	}
	delay := &Delay{device: device}
	packets := make(chan delayedPacket, maxDelayedPackets)
	delay.relay.Go(func() { delay.receive(packets, d) })
	delay.relay.Go(func() { delay.send(packets) })

	// A packet that returns has come in through the device, so these rules do not match it again.
	const rule = "iif to%s to %s table %d"
	for _, other := range n.Hosts {
		if other != slow {
			delay.rules = append(delay.rules,
				fmt.Sprintf(rule, slow.subnet, other.PeerIP, table),
				fmt.Sprintf(rule, other.subnet, slow.PeerIP, table))
		}
	}
	// Its source is not behind the device, so a reverse path filter would drop it.
	_, err = run(fmt.Sprintf(`echo 0 > /proc/sys/net/ipv4/conf/all/rp_filter
		echo 0 > /proc/sys/net/ipv4/conf/%s/rp_filter
		ip link set %[1]s up
		ip route add default dev %[1]s table %d`, name, table), "sh", "-e")
	if err == nil {
		err = delay.changeRules("add")
	}
	if err != nil {
		return nil, errors.Join(err, device.Close())
	}
	return delay, nil
}

func openTUN(name string) (*os.File, error) {
	const path = "/dev/net/tun"
	request, err := unix.NewIfreq(name)
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	// Go can poll the file only once it has a device, so os.OpenFile would be too early.
	fd, err := unix.Open(path, unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("opening %s: %w", path, err)
	}
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		return nil, errors.Join(fmt.Errorf("creating a TUN device: %w", err), unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), path), nil
}

func (d *Delay) changeRules(verb string) error {
	var script strings.Builder
	for _, rule := range d.rules {
		fmt.Fprintln(&script, "rule", verb, rule)
	}
	_, err := run(script.String(), "ip", "-batch", "-")
	return err
}

// receive queues the packets from the device until a read fails.
func (d *Delay) receive(packets chan<- delayedPacket, delay time.Duration) {
	defer close(packets)
	for {
		data := make([]byte, maxPacketBytes)
		n, err := d.device.Read(data)
		if err != nil {
			return
		}
		// The kernel also sends IPv6 announcements of its own to every new device.
		if version := data[0] >> 4; version == 4 {
			packets <- delayedPacket{data[:n], time.Now().Add(delay)}
		}
	}
}

func (d *Delay) send(packets <-chan delayedPacket) {
	for p := range packets {
		time.Sleep(time.Until(p.dueAt))
		if _, err := d.device.Write(p.data); err == nil {
			d.carried.Store(true)
		}
	}
}

// Carried reports whether a packet has been delayed.
func (d *Delay) Carried() bool { return d.carried.Load() }

// End lets new packets pass at once. Those that are on their way still arrive late.
func (d *Delay) End() error {
	err := errors.Join(d.changeRules("delete"), d.device.SetReadDeadline(time.Now()))
	go func() {
		d.relay.Wait()
		_ = d.device.Close() // The device vanishes with the process anyway.
	}()
	return err
}
