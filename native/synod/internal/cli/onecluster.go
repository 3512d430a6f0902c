package cli

import (
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/synodlab/synod/native/internal/certs"
)

// checkOneCluster returns an error if the environment names another cluster than a folder does. The
// variables would win, which nobody who has named the folder expects. Another endpoint alone is
// harmless, because the folder's CA does not verify another cluster's nodes.
func checkOneCluster(dir string) error {
	settings, err := ReadSettings(dir)
	endpoints := os.Getenv("SYNOD_ENDPOINT")
	ca := os.Getenv("SYNOD_CACERT")
	if err != nil || endpoints == "" || ca == "" || settings["endpoint"] == "" ||
		includesEndpoints(settings["endpoint"], endpoints) || !isOtherCA(settings["cacert"], ca) {
		return err
	}
	return fmt.Errorf(
		"the folder %s (from --config or SYNOD_CONFIG) names the cluster at %s, but SYNOD_ENDPOINT=%s and SYNOD_CACERT=%s name another one, so nothing was done; to use the folder, run `unset SYNOD_ENDPOINT SYNOD_CACERT SYNOD_CERT SYNOD_KEY`",
		dir, settings["endpoint"], endpoints, ca)
}

func includesEndpoints(all, some string) bool {
	known := map[string]bool{}
	for text := range strings.SplitSeq(all, ",") {
		e, _ := ParseEndpoint(text) // the command reports an invalid one
		known[e.Address] = true
	}
	return !slices.ContainsFunc(strings.Split(some, ","), func(text string) bool {
		e, _ := ParseEndpoint(text)
		return !known[e.Address]
	})
}

// isOtherCA compares the CA file of the environment with a folder's own.
func isOtherCA(ownFile, file string) bool {
	own, _ := certs.Read(ownFile) // an unreadable file has no CA in common with any other
	theirs, _ := certs.Read(file)
	isOwn := func(ca *x509.Certificate) bool { return slices.ContainsFunc(own, ca.Equal) }
	if !slices.ContainsFunc(theirs, isOwn) {
		return true
	}
	// A bundle may have the CAs of several clusters. The client's certificate then decides.
	client, err := certs.Read(os.Getenv("SYNOD_CERT"))
	return err == nil && slices.ContainsFunc(theirs, func(ca *x509.Certificate) bool {
		return !isOwn(ca) && client[0].CheckSignatureFrom(ca) == nil
	})
}
