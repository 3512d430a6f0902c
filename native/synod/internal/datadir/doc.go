// Package datadir implements the commands that prepare or inspect a node's files: disk and restore.
package datadir
