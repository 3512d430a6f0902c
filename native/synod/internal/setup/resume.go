package setup

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/safefile"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// This file lets an interrupted `synod init` or `synod init --add` be repeated.
//
// A run notes its arguments beside the folders before it creates any, and removes the note when it
// has printed its result. A run with the same arguments continues from there. It only adds what is
// missing, because the operator may already use the rest.

const (
	runNoteName = ".synod-init.unfinished"
	runLockName = ".synod-init.lock" // tells a run in progress from an interrupted one
)

// A runNote is the content of the file runNoteName.
type runNote struct {
	Add     bool     `json:"add"`
	Replica bool     `json:"replica,omitempty"`
	Cluster string   `json:"cluster"`
	Minimum string   `json:"minimum"`
	First   int      `json:"first"` // the number of the first new node
	Hosts   []string `json:"hosts"`
}

func (p *plan) notePath() string { return filepath.Join(p.dir, runNoteName) }

// readNote reports false unless there is a valid note.
func (p *plan) readNote() (note runNote, found bool) {
	text, err := os.ReadFile(p.notePath())
	found = err == nil && json.Unmarshal(text, &note) == nil
	return note, found
}

func (p *plan) writeNote(hosts []string) error {
	text, _ := json.Marshal(runNote{ // it cannot fail for this type
		Add:     p.Add,
		Replica: p.Replica,
		Cluster: p.Cluster,
		Minimum: p.HistoryMinimum,
		First:   p.first,
		Hosts:   hosts,
	})
	return safefile.Replace(p.notePath(), append(text, '\n'), 0o644)
}

// resume completes the plan from the note of an interrupted run with the same arguments, and
// reports whether there is one.
func (p *plan) resume(hosts []string, isSet func(flag string) bool) bool {
	note, found := p.readNote()
	isSameRun := found && note.Add == p.Add && note.Replica == p.Replica &&
		note.Cluster == p.Cluster && note.Minimum == p.HistoryMinimum &&
		slices.Equal(note.Hosts, hosts) && (!isSet("node") || note.First == p.first)
	if !isSameRun || !areValidNumbers(note.First, len(hosts)) {
		return false
	}

	isNew := func(m member) bool { return m.Number >= note.First && m.Number < note.First+len(hosts) }
	old := slices.DeleteFunc(slices.Clone(p.Old), isNew)
	members, err := p.placeNew(old, note.First, hosts)
	if err != nil || slices.ContainsFunc(members, p.belongsToAnotherRun) {
		return false
	}

	// The administrator's settings come last, so they show whether only the report is missing.
	_, listed, _ := readCluster(p.Admin)
	listed = slices.DeleteFunc(listed, func(m member) bool { return !isNew(m) })
	p.complete = slices.Equal(listed, members)
	hasOtherSettings := len(listed) > 0 || (!p.Add && hasSettings(p.Admin))
	if !p.complete && hasOtherSettings {
		return false
	}

	p.resumed = true
	p.first = note.First
	p.Old = old
	p.New = members
	return true
}

// belongsToAnotherRun reports whether a node's certificate or folder cannot come from the
// interrupted run. `synod cert` ignores the note, and may have used or revoked the number since.
func (p *plan) belongsToAnotherRun(m member) bool {
	cert := m.CertIn(p.Admin)
	if exists(cert) {
		chain, err := certs.Read(cert)
		if err != nil || chain[0].VerifyHostname(m.Host) != nil ||
			certs.IsRevoked(chain[0], listIn(p.Admin)) {
			return true
		}
	}

	dir := p.Folder(m)
	return (hasSettings(dir) || exists(m.keyIn(dir))) && !sameKey(cert, m.CertIn(dir))
}

// hasSettings reports true unless a folder is known to lack its settings.
func hasSettings(dir string) bool {
	_, err := os.Lstat(filepath.Join(dir, cli.FolderSettings))
	return !errors.Is(err, os.ErrNotExist)
}

// unlessResumed returns err, unless it only says that the interrupted run has done that step.
func (p *plan) unlessResumed(err error) error {
	if p.resumed && (errors.Is(err, certs.ErrExists) || errors.Is(err, os.ErrExist)) {
		return nil
	}
	return err
}

// explainExistingAdmin returns the error for a new cluster whose administrator's folder exists.
func (p *plan) explainExistingAdmin() error {
	if note, found := p.readNote(); found && !note.Add && !hasSettings(p.Admin) {
		return fmt.Errorf(
			"%s is left from an interrupted `synod init` for the hosts %s, so nothing was written; repeat that command with the same flags, or move its folders away",
			p.Admin, printable(strings.Join(note.Hosts, " ")))
	}
	return fmt.Errorf(
		"%s already exists, so nothing was written; add a node to that cluster with `synod init --add HOST`, or prepare another cluster with --dir",
		p.Admin)
}
