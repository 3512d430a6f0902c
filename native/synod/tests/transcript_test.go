package tests

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// transcriptFile contains etcdctl commands and their output against an etcd of the same version:
//
//	$ put k1 v1        a command
//	< get k1           a line of its standard input
//	OK                 its standard output
//	! Error: …         its standard error
//	= 1                its exit code, if it is not 0
//
// "$^" marks a command that runs until it is interrupted; the test interrupts it once it has
// printed the expected number of lines. "$!" marks a command that Synod does not support, and is
// followed by Synod's output instead of etcd's. LEASE stands for the most recently granted lease.
// "alarm raise" is not an etcdctl command: it makes the test raise the member's NOSPACE alarm.
//
// To regenerate the file, set SYNOD_ETCD to the HOST:PORT of an empty etcd.
const transcriptFile = "testdata/etcdctl.txt"

// transcriptEntry is one command of a transcript.
type transcriptEntry struct {
	line            string // the command line, without its marker
	input           string
	endless         bool // runs until it is interrupted
	differsFromEtcd bool // Synod's output differs from etcd's
	output          string
}

func readTranscript(t *testing.T, file string) (preface string, all []*transcriptEntry) {
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	var x *transcriptEntry
	for line := range strings.Lines(string(text)) {
		rest, isCommand := strings.CutPrefix(line, "$")
		switch {
		case isCommand:
			x = &transcriptEntry{endless: rest[0] == '^', differsFromEtcd: rest[0] == '!'}
			x.line = strings.TrimSpace(strings.TrimLeft(rest, "^!"))
			all = append(all, x)
		case x == nil:
			preface += line
		case strings.HasPrefix(line, "<"):
			x.input += strings.TrimPrefix(strings.TrimPrefix(line, "<"), " ")
		default:
			x.output += line
		}
	}
	return preface, all
}

// write formats x in the syntax of the transcript file.
func (x *transcriptEntry) write(b *strings.Builder) {
	mark := "$"
	if x.endless {
		mark = "$^"
	} else if x.differsFromEtcd {
		mark = "$!"
	}
	fmt.Fprintln(b, mark, x.line)
	for line := range strings.Lines(x.input) {
		b.WriteString(strings.TrimRight("< "+line, " \n") + "\n")
	}
	b.WriteString(x.output)
}

// volatileParts lists the parts of the output that differ between runs or clusters, each with the
// placeholder that replaces it.
var volatileParts = []struct {
	part *regexp.Regexp
	name string
}{
	{regexp.MustCompile(`(memberID:)\d+`), "${1}N"},
	{regexp.MustCompile(`("?(?:cluster_id|member_id|raft_term|ID|id)"?:)\d+`), "${1}N"},
	{regexp.MustCompile(`("(?:ClusterID|MemberID|RaftTerm|ID)" :) \d+`), "$1 N"},
	{regexp.MustCompile(`\blease [0-9a-f]{6,}`), "lease LEASE"},
	{regexp.MustCompile(`\b(mylock|leader)/[0-9a-f]+`), "$1/LEASE"},
	{regexp.MustCompile(`(remaining\(|"ttl":)\d+`), "${1}N"},
	{regexp.MustCompile(`\b(took|took =) [\d.]+[µnm]?s`), "$1 TIME"},
	{regexp.MustCompile(`(?m)^[0-9a-f]{8,}$`), "LEASE"},
	{regexp.MustCompile(`"took":"[^"]*"`), `"took":"TIME"`},
	{regexp.MustCompile(`127\.\d+\.\d+\.\d+:\d+`), "ENDPOINT"},
}

// transcriptRunner runs the commands of a transcript, one after the other.
type transcriptRunner struct {
	t              *testing.T
	tool, endpoint string
	lease          string
	regenerating   bool // the transcript is being regenerated from an etcd
}

var leaseGrantedLine = regexp.MustCompile(`lease ([0-9a-f]+) granted`)

// run returns a command's output, with placeholders for the parts that vary between runs.
func (r *transcriptRunner) run(x *transcriptEntry) string {
	ctx, cancel := context.WithTimeout(r.t.Context(), waitLimit)
	defer cancel()
	if x.line == "alarm raise" {
		r.raiseAlarm(ctx)
		return ""
	}
	args := []string{"--endpoints", r.endpoint}
	for _, arg := range strings.Fields(x.line) {
		args = append(args, strings.ReplaceAll(strings.Trim(arg, `'`), "LEASE", r.lease))
	}
	c := exec.CommandContext(ctx, r.tool, args...)
	c.Stdin = strings.NewReader(x.input)
	var out syncBuffer
	var log bytes.Buffer
	c.Stdout, c.Stderr = &out, &log
	require.NoError(r.t, c.Start())
	if x.endless {
		if r.regenerating {
			time.Sleep(time.Second)
		}
		lines := strings.Count(x.output, "\n")
		for strings.Count(out.String(), "\n") < lines && ctx.Err() == nil {
			time.Sleep(time.Millisecond)
		}
		require.NoError(r.t, c.Process.Signal(os.Interrupt))
	}
	err := c.Wait()
	if ended := (*exec.ExitError)(nil); err != nil && !errors.As(err, &ended) {
		require.NoError(r.t, err)
	}
	output := out.String()
	if id := leaseGrantedLine.FindStringSubmatch(output); id != nil {
		r.lease = id[1]
	}
	if output != "" && !strings.HasSuffix(output, "\n") {
		output += "\n"
	}
	for line := range strings.Lines(log.String()) {
		if !strings.HasPrefix(line, `{"level"`) && strings.TrimSpace(line) != "" {
			output += "! " + strings.TrimRight(line, "\n") + "\n"
		}
	}
	if code := c.ProcessState.ExitCode(); code != 0 && !x.endless {
		output += fmt.Sprintf("= %d\n", code)
	}
	for _, c := range volatileParts {
		output = c.part.ReplaceAllString(output, c.name)
	}
	return output
}

func (r *transcriptRunner) raiseAlarm(ctx context.Context) {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{r.endpoint}})
	require.NoError(r.t, err)
	defer client.Close()
	status, err := client.Status(ctx, r.endpoint)
	require.NoError(r.t, err)
	_, err = pb.NewMaintenanceClient(client.ActiveConnection()).Alarm(ctx, &pb.AlarmRequest{
		Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE,
		MemberID: status.Header.MemberId,
	})
	require.NoError(r.t, err)
}

// compareTranscript runs every command of the transcript against an empty cluster, and expects the
// same output as from etcd.
func compareTranscript(t *testing.T, file, tool, endpoint string) {
	preface, all := readTranscript(t, file)
	etcd := os.Getenv("SYNOD_ETCD")
	r := &transcriptRunner{t: t, tool: tool, endpoint: endpoint}
	if etcd != "" {
		r.endpoint, r.regenerating = etcd, true
	}
	var b strings.Builder
	b.WriteString(preface)
	for _, x := range all {
		if etcd != "" && !x.differsFromEtcd {
			x.output = r.run(x)
		} else if etcd == "" {
			assert.Equal(t, x.output, r.run(x), "etcdctl %s", x.line)
		}
		x.write(&b)
	}
	if etcd != "" {
		require.NoError(t, os.WriteFile(file, []byte(b.String()), 0o644))
	}
}
