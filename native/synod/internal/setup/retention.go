package setup

import (
	"cmp"
	"fmt"
	"path/filepath"
	"time"

	"github.com/synodlab/synod/native/synod/internal/cli"
)

// This file chooses the retention of a later node. Whichever node leads compacts the history of the
// whole cluster, so one short retention discards it for good.

// A retention is a setting as it is written in a folder.
type retention struct {
	cli.Retention
	Mode, Value string
	Source      string // the file that has it, if any
}

// defaultRetention is that of a new cluster. Any other value in a folder is the operator's choice.
var defaultRetention = retention{
	Retention: cli.Retention{Period: 24 * time.Hour},
	Mode:      cli.PeriodicMode,
	Value:     "24h",
}

// keepEverything is the safe choice if the cluster's retention is unknown.
var keepEverything = retention{Mode: cli.PeriodicMode, Value: "0"}

// retentionIn returns the retention in the settings of a folder. Without one, a node keeps everything.
func retentionIn(dir string, settings map[string]string) (r retention, err error) {
	r = retention{
		Mode:   cmp.Or(settings[cli.RetentionModeFlag], cli.PeriodicMode),
		Value:  cmp.Or(settings[cli.RetentionFlag], "0"),
		Source: filepath.Join(dir, cli.FolderSettings),
	}
	if r.Retention, err = cli.ParseRetention(r.Mode, r.Value); err != nil {
		return r, fmt.Errorf("%s: %w", r.Source, err)
	}
	return r, nil
}

// ByRevision reports whether the value counts revisions.
func (r retention) ByRevision() bool { return r.Mode == cli.RevisionMode }

func (r retention) isDefault() bool { return r.Retention == defaultRetention.Retention }

// combine prefers the operator's choice to the default. Of two choices, it keeps what either keeps.
func (r retention) combine(other retention) retention {
	switch {
	case other.isDefault():
		return r
	case r.isDefault():
		return other
	case r.Covers(other.Retention):
		return r
	case other.Covers(r.Retention):
		return other
	}
	return keepEverything // one counts time, and the other revisions
}

// findRetention sets p.Retention from the administrator's settings, and from the nodes' folders
// that are on this machine. Any of them may be out of date, so the longest choice wins.
func (p *plan) findRetention(admin map[string]string) error {
	var found []retention
	if admin[cli.RetentionFlag] != "" {
		r, err := retentionIn(p.Admin, admin)
		if err != nil {
			return err
		}
		found = append(found, r)
	}

	for _, dir := range p.knownFolders() {
		settings, err := cli.ReadSettings(dir)
		if err != nil || settings["cluster"] != p.Cluster {
			continue // most folders are on their machines
		}
		r, err := retentionIn(dir, settings)
		if err != nil {
			return err
		}
		found = append(found, r)
	}

	p.Retention = keepEverything
	if len(found) > 0 {
		p.Retention = found[0]
	}
	for _, r := range found {
		p.Retention = p.Retention.combine(r)
	}
	return nil
}

// knownFolders returns the places on this machine where the folders of existing nodes may be.
func (p *plan) knownFolders() (dirs []string) {
	for _, m := range p.Old {
		dirs = append(dirs, filepath.Join(p.Admin, "..", m.Name()), p.Folder(m))
	}
	return dirs
}

// updateRetention gives an existing folder the cluster's retention, unless it has a longer choice.
func (p *plan) updateRetention(dir string) error {
	settings, err := cli.ReadSettings(dir)
	if err != nil {
		return err
	}
	own, err := retentionIn(dir, settings)
	if err != nil {
		return err
	}

	r := own.combine(p.Retention)
	// A folder without the setting would get the default of the Debian package.
	if r == own && settings[cli.RetentionFlag] != "" {
		return nil
	}
	return cli.EditSettings(dir, func(e cli.Editor) {
		e.Set(cli.RetentionFlag, r.Value)
		if r.Mode != own.Mode {
			e.Set(cli.RetentionModeFlag, r.Mode)
		}
	})
}

// RetentionNote tells the operator which retention the later nodes have got.
func (p *plan) RetentionNote() string {
	const rule = "Every node needs the same, because the leader compacts the history for all."
	if p.Retention.Source == "" {
		return fmt.Sprintf(
			"The cluster's %s is not known here, so new folders get 0, which keeps all history.\nSet it in each synod.yaml above, and in %s for later nodes.",
			cli.RetentionFlag, filepath.Join(p.Admin, cli.FolderSettings))
	}
	return fmt.Sprintf("The cluster's %s is %s, according to %s.\n%s", cli.RetentionFlag,
		p.Retention.Value, p.Retention.Source, rule)
}
