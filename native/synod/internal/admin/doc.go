// Package admin implements the commands that change, inspect or back up a running cluster: member,
// level, trace, du, bench, backup, history and revert.
package admin
