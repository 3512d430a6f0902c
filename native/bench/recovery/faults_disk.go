package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sys/unix"
)

// diskCalls are the system calls with which both programs make data durable. They leave out
// write, which sockets use too, and which reaches only the page cache.
const diskCalls = "pwrite64,pwritev,pwritev2,fsync,fdatasync,fallocate"

// logCall matches strace's line for a call on a log file of Synod, or on etcd's log or database.
var logCall = regexp.MustCompile(`\(\d+<[^>]*(/log-[^/>]*|\.wal|/db)>`)

func (r *round) stallDisks(ctx context.Context) (func() error, error) {
	return r.inject(ctx, diskCalls, "delay_enter=3600s")
}

func (r *round) failDisks(ctx context.Context) (func() error, error) {
	return r.inject(ctx, diskCalls, "error=EIO")
}

// inject makes strace tamper with some of the victims' system calls, and waits until that has hit
// their logs.
func (r *round) inject(ctx context.Context, calls, action string) (func() error, error) {
	tracers := map[int]*exec.Cmd{}
	output := func(i int) string { return r.DataDir(i) + ".strace" }
	for _, i := range r.victims {
		tracers[i] = exec.CommandContext(ctx, "strace", "-f", "-qq", "-y", "-o", output(i),
			"-p", strconv.Itoa(r.Processes[i].Process.Pid), "-e", "signal=none",
			"-e", "trace="+calls, "-e", "inject="+calls+":"+action)
		tracers[i].Stderr = os.Stderr
		if err := tracers[i].Start(); err != nil {
			return nil, err
		}
	}

	detach := func() error {
		return forEach(r.victims, func(i int) error {
			err := tracers[i].Process.Signal(syscall.SIGTERM)
			_ = tracers[i].Wait() // It reports the signal as an error.
			return err
		})
	}

	return detach, pollUntil(ctx, "strace to intercept a write", func() bool {
		hit := 0
		for _, i := range r.victims {
			if trace, _ := os.ReadFile(output(i)); logCall.Match(trace) {
				hit++
			}
		}
		// Once a majority cannot write, the others may have nothing more to write.
		return hit == len(r.victims) || hit > r.Size()/2
	})
}

func largeValue() []byte {
	value := make([]byte, 256<<10)
	rand.Read(value)
	return value
}

// fillDisks lets another file take all free space on the victims' disks, and deletes it at the end.
func (r *round) fillDisks(ctx context.Context) (func() error, error) {
	// The name must not be one that a node uses, because it deletes some of those on a full disk.
	filler := func(i int) string {
		return r.network.Hosts[i].Path(filepath.Join(r.DataDir(i), "filler"))
	}
	// A node frees what it can, so the file keeps growing for as long as the fault lasts.
	stopGrowing := repeat(ctx, 20*time.Millisecond, func() error {
		return forEach(r.victims, func(i int) error { return growUntilFull(filler(i)) })
	})
	free := func() error {
		return errors.Join(stopGrowing(),
			forEach(r.victims, func(i int) error { return os.Remove(filler(i)) }))
	}
	if err := r.exhaustLogs(ctx); err != nil {
		return nil, errors.Join(err, free())
	}
	// By the end, a node may be reusing its own files, and have nothing to recover from.
	return func() error { return errors.Join(r.exhaustLogs(ctx), free()) }, nil
}

// exhaustLogs writes until a victim feels that its disk is full. Both programs preallocate their
// logs, so that takes a while.
func (r *round) exhaustLogs(ctx context.Context) error {
	isStuck := func(i int) bool {
		status, _ := httpGet(ctx, r.Health(i), "/readyz")
		return status == http.StatusServiceUnavailable || r.inState(i, unix.WEXITED)
	}
	puts := 0
	return pollUntil(ctx, "a node to run out of space", func() bool {
		if slices.ContainsFunc(r.victims, isStuck) {
			return true
		}
		within, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		puts++
		err := r.put(within, r.leader, fmt.Sprint("filler/", puts), largeValue())
		return errors.Is(err, rpctypes.ErrGRPCNoSpace)
	})
}

var fillerBlock [1 << 20]byte

func growUntilFull(name string) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	for err == nil {
		_, err = f.Write(fillerBlock[:])
	}
	if errors.Is(err, syscall.ENOSPC) {
		return nil
	}
	return err
}

// fillStore adds keys until the quota raises an alarm, and deletes them at the end. Automatic
// compaction then frees their space.
func (r *round) fillStore(ctx context.Context) (func() error, error) {
	client := r.Clients[r.leader]
	keys := 0
	deleteKeys := func() error {
		ctx, cancel := context.WithTimeout(ctx, nodeWaitTimeout)
		defer cancel()
		_, err := client.Delete(ctx, "filler/", clientv3.WithPrefix())
		return err
	}
	return deleteKeys, pollUntil(ctx, "the NOSPACE alarm", func() bool {
		keys++
		err := r.put(ctx, r.leader, fmt.Sprint("filler/", keys), largeValue())
		if !errors.Is(err, rpctypes.ErrGRPCNoSpace) {
			return false
		}
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		list, err := client.AlarmList(ctx)
		return err == nil && len(list.Alarms) > 0 && list.Alarms[0].Alarm == pb.AlarmType_NOSPACE
	})
}
