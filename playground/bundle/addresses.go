package main

import (
	"fmt"
	"html"
	"net/url"
	"path"
	"strings"
	"unicode"
)

// The text and the picture with which chats and social networks show a link to the site.
const (
	previewTitle       = "Synod: a Paxos cluster to play with"
	previewDescription = "How do five servers agree when some of them fail? " +
		"Stop the leader, cut the network and find out, in a cluster that runs in your browser."
	previewFile    = "preview.png"
	previewAltText = "Five servers in a ring, each with its copy of the log"
)

// ownManual is the address of the manual that `make site` publishes beside the page. It is
// relative, so that the site works under any path.
const ownManual = "manual/"

// siteAddresses are the URLs with which a static site is built. Each may be empty.
type siteAddresses struct {
	public string // the site itself, and so the base of shared links
	edge   string // the Worker that renders previews of links
	source string // Synod's source code
	manual string // Synod's manual
}

// namedAddress is an address with the name of its flag, which is also that of its meta element.
type namedAddress struct{ name, url string }

func (a siteAddresses) given() (all []namedAddress) {
	for _, n := range []namedAddress{
		{"public-url", a.public},
		{"edge-url", a.edge},
		{"source-url", a.source},
		{"manual-url", a.manual},
	} {
		if n.url != "" {
			all = append(all, n)
		}
	}
	return all
}

// validate refuses any address that a visitor could not follow, or that must not be published.
func (a siteAddresses) validate() error {
	for _, n := range a.given() {
		variable := strings.ToUpper(strings.ReplaceAll(n.name, "-", "_"))
		switch u, err := url.Parse(n.url); {
		case n.name == "manual-url" && n.url == ownManual:
		case err != nil, u.Scheme != "https" && u.Scheme != "http", u.Hostname() == "",
			strings.ContainsFunc(n.url, unicode.IsSpace):
			return fmt.Errorf("%s %q: give a full address without spaces, starting with https:// or http://",
				variable, n.url)
		case u.User != nil:
			return fmt.Errorf("%s: remove the user name and password, because every visitor could read them",
				variable)
		}
	}
	return nil
}

// metaElements returns the elements that pass the addresses to the page, and its preview tags.
func (a siteAddresses) metaElements() string {
	head := ""
	for _, n := range a.given() {
		head += meta("name", n.name, n.url)
	}
	return head + meta("property", "og:type", "website") +
		meta("property", "og:title", previewTitle) +
		meta("property", "og:description", previewDescription) +
		a.previewElements(a.public, previewFile, previewAltText)
}

// previewElements returns the tags for a page's address, which may be empty, and for its picture.
func (a siteAddresses) previewElements(address, picture, altText string) string {
	head := meta("property", "og:site_name", "Synod")
	if address != "" {
		head += meta("property", "og:url", address)
	}
	// Readers of the card take its text and picture from the Open Graph tags.
	return head + meta("property", "og:image", a.fileURL(picture)) +
		meta("property", "og:image:alt", altText) +
		meta("name", "twitter:card", "summary_large_image")
}

func meta(attribute, name, content string) string {
	return fmt.Sprintf("<meta %s=\"%s\" content=\"%s\">\n", attribute, name,
		html.EscapeString(content))
}

// fileURL returns the URL of one of the site's files. It is relative if the site's own address is
// not known.
func (a siteAddresses) fileURL(name string) string {
	u, err := url.Parse(a.public)
	if a.public == "" || err != nil {
		return name
	}
	u.RawQuery = ""
	u.Fragment = ""
	if path.Ext(u.Path) == ".html" {
		return u.JoinPath("..", name).String()
	}
	return u.JoinPath(name).String()
}
