//go:build wasip1

package main

import "github.com/synodlab/synod/core/scenario/address"

// parseShareLink parses the input as a link, which an email or chat client may have wrapped or
// escaped. The result is the link's normalized fragment. If the link is missing or damaged, it
// returns 0 and the result is the error.
//
//go:wasmexport address
func parseShareLink(n uint32) uint32 {
	a, err := address.Read(inputText(n))
	if err != nil {
		return setErrorResult(err)
	}
	session.out = append(session.out[:0], a.String()...)
	return 1
}
