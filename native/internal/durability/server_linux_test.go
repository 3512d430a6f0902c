package durability

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/synodlab/synod/.ci/testenv"
)

// buildDir holds the program if the tests have built it. TestMain removes it.
var buildDir string

// synodProgram returns the path of the synod command.
var synodProgram = sync.OnceValue(func() string {
	if path := os.Getenv("SYNOD_COMMAND"); path != "" {
		return must(filepath.Abs(path))
	}
	buildDir = must(os.MkdirTemp("", "durability"))
	path := filepath.Join(buildDir, "synod")
	check(run("go", "build", "-o", path, "../../synod"))
	return path
})

// A server is a node that runs as `synod serve`, and a client for it.
type server struct {
	*clientv3.Client
	t                  *testing.T
	program            string
	dir, logFile       string
	endpoint, peerAddr string
	attributes         syscall.SysProcAttr
	process            *exec.Cmd // nil while the node is down
}

func newServer(t *testing.T, dir string) *server {
	s := &server{
		t:          t,
		program:    synodProgram(),
		dir:        dir,
		logFile:    filepath.Join(t.TempDir(), "log"),
		endpoint:   testenv.FreeAddress(t),
		peerAddr:   testenv.FreeAddress(t),
		attributes: syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL},
	}
	t.Cleanup(func() {
		s.kill()
		if t.Failed() {
			log, _ := os.ReadFile(s.logFile) // the node may never have started
			t.Logf("the log of the node in %s:\n%s", s.dir, log)
		}
	})
	return s
}

// start starts the node with small files, which it replaces often.
func (s *server) start(flags ...string) {
	log, err := os.OpenFile(s.logFile, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	require.NoError(s.t, err)
	defer log.Close()

	c := exec.Command(s.program, append([]string{"serve", "--data-dir", s.dir,
		"--client-listen", s.endpoint, "--peer-listen", s.peerAddr,
		"--http-listen", testenv.FreeAddress(s.t), "--segment-mib", "8", "--snapshot-mib", "1"},
		flags...)...)
	c.Dir = "/"
	c.Stderr = log
	c.SysProcAttr = &s.attributes
	require.NoError(s.t, c.Start())
	s.process = c

	s.Client = must(clientv3.New(clientv3.Config{
		Endpoints: []string{s.endpoint},
		Logger:    zap.NewNop(),
	}))
}

func (s *server) kill() {
	if s.process != nil {
		_ = s.process.Process.Kill() // it may have failed already
		_ = s.process.Wait()
		_ = s.Client.Close()
		s.process = nil
	}
}

// timeout returns the context for one request.
func (s *server) timeout() context.Context {
	ctx, cancel := context.WithTimeout(s.t.Context(), 30*time.Second)
	s.t.Cleanup(cancel)
	return ctx
}

// keys waits until the node serves, and returns the revision of each key.
func (s *server) keys() map[string]int64 {
	var r *clientv3.GetResponse
	eventually(s.t, func() (err error) {
		r, err = s.Get(s.timeout(), "", clientv3.WithPrefix(), clientv3.WithKeysOnly())
		return err
	})

	revisions := map[string]int64{}
	for _, pair := range r.Kvs {
		revisions[string(pair.Key)] = pair.ModRevision
	}
	return revisions
}
