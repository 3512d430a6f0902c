package main

import (
	"bytes"
	"context"
	"errors"
	"os"
	"syscall"
)

// deviceImage returns the file behind the loop device of node i.
func (cl *cluster) deviceImage(i int) string { return cl.DataDir(i) + ".image" }

// mountDevice gives node i a file system on a loop device, which ends with the node's host.
func (cl *cluster) mountDevice(i int, s setup) error {
	// A periodic commit that fell into the fault would disable ext4, whatever the node does.
	mkfs := "mkfs.ext4 -E lazy_itable_init=0,lazy_journal_init=0"
	options := "loop,commit=600"
	if s.has(withXFS) {
		mkfs = "mkfs.xfs"
		options = "loop"
	}
	return cl.network.Hosts[i].Shell(`PATH=$PATH:/usr/sbin; truncate -s 512M "$1"; $3 -q "$1"
		mkdir "$2"; mount -o $4 "$1" "$2"; chmod 700 "$2"`,
		cl.deviceImage(i), cl.DataDir(i), mkfs, options)
}

// failDevices makes the victims' block devices fail every write, below the file system.
func (r *round) failDevices(ctx context.Context) (func() error, error) {
	onVictims := func(script string) error {
		return forEach(r.victims, func(i int) error {
			return r.network.Hosts[i].Shell(script, r.deviceImage(i), r.DataDir(i))
		})
	}
	// The file system must still work for other programs afterwards.
	end := func() error { return onVictims(`chattr -i "$1"; touch "$2/other"; sync "$2/other"`) }
	// The nodes pause, so that the fault does not begin in the middle of a commit of the journal.
	err := errors.Join(r.suspend(ctx, r.victims), onVictims(`sync -f "$2"; chattr +i "$1"`),
		r.signal(r.victims, syscall.SIGCONT))
	if err == nil {
		err = pollUntil(ctx, "a write to fail", func() bool {
			log, _ := os.ReadFile(r.LogFile(r.victims[0]))
			return bytes.Contains(log, []byte(syscall.EIO.Error()))
		})
	}
	if err != nil {
		return nil, errors.Join(err, end())
	}
	return end, nil
}
