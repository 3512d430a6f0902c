package setup

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/safefile"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// This file records which nodes are replicas, and lets one of them take over.

const (
	replicaSetting = "replica"
	markerText     = "This node is a replica. Delete this file if you make it a voter.\n"
)

// markerIn returns the path of the file that marks a replica in the administrator's folder. A
// setting would not do, because every command of release 0.13 refuses one that it does not know.
func (m member) markerIn(admin string) string { return filepath.Join(admin, m.Name()+".replica") }

func withoutReplicas(members []member) []member {
	return slices.DeleteFunc(slices.Clone(members), func(m member) bool { return m.Replica })
}

// markReplicas records which of the new nodes are replicas.
func (p *plan) markReplicas() error {
	for _, m := range p.New {
		var err error
		if m.Replica {
			err = safefile.Replace(m.markerIn(p.Admin), []byte(markerText), 0o644)
		} else {
			err = m.unmarkIn(p.Admin) // a removed replica may have had the number
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (m member) unmarkIn(admin string) error {
	if !exists(m.markerIn(admin)) {
		return nil
	}
	return safefile.Remove(m.markerIn(admin))
}

// takeOver implements `synod init --take-over`. It can be repeated.
func (p *plan) takeOver(ctx context.Context, out io.Writer, hosts []string,
	isSet func(flag string) bool) error {
	if len(hosts) > 0 {
		return cli.BadInputf("--take-over needs no host; add further nodes afterwards with --add")
	}

	p.locateAdmin(isSet)
	settings, members, err := readCluster(p.Admin)
	if err != nil {
		return cli.BadInput(err)
	}
	p.Old = members
	m, err := p.placeSubject(nil)
	if err != nil {
		return cli.BadInput(err)
	}

	// A mistyped number would leave the folder with a node that is lost.
	hasTakenOver := len(members) == 1
	if !m.Replica && !isReplicasFolder(settings, m) && !hasTakenOver {
		return cli.BadInputf(
			"%s does not show that node %d is a replica, so nothing was changed; name the folder admin or the replica's own with --config",
			p.Admin, m.Number)
	}
	m.Replica = false

	others := slices.DeleteFunc(slices.Clone(members), func(o member) bool { return o.Number == m.Number })
	if err := p.checkAreLost(ctx, out, settings, others); err != nil {
		return err
	}

	dirs := []string{p.Admin}
	// A folder with another key may belong to another cluster.
	if cli.IsAdminFolder(p.Admin) && sameKey(m.CertIn(p.Admin), m.CertIn(p.Folder(m))) {
		dirs = []string{p.Folder(m), p.Admin}
	}
	for _, dir := range dirs {
		if err := keepOnly(out, dir, m); err != nil {
			return cli.Failed(err)
		}
	}

	if cli.IsAdminFolder(p.Admin) {
		p.adviseRevocation(out, m)
	}
	return nil
}

func isReplicasFolder(settings map[string]string, m member) bool {
	isReplica, _ := strconv.ParseBool(settings[replicaSetting])
	return isReplica && settings["node"] == strconv.Itoa(m.Number)
}

// keepOnly makes a node the only one in a folder's settings, and a voter. It saves the previous
// settings first.
func keepOnly(out io.Writer, dir string, m member) error {
	file := filepath.Join(dir, cli.FolderSettings)
	saved := file + backupSuffix()
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if err := safefile.Replace(saved, text, 0o600); err != nil {
		return err
	}

	if err := cli.EditSettings(dir, func(e cli.Editor) {
		replaceMembers(e, []member{m})
		e.Delete(replicaSetting)
		e.Delete("join") // it would keep a single node from starting
	}); err != nil {
		return err
	}
	if err := m.unmarkIn(dir); err != nil {
		return err
	}

	// After a repeated run, the copy would pass for the settings of the old cluster.
	if edited, err := os.ReadFile(file); err == nil && bytes.Equal(edited, text) {
		fmt.Fprintf(out, "%s already names node %d as the only node.\n", file, m.Number)
		return safefile.Remove(saved)
	}

	fmt.Fprintf(out, "%s now names node %d as the only node. The previous settings are in %s.\n",
		file, m.Number, saved)
	return nil
}

// adviseRevocation prints the command that locks out all nodes but one.
func (p *plan) adviseRevocation(out io.Writer, kept member) {
	files := ""
	for number := 1; number < paxos.MaxNodes; number++ {
		if cert := (member{Number: number}).CertIn(p.Admin); number != kept.Number && exists(cert) {
			files += " " + cli.ShellQuote(cert)
		}
	}
	if files == "" {
		return
	}
	fmt.Fprintf(out, `
A node that does not answer may only be cut off from here, and a revocation cannot be undone.
Once you are sure, lock the old nodes out, and copy the list to node %d:

  synod cert revoke%s
`, kept.Number, files)
}
