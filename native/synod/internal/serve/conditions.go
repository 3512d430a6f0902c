package serve

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/engine"
	"github.com/synodlab/synod/native/internal/health"
)

// publishConditions adds the conditions of the listeners to those of the node.
func (s *server) publishConditions(t *serverTLS) {
	engine.Of(s.node).AddConditions(func(set *health.Set) {
		set.Add(s.connectionLimits.condition())
		set.Add(t.conditions(time.Now())...)
	})
}

func (s *serverTLS) conditions(now time.Time) (set health.Set) {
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
	// The Keepers load their files together, so either one knows of all refusals.
	if files := cmp.Or(s.clientCerts, s.peerCerts); files != nil {
		if why := files.Refusal(); why != "" {
			set.Add(health.CertificateRefused.Saying("%s (%s)",
				health.CertificateRefused.New().What, strings.ReplaceAll(why, "\n", "; ")))
		}
	}
	return slices.Compact(set) // both ports often use the same files
}
