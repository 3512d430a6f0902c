package play

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/synodlab/synod/native/synod/internal/cli"
)

const (
	// logSegmentMiB is small because each node reserves a log segment on disk when it starts.
	logSegmentMiB = "8"
	// firstLeaderTimeout is how long a new cluster may take to elect a leader.
	firstLeaderTimeout = time.Minute
	// shutdownTimeout is how long a node may take to shut down before it is killed.
	shutdownTimeout = 10 * time.Second
	// autoReplaceTime is far shorter than in production, because a visitor waits for it.
	autoReplaceTime = "5s"
)

// localCluster runs the nodes of `synod play` as child processes.
type localCluster struct {
	flags *playFlags
	dir   string
	log   *lineWriter
	nodes []*localNode
	// pageURL is the address of the page. It must be set before a node starts.
	pageURL string

	incidents *incidents
	evidence  evidence

	ctx              context.Context // canceling it shuts down all processes
	shutDown         context.CancelFunc
	runningProcesses sync.WaitGroup
	mu               sync.Mutex // guards the sockets and the process of each node, and the next field
	// onUnplannedExit is called if a process ends that killNode has not killed. It may be nil.
	onUnplannedExit func(*localNode)
}

// localNode is one node, whether it is running or not. Its addresses never change.
type localNode struct {
	id int
	nodeAddresses
	// sockets are opened by the parent and inherited by the node's process when it starts. A busy
	// port is thus reported directly to the user, instead of in the node's log.
	sockets []*os.File
	process *os.Process   // nil while the node is stopped
	exited  chan struct{} // closed when the process has exited
	// killedAt is when killNode has ended the latest process, or zero.
	killedAt time.Time
	frozen   atomic.Bool
}

// nodeAddresses are the three addresses at which a node listens.
type nodeAddresses struct{ client, peer, http string }

func newLocalCluster(f *playFlags, dir string, log io.Writer) *localCluster {
	c := &localCluster{flags: f, dir: dir, log: &lineWriter{out: log}}
	c.ctx, c.shutDown = context.WithCancel(context.Background())
	c.incidents = newIncidents(c)
	for i := range f.nodeCount {
		c.nodes = append(c.nodes, &localNode{id: i + 1})
	}
	return c
}

// isTemporary reports whether the command has created the data directory, and will delete it.
func (c *localCluster) isTemporary() bool { return c.flags.dataDir == "" }

// openPorts chooses the addresses of all nodes, and opens their sockets.
func (c *localCluster) openPorts(ports *portChooser) error {
	for _, n := range c.nodes {
		for i, address := range [...]*string{&n.client, &n.peer, &n.http} {
			l, err := ports.listen(nodePortOffset(n.id, i))
			if err != nil {
				return err
			}
			*address = l.Addr().String()
			if err := n.makeListenerInheritable(l); err != nil {
				return err
			}
		}
	}
	return nil
}

// reopenPorts opens the sockets of a stopped node again. They are closed while it is stopped, so
// that peers and clients are refused just as they would be after a real crash.
func (n *localNode) reopenPorts() error {
	for _, address := range [...]string{n.client, n.peer, n.http} {
		l, err := net.Listen("tcp", address)
		if err != nil {
			return err
		}
		if err := n.makeListenerInheritable(l); err != nil {
			return err
		}
	}
	return nil
}

// makeListenerInheritable turns a listener into a file that a process can inherit.
func (n *localNode) makeListenerInheritable(l net.Listener) error {
	defer l.Close()
	socket, err := l.(*net.TCPListener).File()
	if err == nil {
		n.sockets = append(n.sockets, socket)
	}
	return err
}

func (n *localNode) closeSockets() {
	for _, socket := range n.sockets {
		_ = socket.Close()
	}
	n.sockets = nil
}

// startAll starts the nodes, and waits until each follows a leader or ctx is canceled.
func (c *localCluster) startAll(ctx context.Context) error {
	for _, n := range c.nodes {
		if err := c.startNode(n); err != nil {
			return err
		}
	}

	ctx, stop := context.WithTimeout(ctx, firstLeaderTimeout)
	defer stop()
	for _, n := range c.nodes {
		for !n.isHealthy(ctx) {
			select {
			case <-ctx.Done():
				if errors.Is(ctx.Err(), context.DeadlineExceeded) {
					return fmt.Errorf("the nodes have no leader after %v", firstLeaderTimeout)
				}
				return nil
			case <-time.After(50 * time.Millisecond):
			}

			for _, other := range c.nodes {
				if c.nodePID(other) == 0 {
					return fmt.Errorf("node %d could not start", other.id)
				}
			}
		}
	}

	return nil
}

