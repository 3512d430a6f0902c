package ctl

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"
)

// This file keeps etcdctl from setting another password than the one on standard input. With
// --interactive=false, it reads only the first word, and ignores errors. Its prompt trims the line.

// maxLineBytes exceeds the longest password, and lets two lines fit into any pipe.
const maxLineBytes = 1024

var (
	errEmptyPassword = errors.New(
		"the first line of standard input is empty; put the new password there")
	errPaddedPassword = errors.New(
		"the new password begins or ends with white space, which would be dropped; remove it")
	errSplitPassword = errors.New(
		"with --interactive=false, the new password must be one word in UTF-8; for a passphrase, leave out that flag, and enter it twice")
	errMarkedPassword = errors.New(
		"the new password begins with a byte order mark, which nobody could type; save its file as UTF-8 without a BOM")
	errLongLine = errors.New("a line of standard input is too long for a password")
)

// checkNewPassword reads and checks the new password that a command expects on standard input, if
// any. It then replaces os.Stdin with a copy of the lines that etcdctl will read.
func (f *ctlFlags) checkNewPassword(c *cobra.Command, args []string) error {
	if beginsWithMark(passwordArgument(c, args)) {
		return fmt.Errorf("nothing was changed: %w", errMarkedPassword)
	}

	prompts, _ := c.Flags().GetBool("interactive")
	// At a terminal, etcdctl has to hide the input.
	if !readsNewPassword(c, args) || (prompts && term.IsTerminal(int(os.Stdin.Fd()))) {
		return nil
	}

	password, err := readLine(os.Stdin)
	if err == nil {
		err = checkPassword(password, prompts)
	}
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}

	lines := password + "\n"
	if prompts {
		confirmation, err := readLine(os.Stdin)
		if err != nil {
			return err
		}
		lines += confirmation + "\n"
	}
	if err := f.readLoginPassword(c.Flags()); err != nil {
		return err
	}
	return replaceStdin(lines)
}

// readLoginPassword takes the password of --user from standard input, unless it is known.
func (f *ctlFlags) readLoginPassword(flags *pflag.FlagSet) error {
	name, password := f.connection.UserAndPassword()
	if name == "" || password != "" || strings.Contains(f.connection.User, ":") {
		return nil
	}
	password, err := readLine(os.Stdin)
	if err != nil {
		return fmt.Errorf("reading the password of --user: %w", err)
	}
	return flags.Set("password", password)
}

// passwordArgument returns the new password on the command line, as in
// `user add "ann:$(cat FILE)"`, or "" if there is none.
func passwordArgument(c *cobra.Command, args []string) string {
	flag := c.Flags().Lookup("new-user-password")
	if flag == nil || len(args) != 1 {
		return ""
	}
	_, afterName, _ := strings.Cut(args[0], ":")
	return cmp.Or(flag.Value.String(), afterName)
}

// beginsWithMark reports whether a password begins with the byte order mark of UTF-8 or UTF-16.
func beginsWithMark(password string) bool {
	return strings.HasPrefix(password, "\ufeff") ||
		strings.HasPrefix(password, "\xff\xfe") || strings.HasPrefix(password, "\xfe\xff")
}

// readsNewPassword reports whether a command takes a user's new password from standard input.
func readsNewPassword(c *cobra.Command, args []string) bool {
	if c.Parent().Name() != "user" || len(args) != 1 {
		return false
	}
	if c.Name() != "add" {
		return c.Name() == "passwd"
	}
	hasNone, _ := c.Flags().GetBool("no-password")
	given, _ := c.Flags().GetString("new-user-password")
	return !hasNone && given == "" && !strings.Contains(args[0], ":")
}

// checkPassword returns an error unless etcdctl would use the whole line.
func checkPassword(line string, prompts bool) error {
	switch trimmed := strings.TrimSpace(line); {
	case trimmed == "":
		return errEmptyPassword
	case beginsWithMark(line):
		return errMarkedPassword
	case trimmed != line:
		return errPaddedPassword
	case !prompts && (strings.ContainsFunc(line, unicode.IsSpace) || !utf8.ValidString(line)):
		return errSplitPassword
	}
	return nil
}

// readLine returns one line without its ending. It does not read ahead, because the rest of the
// input may be for a script's next command.
func readLine(in io.Reader) (string, error) {
	var line []byte
	for len(line) < maxLineBytes {
		var next [1]byte
		_, err := io.ReadFull(in, next[:])
		if err == io.EOF || next[0] == '\n' {
			return strings.TrimSuffix(string(line), "\r"), nil
		}
		if err != nil {
			return "", err
		}
		line = append(line, next[0])
	}
	return "", errLongLine
}

func replaceStdin(text string) error {
	r, w, err := os.Pipe()
	if err != nil {
		return err
	}
	os.Stdin = r
	_, err = w.WriteString(text)
	return errors.Join(err, w.Close())
}
