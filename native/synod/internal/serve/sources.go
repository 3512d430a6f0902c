package serve

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/pflag"

	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// This file checks for settings that would not have the effect that the operator expects.

// checkSources returns an error if the node must not start with the settings from the environment
// and --config. It adds smaller problems to f.warnings.
func (f *serveFlags) checkSources(flags *pflag.FlagSet) error {
	config, _ := flags.GetString("config")
	if config == "" {
		if err := f.checkUnusedSettings(); err != nil {
			return err
		}
	}
	if cli.IsFolder(config) {
		f.folder = config
		f.record = f.readRecord()
	}
	if cli.IsAdminFolder(f.folder) {
		return fmt.Errorf(
			"%s has the CA's key, so it is the administrator's folder; name a node's folder, as in --config node-1, or unset SYNOD_CONFIG",
			f.folder)
	}

	if err := f.applyPackageDefaults(flags); err != nil {
		return err
	}
	// A Debian package up to release 0.12 has left variables for these two, which an operator who
	// edits the folder may not know about.
	for _, name := range []string{cli.RetentionFlag, "auto-replace"} {
		flag := flags.Lookup(name)
		for place, value := range cli.Overridden(flag) {
			if f.folder != "" && canonical(value) != canonical(flag.Value.String()) {
				f.warnings = append(f.warnings, fmt.Sprintf(
					"%s sets %s to %s, but a flag or variable overrides it with %s",
					place, name, value, flag.Value))
			}
		}
	}

	if err := f.checkServiceDirectory(flags.Lookup("data-dir")); err != nil {
		return err
	}
	if f.record != nil && f.record.exists {
		return nil // the node cannot create a cluster, wherever its data was
	}
	return f.checkDataOfFolder(cli.PackageFolder, cli.PackageData)
}

// checkUnusedSettings points out a settings file in the working directory, or beside the data
// directory, to an operator who may have forgotten --config. The file may be meant for something
// else, so it never keeps a node from starting.
func (f *serveFlags) checkUnusedSettings() error {
	if f.dataDir == "" && hasSettings(".") {
		return fmt.Errorf(
			"%s is not read unless you name its folder; to run the node that it describes, use `synod serve --config .`",
			cli.FolderSettings)
	}

	mayCreateCluster := f.dataDir != "" && !f.join && holdsNoData(f.dataDir)
	if !mayCreateCluster {
		return nil
	}
	for _, folder := range []string{filepath.Dir(filepath.Clean(f.dataDir)), f.dataDir, "."} {
		if hasSettings(folder) {
			f.warnings = append(f.warnings, fmt.Sprintf(
				"%s is not read without --config, so this node may create a separate cluster in %s; if you meant the node that the file describes, stop this one, move its new files aside, and use `synod serve --config %s`",
				filepath.Join(folder, cli.FolderSettings), f.dataDir, cli.ShellQuote(folder)))
			break
		}
	}
	return nil
}

func hasSettings(folder string) bool {
	info, err := os.Stat(filepath.Join(folder, cli.FolderSettings))
	return err == nil && !info.IsDir()
}

// checkDataOfFolder refuses an empty data directory if the node's folder has already run with
// another one. A start by hand, the service and a container each have their own, so after a switch
// between them the node could create an empty cluster that has the old addresses and certificates.
// This protects folders that have no record, because they are read-only or come from release 0.6.
func (f *serveFlags) checkDataOfFolder(serviceFolder, serviceData string) error {
	// A node that joins never creates a cluster.
	if f.folder == "" || f.join || !datafile.LacksManifest(f.dataDir) {
		return nil
	}
	others := []string{filepath.Join(f.folder, cli.FolderData)}
	if cli.SameDirectory(f.folder, serviceFolder) {
		others = append(others, serviceData)
	}
	for _, other := range others {
		if !holdsNoData(other) {
			return fmt.Errorf(
				"the data directory %s is empty, but the node of %s has used %s; start the node as before, or move its data; to give it a new disk instead, add --join",
				f.dataDir, f.folder, other)
		}
	}
	return nil
}

// canonical returns the same text for equal durations, and leaves other values unchanged.
func canonical(value string) string {
	if d, err := time.ParseDuration(value); err == nil {
		return d.String()
	}
	return value
}

// checkServiceDirectory reports settings that the --data-dir of a systemd unit overrides. Obeying
// them would switch directories in an upgrade, and the unit cannot write anywhere else.
func (f *serveFlags) checkServiceDirectory(flag *pflag.Flag) error {
	if !cli.SameDirectory(os.Getenv("STATE_DIRECTORY"), f.dataDir) {
		return nil
	}

	for place, other := range cli.Overridden(flag) {
		problem := fmt.Sprintf("%s sets the data directory %s, but this service always uses %s",
			place, other, f.dataDir)
		switch {
		case cli.SameDirectory(other, f.dataDir):
		case f.folder != "" && other == filepath.Join(f.folder, cli.FolderData) &&
			holdsNoData(other):
			// Every folder of `synod init` has this setting.
		case datafile.LacksManifest(f.dataDir) && !holdsNoData(f.dataDir):
			// Moving another directory's files here could overwrite the only copy of a log.
			return fmt.Errorf(
				"%s, which lacks the file %s but may hold a node's data; if that is this node's data, remove the setting; otherwise move those files to another directory, and start the service again",
				problem, datafile.Manifest)
		case datafile.LacksManifest(f.dataDir) && !holdsNoData(other):
			return fmt.Errorf(
				"%s, which holds no data; stop the node, and move the data there as root on this machine: `mv %s/* %s/ && chown -R synod: %[3]s`",
				problem, cli.ShellQuote(other), cli.ShellQuote(f.dataDir))
		case datafile.LacksManifest(f.dataDir):
			// The operator may have moved the data, and the node would start without it.
			return fmt.Errorf(
				"%s, which holds no data; mount the disk there or move the data there, and remove the setting",
				problem)
		default:
			f.warnings = append(f.warnings, problem+", which holds its data; remove the setting")
		}
	}

	return nil
}

// holdsNoData reports whether a directory is known to hold no data.
func holdsNoData(dir string) bool { return datafile.HoldsData(dir) == datafile.No }
