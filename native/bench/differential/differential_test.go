package differential

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/bench/internal/servers"
)

func init() { testenv.DisableCache() }

const differencesPage = "../../docs/reference/etcd-differences.md"

var replay = flag.Uint64("seed", 0, "send only the random requests of this seed")

// listedTopics returns the first column of the page's table of differences in responses.
func listedTopics(t *testing.T) (topics []string) {
	text, err := os.ReadFile(differencesPage)
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(text), "\n## Differences in responses\n")
	_, table, _ := strings.Cut(section, "---|\n")
	table, _, _ = strings.Cut(table, "\n\n")
	for _, row := range regexp.MustCompile(`(?m)^\| (.+?) \|`).FindAllStringSubmatch(table, -1) {
		topics = append(topics, row[1])
	}
	return topics
}

func TestToleratedEtcdDifferencesMatchTheDocumentedList(t *testing.T) {
	var topics []string
	for _, a := range allowances {
		topics = append(topics, a.topic)
	}
	require.ElementsMatch(t, listedTopics(t), topics)
}

func TestResponsesMatchEtcdExceptForDocumentedDifferences(t *testing.T) {
	testenv.Soak(t)
	etcd := servers.Contender{Name: "etcd", Program: etcdProgram(t)}
	synod := servers.Contender{Name: "synod",
		Program: cmp.Or(os.Getenv("SYNOD_COMMAND"), "../../../bin/synod")}
	occurred := map[string]int{}
	run := func(name string, requests func(*serverPair)) {
		t.Run(name, func(t *testing.T) {
			p := &serverPair{t: t, differenceCounts: occurred, compactRevision: -1,
				etcd: startServer(t, etcd, firstPort), synod: startServer(t, synod, firstPort+10)}
			requests(p)
			t.Logf("%d requests, of which %d were refused; %d events", p.sent, p.refused, p.events)
		})
	}
	runSeed := func(seed uint64) {
		run(fmt.Sprint("seed=", seed), func(p *serverPair) {
			p.t.Logf("to replay: make soak PART=differential SEED=%d", seed)
			sendRandomRequests(p, seed)
		})
	}
	if *replay != 0 {
		runSeed(*replay)
		return
	}
	run("scripted", sendScriptedRequests)
	for seed := range uint64(4) {
		runSeed(seed + 1)
	}
	// Check before the new seed runs, so that the result does not depend on luck.
	if !t.Failed() {
		for _, topic := range listedTopics(t) {
			t.Logf("%6d × %s", occurred[topic], topic)
			if occurred[topic] == 0 {
				t.Errorf("the difference %q no longer occurs; remove it from %s", topic,
					differencesPage)
			}
		}
	}
	runSeed(rand.Uint64())
}

func etcdProgram(t *testing.T) string {
	if program := os.Getenv("ETCD_COMMAND"); program != "" {
		return program
	}
	program := filepath.Join(t.TempDir(), "etcd")
	out, err := exec.Command("go", "-C", "..", "build", "-modfile=node/etcd.mod", "-o", program,
		"go.etcd.io/etcd/server/v3").CombinedOutput()
	require.NoError(t, err, "%s", out)
	return program
}

// serverPair is an etcd and a Synod that hold the same data.
type serverPair struct {
	t                *testing.T
	etcd, synod      *server
	differenceCounts map[string]int // by topic
	revision         int64
	compactRevision  int64 // -1 before the first compaction

	sent, refused, events int
}

// An exchange is one request with the answers of both servers.
type exchange struct {
	caller, method  string
	request         message
	etcd, synod     answer
	reference       *server // etcd, for allowances that need the answer to another request
	compactRevision int64
}

func (x *exchange) answers() string { return fmt.Sprintf("etcd:  %v\nSynod: %v", x.etcd, x.synod) }

// reconcile applies allowances until the answers are equal, and returns the topics of those that
// had an effect.
func (x *exchange) reconcile() (topics []string, equal bool) {
	etcd, synod := x.etcd.encoded(), x.synod.encoded()
	for _, a := range allowances {
		if etcd == synod {
			break
		}
		a.apply(x)
		if e, s := x.etcd.encoded(), x.synod.encoded(); e != etcd || s != synod {
			etcd, synod, topics = e, s, append(topics, a.topic)
		}
	}
	return topics, etcd == synod
}

// send sends a request to both servers, and reports whether it succeeded. An unlisted difference
// ends the test, because the servers may no longer hold the same data.
func (p *serverPair) send(caller, method string, request message) bool {
	x := &exchange{caller: caller, method: method, request: request, reference: p.etcd,
		compactRevision: p.compactRevision}
	x.synod = p.synod.call(caller, method, request)
	// etcd accepts some of these transactions, and would then hold different data.
	if x.synod.is(rpctypes.ErrGRPCDuplicateKey, errInvalidCompare) {
		request = dryRun(request)
	}
	x.etcd = p.etcd.call(caller, method, request)
	p.recordAnswer(x.etcd)
	topics, equal := x.reconcile()
	if !equal {
		p.t.Fatalf("unlisted difference in request %d by %q, after allowing %q\n%s %.2000v\n%s",
			p.sent, caller, topics, method, x.request, x.answers())
	}
	for _, topic := range topics {
		p.differenceCounts[topic]++
	}
	return x.synod.err == nil
}

// mustSend sends a request as root, and ends the test if it fails.
func (p *serverPair) mustSend(method string, request message) {
	require.True(p.t, p.send("root", method, request), "both refused %s %v", method, request)
}

func (p *serverPair) recordAnswer(a answer) {
	p.sent++
	p.revision = max(p.revision, a.header().GetRevision())
	if a.err != nil {
		p.refused++
	}
	watches, _ := a.response.(watchResponses)
	for _, responses := range watches {
		p.events += len(responses[0].Events)
	}
}
