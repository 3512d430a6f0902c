//go:build wasip1

package main

import "github.com/synodlab/synod/core/scenario/address"

// parseLink parses the input as a link, which an email or chat client may have wrapped or escaped.
// The result is the link's normalized fragment. If the link is missing or damaged, it returns
// 0 and the result is the error.
//
//go:wasmexport address
func parseLink(n uint32) uint32 {
	a, err := address.Read(inputText(n))
	if err != nil {
		return setError(err)
	}
	session.out = append(session.out[:0], a.String()...)
	return 1
}

// linkMatchesRun reports whether a link was made from the open run. The input is the link's `h`
// option, which holds the first digits of a trace hash.
//
//go:wasmexport madeof
func linkMatchesRun(n uint32) uint32 {
	if session.run != nil && session.run.IsOf(inputText(n)) {
		return 1
	}
	return 0
}
