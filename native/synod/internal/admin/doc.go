// Package admin implements the commands that talk to a running cluster: status, member, trace and
// bench.
package admin
