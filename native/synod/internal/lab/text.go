package lab

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/native/internal/safefile"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// FmtCommand returns `synod fmt`.
func FmtCommand() *cobra.Command {
	var write bool
	c := &cobra.Command{
		Use:   "fmt FILE|LINK|ID|-",
		Short: "Print a scenario in canonical form",
		Args:  oneScenarioInput,
		RunE: func(c *cobra.Command, args []string) error {
			s, err := loadScenarioInput(args[0])
			if err != nil {
				return cli.BadInput(err)
			}
			f, err := scenario.Parse(s.name, s.text, nil)
			if err != nil {
				return cli.BadInput(err)
			}
			printWarnings(f.Warnings)

			text := scenario.Format(f)
			if !write {
				fmt.Fprint(c.OutOrStdout(), text)
				return nil
			}

			// The scenario's text must not replace a saved page or a file with a link.
			if s.link != "" {
				return cli.BadInputf(
					"-w rewrites a scenario file, but %q is a link or a saved page; leave out -w to print its scenario",
					args[0])
			}
			if s.name != args[0] || s.name == "-" {
				return cli.BadInputf("-w rewrites a file, but %q is not a file", args[0])
			}
			if text == s.rawFileContents {
				return nil
			}
			if err := f.Omitted(); err != nil {
				return cli.BadInput(err)
			}
			return cli.BadInput(replaceFile(s.name, text))
		},
	}

	c.Flags().BoolVarP(&write, "write", "w", false, "rewrite the file instead of printing it")
	return c
}

// replaceFile atomically replaces the contents of a file. On failure, such as a full disk, the file
// is unchanged.
func replaceFile(name, text string) (err error) {
	if name, err = filepath.EvalSymlinks(name); err != nil {
		return err
	}
	return safefile.Replace(name, []byte(text), 0o644)
}

// LinkCommand returns `synod link`.
func LinkCommand() *cobra.Command {
	var publicURL, edgeURL string
	var asHTML bool
	c := &cobra.Command{
		Use:   "link FILE|LINK|ID|-",
		Short: "Print a link to a scenario, or a web page that holds it",
		Long: `Print a link that contains the text of a scenario.

The text is in the fragment after the #, which browsers never send to a server. The link ends in
a checksum (c=…), so a damaged or truncated link is rejected instead of opening a different run.
Put a link in quotes when you pass it to a command, because a shell treats # and & specially.

Without --public-url, a terminal gets a link to the default address of 'synod play', which works
only on this computer while that command runs. A pipe or a file gets only the fragment.

The argument can also be the Markdown file of a lesson. The command then reports the same errors
and warnings as the lesson editor, and refuses a lesson that has an error. Without --html, if such
a file is also a valid scenario, the command warns of the first error and links the scenario.

With --html, print one file that holds the playground and opens the scenario, without a network.
If you give no argument, the file opens the start page. Every command that takes a link also takes
such a saved page.

The argument can also be a trace. If it has more than 256 KiB of events, it is abridged, but keeps
its whole account. The command tells you if the result holds addresses, paths, keys or values.`,
		Example: "  synod link --html B-14 > run.html",
		Args: func(c *cobra.Command, args []string) error {
			if asHTML && len(args) == 0 {
				return nil
			}
			return oneScenarioInput(c, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			if err := cmp.Or(cli.CheckURL("--public-url", publicURL),
				cli.CheckURL("--edge-url", edgeURL)); err != nil {
				return cli.BadInput(err)
			}
			if asHTML {
				return printWebPage(c.OutOrStdout(), args, publicURL)
			}

			fragment, err := shareLinkFragment(args[0])
			if err != nil {
				return err
			}
			if edgeURL != "" && len(edgeURL)+len(fragment) > maxCloudflareURLBytes {
				return cli.BadInputf(
					"the link has %d characters, but Cloudflare accepts only 16 KB; leave out --edge-url",
					len(fragment))
			}
			out := c.OutOrStdout()
			edge := strings.TrimSuffix(edgeURL, "/")
			// A person wants an address to click, but scripts add their own to the fragment.
			isLocal := publicURL == "" && cli.IsTerminal(out)
			if isLocal {
				publicURL = cli.DefaultPlayURL
			}
			fmt.Fprintln(out, publicURL+fragment)
			if edge != "" {
				fmt.Fprintf(out, "%s/r/%s\n[![A Synod run](%[1]s/d/%[2]s.svg)](%[1]s/r/%[2]s)\n",
					edge,
					fragment[1:])
			}
			if isLocal {
				cli.AdviseOnLocalLink(c.ErrOrStderr())
			}
			cli.AdviseOnLinks(c.ErrOrStderr(), cmp.Or(publicURL, edgeURL))
			return nil
		},
	}
	c.Flags().StringVar(&publicURL, "public-url", "",
		"`URL` of a playground, to prefix the link")
	c.Flags().StringVar(&edgeURL, "edge-url", "",
		"`URL` of an edge Worker; also prints a link that shows a preview in chats, and Markdown that embeds the diagram in a README")
	c.Flags().BoolVar(&asHTML, "html", false, "print a web page instead of a link")
	c.MarkFlagsMutuallyExclusive("html", "edge-url")
	return c
}

// maxCloudflareURLBytes is slightly below Cloudflare's URL limit of 16 KB, to allow for the rest of
// the path.
const maxCloudflareURLBytes = 16_000

// shareLinkFragment returns the URL fragment of a link to a scenario, a trace or a lesson.
func shareLinkFragment(arg string) (string, error) {
	s, err := loadScenarioInput(arg)
	if err != nil {
		return "", cli.BadInput(err)
	}
	if s.isTrace {
		return s.traceURLFragment()
	}
	if s.isLessonText() {
		return s.lessonFileFragment()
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
		Short: "Print the text of a scenario from a link, a saved page, a file or the library",
		Args:  oneScenarioInput,
		RunE: func(c *cobra.Command, args []string) error {
			s, err := loadScenarioInput(args[0])
			if err != nil {
				return cli.BadInput(err)
			}
			fmt.Fprint(c.OutOrStdout(), s.text)
			return nil
		},
	}
}
