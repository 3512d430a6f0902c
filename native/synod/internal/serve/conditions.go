package serve

import (
	"cmp"
	"strings"
	"time"

	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/engine"
	"github.com/synodlab/synod/native/internal/health"
)

// publishConditions adds the conditions of the listeners to those of the node.
func (s *server) publishConditions(t *serverTLS) {
	n := engine.Of(s.node)
	n.AddConditions(func(set *health.Set) {
		set.Add(s.connectionLimits.condition())
		set.Add(t.conditions(time.Now(), len(n.Status().Members) > 1)...)
	})
}

func (s *serverTLS) conditions(now time.Time, hasPeers bool) (set health.Set) {
	var clients, peers certs.Expiry
	if s.clientCerts != nil {
		clients = s.clientCerts.Expiry()
	}
	if s.peerCerts != nil {
		peers = s.peerCerts.Expiry()
	}
	verifiesClients := s.requireClientCert && clients.InCAFile
	if clients == peers { // both ports often use the same files
		set.Add(expiryConditions(clients, verifiesClients || hasPeers, now)...)
	} else {
		set.Add(expiryConditions(clients, verifiesClients, now)...)
		set.Add(expiryConditions(peers, hasPeers, now)...)
	}
	// The Keepers load their files together, so either one knows of all refusals.
	if files := cmp.Or(s.clientCerts, s.peerCerts); files != nil {
		if why := files.Refusal(); why != "" {
			set.Add(health.CertificateRefused.Saying("%s (%s)",
				health.CertificateRefused.New().What, strings.ReplaceAll(why, "\n", "; ")))
		}
	}
	return set
}

// expiryConditions returns the conditions for certificates that end soon or have ended.
func expiryConditions(chain certs.Expiry, verifiedByNodes bool, now time.Time) (set health.Set) {
	for _, e := range chain.All() {
		if !e.Near(now) {
			continue
		}
		name := health.CertificateExpiring
		// Clients may know a path to their root that avoids an expired CA. A failing /healthz would
		// then take all nodes away from them at once. No path avoids the node's own certificate,
		// which often ends together with its CA's.
		if now.After(e.End) && (verifiedByNodes || e.End.Equal(chain.Leaf().End)) {
			name = health.CertificateExpired
		}
		set.Add(name.Saying("%s", e.Describe(now)).Advising("%s", e.Remedy()))
	}
	return set
}
