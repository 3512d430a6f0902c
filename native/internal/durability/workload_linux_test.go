package durability

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/node"
)

// workloadEnv names the workload that the test binary runs instead of its tests.
const workloadEnv = "TEST_WORKLOAD"

// The two ways to make a write durable.
const direct, buffered = "direct", "buffered"

// A workload prints one line for each acknowledgement, which begins with one of these.
const (
	storedLine = "stored " // is followed by the key that is now durable
	doneLine   = "done "   // is followed by an operation, after which everything is durable
)

func TestMain(m *testing.M) {
	switch os.Getenv(workloadEnv) {
	case "log":
		useLog(os.Args[1], os.Args[2])
	case "node":
		first, _ := strconv.Atoi(os.Args[3])
		count, _ := strconv.Atoi(os.Args[4])
		useNode(os.Args[1], os.Args[2], first, count)
	case "remove":
		removeLargeFile(os.Args[1])
	default:
		testenv.DisableCache()
		m.Run()
		check(os.RemoveAll(buildDir))
	}
}

// workload returns a command that runs a workload under the program in wrapper, if there is one.
func workload(t *testing.T, wrapper []string, name string, args ...string) *exec.Cmd {
	words := append(append(wrapper, os.Args[0]), args...)
	c := exec.CommandContext(t.Context(), words[0], words[1:]...)
	// By default, the race detector delays the exit of a process by a second.
	c.Env = append(os.Environ(), workloadEnv+"="+name, "GORACE=atexit_sleep_ms=0")
	c.Stderr = new(bytes.Buffer)
	return c
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func keyOf(i int) string { return fmt.Sprintf("key-%08d", i) }

func valueOf(key string) []byte { return []byte(strings.Repeat(key[len("key"):], 200)) }

func logOptions(mode string) disk.Options {
	return disk.Options{SegmentBytes: 32 << 10, BatchBytes: 8 << 10,
		Buffered: mode == buffered, Header: func(b []byte) []byte { return b }}
}

// useLog calls every method of package disk that promises durability, one at a time.
func useLog(dir, mode string) {
	done := func(operation string, err error) {
		check(err)
		fmt.Println(doneLine + operation)
	}
	var l *disk.Log
	for i := range 60 {
		if i%30 == 0 {
			l = must(disk.Open(dir, logOptions(mode)))
			done("Replay", l.Replay(nil, func(uint64, []byte) error { return nil }))
			if s := l.Status(); s.Direct != (mode == direct) {
				log.Panicf("the log uses %s", s.Mode)
			}
		}
		must(l.Append(append([]byte(keyOf(i)), valueOf(keyOf(i))...)))
		lsn := must(l.Sync())
		fmt.Println(storedLine + keyOf(i))
		done("Sync", nil)
		if i%15 < 14 {
			continue
		}
		done("WriteSummary", l.WriteSummary(disk.Summary{LSN: lsn, Data: []byte("summary")}))
		done("WriteFile", l.WriteFile("SMALL", []byte("contents")))
		done("RemoveFile", l.RemoveFile("SMALL"))

		snapshots := l.Snapshots()
		written := must(snapshots.Create(lsn))
		must(written.Write(make([]byte, 300<<10))) // more than one direct write
		done("SnapshotWriter.Commit", written.Commit())
		received := must(snapshots.Receive(lsn + 1))
		must(received.WriteAt([]byte("piece"), 0))
		done("SnapshotPart.Commit", received.Commit())
		done("Keep", snapshots.Keep(lsn))
		done("Release", l.Release(lsn))
		if i%30 == 29 {
			check(l.Close())
		}
	}
}

// removeLargeFile removes a file that is freed in several steps, and waits for the last one.
func removeLargeFile(dir string) {
	path := filepath.Join(dir, "large")
	check(os.WriteFile(path, make([]byte, 16<<20), 0o600))
	check(must(disk.ReadWrite(dir)).Remove("large"))

	isOpen := func(descriptor string) bool {
		target, _ := os.Readlink(descriptor) // it may have been closed since
		return strings.HasPrefix(target, path)
	}
	for slices.ContainsFunc(must(filepath.Glob("/proc/self/fd/*")), isOpen) {
		time.Sleep(10 * time.Millisecond)
	}
}

func openNode(dir, mode string) (*node.Node, error) { return node.Open(nodeConfig(dir, mode)) }

// nodeConfig describes a cluster of one node, whose files are so small that it replaces them often.
func nodeConfig(dir, mode string) node.Config {
	return node.Config{Dir: dir, Cluster: "test", Node: 1, Buffered: mode == buffered,
		Peers:        map[paxos.NodeID]string{1: "127.0.0.1:0"},
		SegmentBytes: 128 << 10, SnapshotBytes: 128 << 10, FlightBytes: -1,
		Limits: paxos.Limits{Window: 64, EntryBytes: 4 << 10, WindowBytes: 64 << 10,
			BatchEntries: 16, BatchBytes: 16 << 10},
		Logger: slog.New(slog.NewTextHandler(os.Stderr,
			&slog.HandlerOptions{Level: slog.LevelError}))}
}

// do executes a request that may be repeated.
func do(n *node.Node, r kv.Request) (response kv.Response, err error) {
	for {
		b, err := n.Do(context.Background(), kv.AppendRequest(nil, &r))
		if n.Err() == nil &&
			(errors.Is(err, node.ErrNoLeader) || errors.Is(err, node.ErrUnknownOutcome)) {
			continue
		}
		if err == nil {
			err = kv.DecodeResponse(b, &response)
		}
		if err == nil && response.Code != kv.OK {
			err = fmt.Errorf("the request failed: %v", response.Code)
		}
		return response, err
	}
}

// useNode lets several clients of a node store count keys in all.
func useNode(dir, mode string, first, count int) {
	const clients = 4
	n := must(openNode(dir, mode))
	var all sync.WaitGroup
	for client := range clients {
		all.Go(func() {
			for i := first + client; i < first+count; i += clients {
				key := keyOf(i)
				must(do(n, kv.Request{Op: kv.OpPut,
					Put: kv.Put{Key: []byte(key), Value: valueOf(key)}}))
				fmt.Println(storedLine + key)
			}
		})
	}
	all.Wait()
	check(n.Close())
}

// requireMode ends a test if the file system of dir cannot write in the given mode.
func requireMode(t *testing.T, dir, mode string) {
	l := must(disk.Open(dir, logOptions(mode)))
	defer l.Close()
	if s := l.Status(); s.Direct != (mode == direct) {
		testenv.Missing(t, "the temporary directory allows only %s", s.Mode)
	}
}
