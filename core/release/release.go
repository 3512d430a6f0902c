// Package release is a supporting package that holds the number of this release of Synod. The
// command, the Linux packages, the container image and the npm package all take their version from
// here.
//
// To embed Synod, start with [github.com/synodlab/synod/native/rsm].
package release

// Version is the number of this release. The tag of a release is "v" followed by this number.
const Version = "0.14.0"
