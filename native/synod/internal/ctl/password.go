package ctl

import (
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

// byteOrderMark begins a file that Windows has saved as "UTF-8 with BOM".
const byteOrderMark = "\ufeff"

var (
	errEmptyPassword = errors.New(
		"the first line of standard input is empty; put the new password there")
	errPaddedPassword = errors.New(
		"the new password begins or ends with white space, which would be dropped; remove it")
	errSplitPassword = errors.New(
		"with --interactive=false, the new password must be one word in UTF-8; for a passphrase, leave out that flag, and enter it twice")
	errOnlyByteOrderMark = errors.New(
		"nothing was changed: the new password has only a byte order mark; check the file that it came from")
	errLongLine = errors.New("a line of standard input is too long for a password")
)

// checkNewPassword reads and checks the new password that a command expects on standard input, if
// any. It then replaces os.Stdin with a copy of the lines that etcdctl will read.
func (f *ctlFlags) checkNewPassword(c *cobra.Command, args []string) error {
	if err := cleanPasswordArgument(c, args); err != nil {
		return err
	}

	prompts, _ := c.Flags().GetBool("interactive")
	// At a terminal, etcdctl has to hide the input.
	if !readsNewPassword(c, args) || (prompts && term.IsTerminal(int(os.Stdin.Fd()))) {
		return nil
	}

	password, err := readLine(os.Stdin)
	password = dropByteOrderMark(c, password)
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
		lines += strings.TrimPrefix(confirmation, byteOrderMark) + "\n" // it may be the same file
	}
	if err := f.readLoginPassword(c.Flags()); err != nil {
		return err
	}
	return replaceStdin(lines)
}

// readLoginPassword takes the password of --user from standard input, unless it is known. A byte
// order mark stays, because an earlier release may have stored the password with it.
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

// cleanPasswordArgument drops a byte order mark from a new password on the command line, as in
// `user add "ann:$(cat FILE)"`. It changes the flag or args[0].
func cleanPasswordArgument(c *cobra.Command, args []string) error {
	flag := c.Flags().Lookup("new-user-password")
	if flag == nil || len(args) != 1 {
		return nil
	}

	password := flag.Value.String()
	name := args[0]
	inFlag := password != ""
	if !inFlag {
		name, password, _ = strings.Cut(args[0], ":")
	}
	switch {
	case !strings.HasPrefix(password, byteOrderMark):
		return nil
	case password == byteOrderMark:
		return errOnlyByteOrderMark
	case inFlag:
		return flag.Value.Set(dropByteOrderMark(c, password))
	}
	args[0] = name + ":" + dropByteOrderMark(c, password)
	return nil
}

// dropByteOrderMark returns a new password without the invisible mark, which nobody could type.
func dropByteOrderMark(c *cobra.Command, password string) string {
	password, found := strings.CutPrefix(password, byteOrderMark)
	if found {
		fmt.Fprintln(c.ErrOrStderr(),
			"synod: warning: the new password began with a byte order mark, which was dropped; log in without it, and save its file as UTF-8 without a BOM")
	}
	return password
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
