package lab

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/core/scenario/address"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/playground/links"
)

// screenAddressPattern matches the address of one of the page's screens.
var screenAddressPattern = regexp.MustCompile(
	`#(play|new|break|learn|library|workbench|cluster|write)(\.[a-z0-9.-]*)?\s*$`)

// oneScenarioInput checks that a command has one argument for loadScenarioInput.
func oneScenarioInput(c *cobra.Command, args []string) error {
	err := cli.OneArg("a file, a saved page, a link, a library ID, or -")(c, args)
	if len(args) == 0 {
		return fmt.Errorf("%w; put a link in quotes, because # begins a comment in a shell", err)
	}
	return err
}

// explainLinkError returns the error for a link that links.Read has refused with err.
func explainLinkError(text string, err error) error {
	if screen := screenAddressPattern.FindStringSubmatch(text); screen != nil {
		return fmt.Errorf(
			"#%s is a screen of the playground, and holds no run; open it in a browser, and use Share to copy a link or save a web page",
			screen[1])
	}
	if errors.Is(err, links.ErrNoLink) {
		err = link.ErrNoScenario // ErrNoLink's message would mention unrelated URL paths
	}
	return fmt.Errorf("the link cannot be read: %w", err)
}

// adviseQuotes adds advice to the error for an argument that a shell has probably cut. Every full
// link has an & before its checksum.
func adviseQuotes(arg string, err error) error {
	if errors.Is(err, address.ErrDamaged) && !strings.Contains(arg, "&") {
		return fmt.Errorf("%w; put the link in quotes, because a shell cuts it at the first &", err)
	}
	return err
}
