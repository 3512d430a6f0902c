package lab

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// FmtCommand returns `synod fmt`.
func FmtCommand() *cobra.Command {
	var write bool
	c := &cobra.Command{
		Use:   "fmt FILE|LINK|ID|-",
		Short: "Print a scenario in canonical form",
		Args:  cli.OneArg("a file, a link, an id of the library, or -"),
		RunE: func(c *cobra.Command, args []string) error {
			s, err := read(args[0])
			if err != nil {
				return cli.BadInput(err)
			}
			f, err := scenario.Parse(s.name, s.text, nil)
			if err != nil {
				return cli.BadInput(err)
			}
			warn(f.Warnings)
			text := scenario.Format(f)
			if !write {
				fmt.Fprint(c.OutOrStdout(), text)
				return nil
			}
			if s.name != args[0] || s.name == "-" {
				return cli.BadInputf("-w writes the text back to a file, and %q names none",
					args[0])
			}
			if text == s.saved {
				return nil
			}
			if err := f.Omitted(); err != nil {
				return cli.BadInput(err)
			}
			return cli.BadInput(rewrite(s.name, text))
		},
	}
	c.Flags().BoolVarP(&write, "write", "w", false, "write the text back to the file")
	return c
}

// rewrite replaces what a file holds. If that fails, as on a full disk, the file stays as it was.
func rewrite(name, text string) (err error) {
	if name, err = filepath.EvalSymlinks(name); err != nil {
		return err
	}
	info, err := os.Stat(name)
	if err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(name), filepath.Base(name)+".*")
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	if err = errors.Join(err, f.Chmod(info.Mode()), f.Close()); err == nil {
		err = os.Rename(f.Name(), name)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}

// LinkCommand returns `synod link`.
func LinkCommand() *cobra.Command {
	var publicURL, edgeURL string
	c := &cobra.Command{
		Use:   "link FILE|LINK|ID|-",
		Short: "Print the link of a scenario",
		Long: `Print a link that holds the text of a scenario.

The text is behind the #, which browsers never send to a server. The link ends in a checksum
(c=…): a link that was damaged or cut off is refused, and never opens another run.`,
		Args: cli.OneArg("a file, a link, an id of the library, or -"),
		RunE: func(c *cobra.Command, args []string) error {
			if err := cmp.Or(cli.CheckURL("--public-url", publicURL),
				cli.CheckURL("--edge-url", edgeURL)); err != nil {
				return cli.BadInput(err)
			}
			fragment, err := linkOf(args[0])
			if err != nil {
				return err
			}
			if edgeURL != "" && len(edgeURL)+len(fragment) > maxEdgeAddress {
				return cli.BadInputf("the link has %d characters, and Cloudflare takes 16 KB: "+
					"leave out --edge-url", len(fragment))
			}
			out, edge := c.OutOrStdout(), strings.TrimSuffix(edgeURL, "/")
			if fmt.Fprintln(out, publicURL+fragment); edge != "" {
				fmt.Fprintf(out, "%s/r/%s\n[![A Synod run](%[1]s/d/%[2]s.svg)](%[1]s/r/%[2]s)\n",
					edge,
					fragment[1:])
			}
			return nil
		},
	}
	c.Flags().StringVar(&publicURL, "public-url", "",
		"`URL` of a playground, put before the link")
	c.Flags().StringVar(&edgeURL, "edge-url", "", "`URL` of an edge Worker: also print a link "+
		"with a preview, for chats, and Markdown with the picture, for a README")
	return c
}

// maxEdgeAddress leaves room for the rest of a path within Cloudflare's 16 KB.
const maxEdgeAddress = 16_000

// linkOf returns the fragment of the link of a scenario or a trace.
func linkOf(arg string) (string, error) {
	s, err := read(arg)
	if err != nil {
		return "", cli.BadInput(err)
	}
	if s.events {
		return s.traceLink()
	}
	f, err := s.parse()
	if err != nil {
		return "", err
	}
	return link.Link{Text: scenario.Format(f)}.String(), nil
}

// ShowCommand returns `synod show`.
func ShowCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "show LINK|FILE|ID|-",
		Short: "Print the text of a scenario, as a link or the library holds it",
		Args:  cli.OneArg("a link, a file, an id of the library, or -"),
		RunE: func(c *cobra.Command, args []string) error {
			s, err := read(args[0])
			if err != nil {
				return cli.BadInput(err)
			}
			fmt.Fprint(c.OutOrStdout(), s.text)
			return nil
		},
	}
}
