package cli

import (
	"fmt"
	"io"
)

// DefaultPlayURL is the address of the page that `synod play` serves by default.
const DefaultPlayURL = "http://127.0.0.1:2378/"

// AdviseOnLocalLink says when a link that begins with DefaultPlayURL works.
func AdviseOnLocalLink(log io.Writer) {
	fmt.Fprintln(log,
		"The link to 127.0.0.1 works only on this computer, while 'synod play' runs. To reach anyone, send a file from 'synod link --html', or use --public-url.")
}

// AdviseOnLinks says how a recipient opens a link, unless links begin with the URL of a site. Pass
// standard error as log, because scripts read links from standard output.
func AdviseOnLinks(log io.Writer, publicURL string) {
	if publicURL == "" {
		fmt.Fprintln(log,
			"Without --public-url, a recipient needs 'synod play' to open your link. To reach anyone, send a file: use Share in the page, or 'synod link --html'.")
	}
}
