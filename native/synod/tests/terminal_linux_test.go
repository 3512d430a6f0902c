package tests

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/synod/internal/app"
)

const (
	terminalColumns = 50
	eraseLine       = "\r\x1b[K"
	eraseScreen     = "\x1b[H\x1b[2J"
)

// openTerminal returns both ends of a new pseudo-terminal.
func openTerminal(t *testing.T) (screen, device *os.File) {
	t.Helper()
	screen, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	t.Cleanup(func() { screen.Close() })
	fd := int(screen.Fd())
	require.NoError(t, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0))
	size := &unix.Winsize{Row: 24, Col: terminalColumns}
	require.NoError(t, unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, size))
	number, err := unix.IoctlGetUint32(fd, unix.TIOCGPTN)
	require.NoError(t, err)
	device, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	return screen, device
}

// onTerminal runs the command on a pseudo-terminal, and returns everything that it prints. If until
// is not empty, it interrupts the command once that text has appeared twice.
func onTerminal(t *testing.T, until string, args ...string) string {
	t.Helper()
	screen, device := openTerminal(t)
	c := synod(t.Context(), args...)
	c.Stdin, c.Stdout, c.Stderr = device, device, device
	require.NoError(t, c.Start())
	require.NoError(t, device.Close())
	var printed strings.Builder
	if until != "" {
		for strings.Count(printed.String(), until) < 2 {
			_, err := io.CopyN(&printed, screen, 1)
			require.NoError(t, err, printed.String())
		}
		require.NoError(t, c.Process.Signal(os.Interrupt))
	}
	_, err := io.Copy(&printed, screen)
	require.ErrorIs(t, err, unix.EIO, "a terminal reports this when its last user has closed it")
	if err := c.Wait(); until == "" {
		require.NoError(t, err, printed.String())
	}
	return strings.ReplaceAll(printed.String(), "\r\n", "\n")
}

// requireTidyProgress checks that a command has shown its progress, in lines that fit the terminal.
func requireTidyProgress(t *testing.T, printed string) {
	t.Helper()
	drawn := 0
	for _, line := range strings.Split(printed, eraseLine) {
		if line != "" && !strings.Contains(line, "\n") {
			require.Less(t, utf8.RuneCountInString(line), terminalColumns, line)
			drawn++
		}
	}
	require.Positive(t, drawn, printed)
}

func TestLibraryIsGroupedByTopicOnATerminal(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	require.Equal(t, outputOf(t, "", "library", "--topics"), onTerminal(t, "", "library"))
	require.Equal(t, outputOf(t, "", "library", "--json"), onTerminal(t, "", "library", "--json"))
}

func TestLinkIsACompleteAddressOnlyOnATerminal(t *testing.T) {
	t.Parallel()
	fragment := outputOf(t, "", "link", "B-14")
	require.True(t, strings.HasPrefix(fragment, "#s=2."), fragment)

	play, _, err := app.Command().Find([]string{"play"})
	require.NoError(t, err)
	address := "http://127.0.0.1:" + play.Flag("base-port").DefValue + "/"
	advice, found := strings.CutPrefix(onTerminal(t, "", "link", "B-14"), address+fragment)
	require.True(t, found, advice)
	require.Contains(t, advice, "only on this computer")

	const site = "https://example.org/"
	require.Equal(t, site+fragment, onTerminal(t, "", "link", "--public-url", site, "B-14"))
}

func TestSearchAndFuzzerShowProgressOnATerminal(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	huge := scenarioFile(t, "protocol paxos\nproposers P1 P2 P3\nacceptors A1..A5\n"+
		"explore numbers 0..3 values red blue\n")
	requireTidyProgress(t, onTerminal(t, " states, depth", "explore", "--workers", "1", huge))
	requireTidyProgress(t, onTerminal(t, eraseLine, "fuzz", "--workers", "1", "--for", "1m"))
}

func TestClusterCommandsRedrawOnATerminal(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	c.awaitHealthy() // a put that had to be repeated could take effect twice
	client := c.client(1)
	put(t, client, "key", "old")
	put(t, client, "key", "new")
	endpoint := "--endpoint=" + c.addrs[0].client

	watched := onTerminal(t, "leader", "status", "--watch", endpoint)
	require.True(t, strings.HasPrefix(watched, eraseScreen), watched)
	require.NotContains(t, onTerminal(t, "\n", "status", "--watch", "--json", endpoint), "\x1b")

	backup, dir := filepath.Join(t.TempDir(), "backup.db"), filepath.Join(t.TempDir(), "data")
	onTerminal(t, "", "backup", backup, endpoint)
	requireTidyProgress(t, onTerminal(t, "", "restore", backup, "--data-dir", dir))
	requireTidyProgress(t, onTerminal(t, "", "disk", "verify", dir))
	requireTidyProgress(t, onTerminal(t, "", "revert", "--prefix", "key", "--revision", "3",
		"--yes", endpoint))
	requireTidyProgress(t, onTerminal(t, eraseLine, "member", "add", "4", endpoint))
}

func TestTraceEndsWithItsAccountOnATerminalAndWithItsLinkElsewhere(t *testing.T) {
	dir := t.TempDir()
	const event = `{"event":0,"at":1800000000000000,"node":"1","kind":"lead","ballot":"1.1.1"}`
	testenv.WriteFile(t, filepath.Join(dir, "flight-0000000001.events"), []byte(event+"\n"))
	args := []string{"trace", dir, "--out", filepath.Join(dir, "trace.jsonl")}
	require.Regexp(t, `(?s)#t=.*What happened`, onTerminal(t, "", args...))
	require.Regexp(t, `(?s)What happened.*\n#t=\S+\n$`, outputOf(t, "", args...))
}