// startNode runs a node's process, unless it is running already. The process stops when the pipe to
// its standard input closes, which happens even if this process is killed.
func (c *localCluster) startNode(n *localNode) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n.process != nil {
		return nil
	}

	defer n.closeSockets() // the process has its own copies
	restart := n.sockets == nil
	if restart {
		if err := n.reopenPorts(); err != nil {
			return err
		}
	}

	self, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(c.ctx, self, c.nodeCommandArgs(n)...)
	cmd.Env = cli.WithoutSettings(os.Environ())
	cmd.Stderr = &prefixWriter{out: c.log, prefix: fmt.Sprintf("node %d: ", n.id)}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.SysProcAttr = processAttributes
	cmd.WaitDelay = shutdownTimeout
	cmd.ExtraFiles = n.sockets
	if _, err := cmd.StdinPipe(); err != nil { // cmd holds it open until Wait returns
		return err
	}

	startedAt := time.Now()
	if err := cmd.Start(); err != nil {
		return err
	}
	n.process = cmd.Process
	n.killedAt = time.Time{}
	c.evidence.noteStart(n, startedAt)
	n.exited = make(chan struct{})
	if restart {
		c.log.writeLine(fmt.Sprintf("node %d has restarted as process %d", n.id,
			cmd.Process.Pid))
		c.incidents.noteProcessChange()
	}

	c.runningProcesses.Go(func() { c.awaitNodeExit(n, cmd) })
	return nil
}

// awaitNodeExit waits until a node's process exits, and marks the node as stopped.
func (c *localCluster) awaitNodeExit(n *localNode, cmd *exec.Cmd) {
	err := cmd.Wait()
	exitedAt := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	// A clean exit is not reported, because Ctrl-C in a terminal may reach the nodes first.
	if err != nil && c.ctx.Err() == nil {
		c.log.writeLine(fmt.Sprintf("node %d has stopped: %v", n.id, err))
	}
	if c.ctx.Err() == nil {
		c.incidents.noteProcessChange()
		c.noteExit(n, exitedAt, cmd.ProcessState)
	}
	if n.killedAt.IsZero() && c.onUnplannedExit != nil {
		c.onUnplannedExit(n)
	}
	n.process = nil
	close(n.exited)
}

// setOnUnplannedExit sets the function to call if a process ends that killNode has not killed.
func (c *localCluster) setOnUnplannedExit(f func(*localNode)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.onUnplannedExit = f
}

// killNode crashes a node, and waits until its process is gone. A clean shutdown would hand over
// the leadership first, and there would be no failure to watch.
func (c *localCluster) killNode(n *localNode) error {
	c.mu.Lock()
	process := n.process
	exited := n.exited
	n.killedAt = time.Now()
	c.mu.Unlock()
	if process == nil {
		return nil
	}
	if err := process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	<-exited
	return nil
}

// setFrozen suspends or resumes a node's process. Its connections stay open, as in a hang.
func (c *localCluster) setFrozen(n *localNode, frozen bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case n.frozen.Swap(frozen) == frozen || n.process == nil:
		return nil
	case frozen:
		return n.process.Signal(freezeSignal)
	}
	return n.process.Signal(resumeSignal)
}

// nodePID returns the id of a node's process, or 0 if the node is stopped.
func (c *localCluster) nodePID(n *localNode) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n.process == nil {
		return 0
	}
	return n.process.Pid
}

// allRun reports whether every node has a process.
func (c *localCluster) allRun() bool {
	return !slices.ContainsFunc(c.nodes, func(n *localNode) bool { return c.nodePID(n) == 0 })
}

// close shuts down all nodes and waits for them. No node can start afterwards.
func (c *localCluster) close() {
	c.mu.Lock()
	c.shutDown()
	for _, n := range c.nodes {
		n.closeSockets()
	}
	c.mu.Unlock()
	c.runningProcesses.Wait()
}

func (c *localCluster) nodeCommandArgs(n *localNode) []string {
	var peers, pages []string
	for _, other := range c.nodes {
		peers = append(peers, strconv.Itoa(other.id)+"="+other.peer)
		pages = append(pages, strconv.Itoa(other.id)+"="+other.http)
	}

	number := strconv.Itoa(n.id)
	args := []string{
		"serve", "--until-stdin-ends", "--inherit", "--node", number,
		"--cluster", "play", "--data-dir", nodeDataDir(c.dir, n.id),
		"--peers", strings.Join(peers, ","), "--http-peers", strings.Join(pages, ","),
		"--client-listen", n.client, "--peer-listen", n.peer, "--http-listen", n.http,
		"--log-level", c.flags.logLevel, "--segment-mib", logSegmentMiB,
	}

	if c.flags.recordingDir != "" {
		args = append(args, "--record",
			filepath.Join(c.flags.recordingDir, "node"+number+".transcript"))
	}
	if c.isTemporary() {
		args = append(args, "--auto-replace", autoReplaceTime)
	}
	if c.flags.showValuesInTrace {
		args = append(args, "--trace-values")
	} else if c.flags.showValuesInPage {
		args = append(args, "--play-page", c.pageURL)
	}

	return args
}

func (n *localNode) isHealthy(ctx context.Context) bool {
	_, err := n.get(ctx, "/healthz")
	return err == nil
}

// lineWriter lets several goroutines write whole lines.
type lineWriter struct {
	mu  sync.Mutex
	out io.Writer
}

func (l *lineWriter) writeLine(text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	fmt.Fprintln(l.out, text)
}

// prefixWriter puts a prefix before each line that is written to it.
type prefixWriter struct {
	out         *lineWriter
	prefix      string
	partialLine []byte
}

// Write implements io.Writer. It holds back an incomplete line.
func (p *prefixWriter) Write(b []byte) (int, error) {
	p.partialLine = append(p.partialLine, b...)
	for {
		n, line, err := bufio.ScanLines(p.partialLine, false)
		if err != nil || n == 0 {
			return len(b), nil
		}
		p.out.writeLine(p.prefix + string(line))
		p.partialLine = p.partialLine[n:]
	}
}
