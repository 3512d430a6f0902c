package serve

import (
	"slices"
	"time"

	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/engine"
	"github.com/synodlab/synod/native/internal/health"
)

// publishConditions adds the conditions of the listeners to those of the node.
func (s *server) publishConditions(t *serverTLS) {
	engine.Of(s.node).AddConditions(func(set *health.Set) {
		set.Add(s.connectionLimits.condition())
		set.Add(t.expiryConditions(time.Now())...)
	})
}

func (s *serverTLS) expiryConditions(now time.Time) (set health.Set) {
	for _, files := range []*certs.Keeper{s.clientCerts, s.peerCerts} {
		if files == nil {
			continue
		}
		e, name := files.Expiry(), health.CertificateExpiring
		if now.After(e.End) {
			name = health.CertificateExpired
		}
		if e.Near(now) {
			set.Add(name.Saying("%s", e.Describe(now)).Advising("%s", e.Remedy()))
		}
	}
	return slices.Compact(set) // both ports often use the same files
}
