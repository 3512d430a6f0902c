package rsm

import (
	"net"
	"net/http"
	"net/url"
	"strings"
)

// This file keeps web pages away from a node's port. Without TLS, any page that a local browser
// opens could otherwise change the membership or, through DNS rebinding, download the state.

// refuseWebPages passes a request to next unless a page may have sent it. ownAddress is the node's
// address in Config.Peers.
func refuseWebPages(next http.Handler, ownAddress string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header["Origin"] != nil || mayBeRebound(r, ownAddress) {
			http.Error(w, "web pages may not use this port; use the command synod, or address the node by its IP address",
				http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// mayBeRebound reports whether a request may come from a page whose own host name leads to this
// node. Such a page's GET has no Origin, but it cannot omit Accept, which our commands never send.
func mayBeRebound(r *http.Request, ownAddress string) bool {
	if r.TLS != nil || r.Header["Accept"] == nil {
		return false
	}
	host := hostOf(r.Host)
	return net.ParseIP(host) == nil && host != "localhost" && host != hostOf(ownAddress)
}

func hostOf(address string) string {
	return strings.ToLower((&url.URL{Host: address}).Hostname())
}
