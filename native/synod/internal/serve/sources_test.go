package serve

import (
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// A node starts empty in a directory that has only this file, so it must not turn a guard off.
const straySnapshot = "snap-2027"

func checkSourcesOf(args ...string) (*serveFlags, error) {
	f := new(serveFlags)
	serve := &cobra.Command{Use: "serve", RunE: func(c *cobra.Command, _ []string) error {
		return f.checkSources(c.Flags())
	}}
	f.register(serve)

	root := &cobra.Command{SilenceErrors: true, SilenceUsage: true}
	root.AddCommand(cli.Configurable(serve))
	root.SetArgs(append([]string{"serve"}, args...))
	return f, root.Execute()
}

func TestServiceNeverAdvisesMovingDataOverALog(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("STATE_DIRECTORY", "state")
	t.Setenv("SYNOD_DATA_DIR", "other")
	for _, dir := range []string{"state", "other"} {
		require.NoError(t, os.Mkdir(dir, 0o700))
		testenv.WriteFile(t, dir+"/log-00000001", nil)
	}

	_, err := checkSourcesOf("--data-dir", "state")
	require.Error(t, err)
	require.NotContains(t, err.Error(), "`mv ")

	require.NoError(t, os.Rename("state/log-00000001", "saved"))
	_, err = checkSourcesOf("--data-dir", "state")
	require.ErrorContains(t, err, "`mv other/* state/")

	// With no data in either place, the other disk may not be mounted.
	require.NoError(t, os.RemoveAll("other"))
	_, err = checkSourcesOf("--data-dir", "state")
	require.ErrorContains(t, err, "mount")
}

func TestSettingsFileThatIsNotReadIsPointedOut(t *testing.T) {
	for name, c := range map[string]struct {
		workDir, args string
		err, warning  string
	}{
		"no flags":          {workDir: "node", err: "--config ."},
		"in the folder":     {workDir: "node", args: "--data-dir data", warning: "--config ."},
		"data elsewhere":    {workDir: "node", args: "--data-dir ../data", warning: "--config ."},
		"from outside":      {args: "--data-dir node/data/", warning: "--config node"},
		"the folder itself": {args: "--data-dir node", warning: "--config node"},
		"restart":           {workDir: "node", args: "--data-dir used"},
		"join":              {workDir: "node", args: "--data-dir data --join"},
		"with the folder":   {workDir: "node", args: "--config ."},
		"with the file":     {workDir: "node", args: "--config synod.yaml"},
		"no file":           {args: "--data-dir data"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			require.NoError(t, os.MkdirAll("node/used", 0o700))
			testenv.WriteFile(t, "node/used/DISK", nil)
			testenv.WriteFile(t, "node/synod.yaml", []byte("data-dir: data"))
			t.Chdir("./" + c.workDir)

			f, err := checkSourcesOf(strings.Fields(c.args)...)
			if c.err != "" {
				require.ErrorContains(t, err, c.err)
				return
			}
			require.NoError(t, err)
			require.Equal(t, c.warning != "", len(f.warnings) > 0, "%v", f.warnings)
			require.Contains(t, strings.Join(f.warnings, ""), c.warning)
		})
	}
}

func TestServiceReportsSettingsThatItOverrides(t *testing.T) {
	for name, c := range map[string]struct {
		variable, file, dataIn string
		warns, refuses         bool
	}{
		"upgrade":             {variable: "other", dataIn: "state", warns: true},
		"moved data":          {variable: "other", dataIn: "other", refuses: true},
		"new node":            {variable: "other", refuses: true},
		"same directory":      {variable: "./state/"},
		"new folder":          {file: "data-dir: data"},
		"folder that has run": {file: "data-dir: data", dataIn: "folder/data", refuses: true},
		"edited folder":       {file: "data-dir: ../other", refuses: true},
		"same replacement":    {file: "auto-replace: 300s"},
		"other replacement":   {file: "auto-replace: 1h", warns: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			for _, dir := range []string{"state", "other", "folder/data"} {
				require.NoError(t, os.MkdirAll(dir, 0o700))
			}
			testenv.WriteFile(t, "./"+c.dataIn+"/DISK", nil)
			testenv.WriteFile(t, "state/"+straySnapshot, nil)
			testenv.WriteFile(t, "folder/data/log-archive", nil)
			testenv.WriteFile(t, "folder/synod.yaml", []byte(c.file))
			t.Setenv("STATE_DIRECTORY", "state")
			t.Setenv("SYNOD_AUTO_REPLACE", "5m")
			t.Setenv("SYNOD_DATA_DIR", c.variable)

			f, err := checkSourcesOf("--data-dir", "state", "--config", "folder")
			require.Equal(t, c.refuses, err != nil, "%v", err)
			require.Equal(t, c.warns, len(f.warnings) > 0, "%v", f.warnings)
			require.Equal(t, "state", f.dataDir)
			if c.warns && c.variable != "" {
				require.Regexp(t, "SYNOD_DATA_DIR.* other.* state", f.warnings[0])
			}
		})
	}
}

func TestFolderThatHasRunDoesNotStartEmptyElsewhere(t *testing.T) {
	for name, c := range map[string]struct {
		folder, uses, dataIn string
		join, refuses        bool
	}{
		"first start":      {folder: "node", uses: "node/data"},
		"restart":          {folder: "node", uses: "node/data", dataIn: "node/data"},
		"new container":    {folder: "node", uses: "volume"},
		"to a container":   {folder: "node", uses: "volume", dataIn: "node/data", refuses: true},
		"moved data":       {folder: "node", uses: "volume", dataIn: "volume"},
		"new disk":         {folder: "node", uses: "volume", dataIn: "node/data", join: true},
		"service by hand":  {folder: "etc", uses: "etc/data", dataIn: "state", refuses: true},
		"beside a service": {folder: "node", uses: "node/data", dataIn: "state"},
		"new service":      {folder: "etc", uses: "state"},
		"no folder":        {uses: "volume", dataIn: "data"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			for _, dir := range []string{"node/data", "etc", "state", "volume", "data"} {
				require.NoError(t, os.MkdirAll(dir, 0o700))
			}
			testenv.WriteFile(t, "./"+c.dataIn+"/DISK", nil)
			testenv.WriteFile(t, "volume/"+straySnapshot, nil)
			testenv.WriteFile(t, "node/data/log-archive", nil)
			f := serveFlags{folder: c.folder, dataDir: c.uses, join: c.join}
			err := f.checkDataOfFolder("etc", "state")
			require.Equal(t, c.refuses, err != nil, "%v", err)
		})
	}
}
