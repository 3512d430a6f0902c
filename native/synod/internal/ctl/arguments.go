package ctl

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.etcd.io/etcd/etcdctl/v3/ctlv3/command"
	"go.etcd.io/etcd/pkg/v3/cobrautl"
)

// This file refuses the arguments that etcdctl would drop silently, such as the second word of an
// unquoted value.

const (
	quoteAdvice    = "put quotes around a key or value that contains spaces"
	endpointAdvice = "name nodes with --endpoint"
)

// argumentLimits has the commands that do not count their arguments themselves.
var argumentLimits = map[string]struct {
	most   int
	advice string
}{
	"put":                    {2, quoteAdvice},
	"get":                    {2, "it reads one key or one range, so repeat it for others, and " + quoteAdvice},
	"watch":                  {2, "it watches one key or one range; put -- before a command to run"},
	"role grant-permission":  {4, "repeat it for each key or range, and " + quoteAdvice},
	"role revoke-permission": {3, "repeat it for each key or range, and " + quoteAdvice},
	"lease list":             {0, "use `lease timetolive ID` for a single lease"},
	"member list":            {0, endpointAdvice},
	"defrag":                 {0, endpointAdvice},
	"endpoint health":        {0, endpointAdvice},
	"endpoint status":        {0, endpointAdvice},
	"endpoint hashkv":        {0, endpointAdvice + ", and a revision with --rev"},
}

// checkArguments returns an error if etcdctl would ignore a part of a command line.
func checkArguments(c *cobra.Command, args []string) error {
	name := etcdctlName(c)
	if dash := c.ArgsLenAtDash(); name == "watch" && dash >= 0 {
		args = args[:dash] // the rest is a command
	}
	if name == "user add" {
		hasNone, _ := c.Flags().GetBool("no-password")
		if given, _ := c.Flags().GetString("new-user-password"); hasNone && given != "" {
			return errors.New("give either --no-password or --new-user-password, but not both")
		}
	}
	return checkCount(name, len(args))
}

// checkCount does not quote the surplus arguments, because they may be a part of a secret.
func checkCount(name string, count int) error {
	limit, limited := argumentLimits[name]
	switch {
	case !limited || count <= limit.most:
		return nil
	case limit.most == 0:
		return fmt.Errorf("%s takes no arguments, but got %d; %s", name, count, limit.advice)
	}
	return fmt.Errorf("%s takes at most %d arguments, but got %d; %s", name, limit.most, count,
		limit.advice)
}

// checkTxnInput replaces os.Stdin with a pipe that passes on each line of a transaction once it is
// checked. After a bad line, the process exits, so etcdctl never sees the transaction's end.
func checkTxnInput() error {
	r, w, err := os.Pipe()
	if err != nil {
		return err
	}
	in := os.Stdin
	os.Stdin = r
	requests := map[string]*pflag.FlagSet{
		"put": syntaxOf(command.NewPutCommand()),
		"get": syntaxOf(command.NewGetCommand()),
	}
	go func() {
		defer w.Close()
		if err := copyTxn(w, in, requests); err != nil {
			fmt.Fprintln(os.Stderr, "synod: the transaction was not sent:", err)
			os.Exit(cobrautl.ExitInvalidInput)
		}
	}()
	return nil
}

// syntaxOf returns flags that parse like those of a command, but do not set etcdctl's variables.
func syntaxOf(c *cobra.Command) *pflag.FlagSet {
	syntax := pflag.NewFlagSet("", pflag.ContinueOnError)
	syntax.SetOutput(io.Discard)
	c.Flags().VisitAll(func(f *pflag.Flag) {
		syntax.StringP(f.Name, f.Shorthand, "", "")
		syntax.Lookup(f.Name).NoOptDefVal = f.NoOptDefVal
	})
	return syntax
}

// copyTxn copies the three parts of a transaction, each of which ends with an empty line. It leaves
// it to etcdctl to report an early end of the input, and requests that it cannot parse.
func copyTxn(out io.Writer, in io.Reader, requests map[string]*pflag.FlagSet) error {
	lines := bufio.NewReader(in)
	for number, parts := 1, 0; parts < 3; number++ {
		line, err := lines.ReadString('\n')
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}

		if strings.TrimSpace(line) == "" {
			parts++
		} else if parts > 0 { // the first part has comparisons
			if err := checkTxnRequest(command.Argify(line), requests); err != nil {
				return fmt.Errorf("line %d: %w", number, err)
			}
		}
		if _, err := io.WriteString(out, line); err != nil {
			return err
		}
	}
	return nil
}

func checkTxnRequest(words []string, requests map[string]*pflag.FlagSet) error {
	if len(words) == 0 {
		return nil
	}
	if syntax := requests[words[0]]; syntax != nil && syntax.Parse(words[1:]) == nil {
		return checkCount(words[0], syntax.NArg())
	}
	return nil
}
