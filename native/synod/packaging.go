//go:build packaging

package main

// The builder of the image in .ci/package needs this module. `go mod tidy` does not look into that
// folder, so this file, which is never built, keeps the module in go.mod.
import _ "golang.org/x/crypto/x509roots/fallback/bundle"
