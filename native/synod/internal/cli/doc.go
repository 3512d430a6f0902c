// Package cli holds what the commands of synod share: exit codes, checks of arguments and
// addresses, output for people, and settings from files and the environment.
package cli
