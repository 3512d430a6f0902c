package admin

import (
	"context"
	"fmt"
	"io"

	"github.com/synodlab/synod/native/internal/keychanges"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

// spaceOfVoters returns the store's size at an endpoint, and the smallest quota of the voters that
// answer. Any of them would raise the alarm, wherever the writes arrive. It returns the zero value
// if the endpoint does not list the members, and warns of each voter that does not answer.
func spaceOfVoters(ctx context.Context, connection *remote.Flags, endpoint string,
	log io.Writer) keychanges.Space {
	s, err := connection.AskMembers(ctx, endpoint, remote.AllButReplicas, remote.DownNodeTimeout,
		nil, nil)
	if err != nil {
		return keychanges.Space{}
	}

	space := keychanges.Space{Used: s.First.Self.QuotaUsed}
	for _, m := range s.BestInformed().Members {
		switch a := s.Answers[m.Node]; {
		case m.Role != "voter" || m.Witness:
		case a == nil:
			fmt.Fprintf(log, "synod: warning: node %d did not answer, and may have a smaller quota\n",
				m.Node)
		default:
			space.LimitTo(a.Self.Quota)
		}
	}
	return space
}
