package tests

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

const migrationPage = "etcd-migration"

// A migration follows the migration guide on three machines.
type migration struct {
	*manualRunner
	asRoot, asApp string // the flags with which the operator's commands log in
}

// newMigration leaves a snapshot with users on the first machine. A node stands in for etcd, whose
// own snapshots are covered by TestDataMigratesFromEtcdAndBack.
func newMigration(t *testing.T) migration {
	testenv.Slow(t)
	t.Parallel()
	m := migration{manualRunner: newManualRunner(t, 1, 2, 3, operatorHost)}
	m.onEachMachine("id synod || useradd --system synod")

	etcd := m.start(1, serveAlone+" --bcrypt-cost 4")
	m.run(1, `until synod put /app/greeting hello; do sleep 0.1; done
		synod put /other secret
		synod ctl user add root:secret
		synod ctl user add app --no-password
		synod ctl role add app
		synod ctl role grant-permission app readwrite /app/ --prefix
		synod ctl user grant-role app app
		synod ctl auth enable
		synod ctl snapshot save etcd.db --user root:secret`)
	etcd.stop()
	return m
}

func (m migration) onEachMachine(line string) {
	for n := 1; n <= 3; n++ {
		m.run(n, forNode(line, n))
	}
}

// steps returns the guide's commands before and after the one that saves the snapshot.
func (m migration) steps() (before, after []string) {
	lines := shellLines(m.section(migrationPage, "Moving from etcd to Synod"))
	for i, line := range lines {
		if strings.HasPrefix(line, "etcdctl") {
			return lines[:i], lines[i+1:]
		}
	}
	m.t.Fatal("the guide saves no snapshot")
	return nil, nil
}

func (m migration) startNodes() {
	for n := 1; n <= 3; n++ {
		m.nodes[n] = m.start(n, m.find(migrationPage, "synod serve"))
	}
}

// finish takes the steps after the snapshot, and checks the result. shell begins each script on the
// operator's host.
func (m migration) finish(shell string) {
	_, steps := m.steps()
	for _, line := range steps {
		switch {
		case strings.HasPrefix(line, "synod restore"), strings.HasPrefix(line, "chown"):
			m.run(1, line)
		case strings.HasPrefix(line, "synod serve"):
			m.startNodes()
		case line == "synod status": // on a busy machine, a node may lag for a moment
			m.run(operatorHost, shell+"until "+line+m.asRoot+"; do sleep 0.2; done")
		default:
			m.run(operatorHost, shell+line+m.asRoot)
		}
	}
	require.Equal(m.t, "hello\n",
		m.run(operatorHost, shell+"synod get /app/greeting --print-value-only"+m.asApp))
	require.Contains(m.t, m.run(operatorHost, shell+"! synod get /other 2>&1"+m.asApp),
		"permission denied")

	// All machines boot without their volumes.
	for n := 1; n <= 3; n++ {
		m.nodes[n].stop()
	}
	m.onEachMachine("mv /var/lib/synod /var/lib/unmounted")
	m.startNodes()
	m.run(operatorHost, shell+"until synod status"+m.asRoot+" 2>&1 | grep -q 'last seen in /var/lib/synod'; do sleep 0.2; done")
	m.run(operatorHost, shell+"! synod get /other --command-timeout 2s"+m.asRoot)
}

func TestMigratedClusterKeepsItsUsersAndNeverStartsEmpty(t *testing.T) {
	m := newMigration(t)
	m.asApp = " --cert admin/app.crt --key admin/app.key"

	shell := ""
	steps, _ := m.steps()
	for _, line := range steps {
		switch {
		case strings.HasPrefix(line, "export "):
			shell = line + "\n"
		case strings.Contains(line, "/etc/synod"):
			m.onEachMachine(line)
		default:
			m.run(operatorHost, shell+line)
		}
	}
	m.finish(shell)
}

// issueLikeEtcd is a script that issues certificates as the operators of etcd do. Unlike those of
// `synod cert`, they name only hosts.
const issueLikeEtcd = `request() {
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$1 \
		-keyout $1.key -out $1.crt "${@:2}"
}
issue() { request "$@" -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:false; }
request ca
issue root
issue app
for n in 1 2 3; do
	issue server -addext subjectAltName=IP:10.0.0.$n,IP:127.0.0.1
	issue peer -addext subjectAltName=IP:10.0.0.$n
	ssh 10.0.0.$n mkdir -p /etc/etcd /etc/synod
	scp ca.crt server.* peer.* 10.0.0.$n:/etc/etcd
done`

func TestClusterMigratedWithItsOwnCertificatesNeverStartsEmpty(t *testing.T) {
	testenv.Program(t, "openssl")
	m := newMigration(t)
	const login = " --endpoint 10.0.0.1:2379 --cacert ca.crt --cert %[1]s.crt --key %[1]s.key"
	m.asRoot = fmt.Sprintf(login, "root")
	m.asApp = fmt.Sprintf(login, "app")
	m.run(operatorHost, issueLikeEtcd)

	section := m.section(migrationPage, "Keeping your own certificates")
	settings := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindStringSubmatch(section)[1]
	own := regexp.MustCompile(`(node: |infra|listen: \S*10\.0\.0\.)1`)
	for n := 1; n <= 3; n++ {
		text := own.ReplaceAllString(settings, fmt.Sprint("${1}", n))
		m.run(n, "cat >/etc/synod/synod.yaml <<'END'\n"+text+"END")
	}
	for _, line := range shellLines(section) {
		m.onEachMachine(line)
	}
	m.finish("")
}
