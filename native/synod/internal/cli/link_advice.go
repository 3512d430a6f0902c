package cli

import (
	"fmt"
	"io"
)

// AdviseOnLinks says how a recipient opens a link, unless links begin with the URL of a site. Pass
// standard error as log, because scripts read links from standard output.
func AdviseOnLinks(log io.Writer, publicURL string) {
	if publicURL == "" {
		fmt.Fprintln(log,
			"Without --public-url, a recipient needs 'synod play' to open your link. To reach anyone, send a file: use Share in the page, or 'synod link --html'.")
	}
}
