package admin

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/synodlab/synod/native/internal/engine/adminapi"
)

// chooseEndpointOf selects the endpoint of one particular node, whether or not it serves clients.
// Rival clusters can have nodes with the same number, so it refuses to guess between two.
func (f *memberFlags) chooseEndpointOf(ctx context.Context, node uint8) error {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	list := f.connection.endpoints.list
	findings, matches := make([]string, len(list)), make([]bool, len(list))
	var calls sync.WaitGroup
	for i, endpoint := range list {
		calls.Go(func() {
			switch a, err := sendMemberRequest(ctx, &f.connection, endpoint,
				&adminapi.MemberRequest{Op: "list"}); {
			case err != nil:
				findings[i] = endpoint + ": " + errorWithHint(err)
			case a.Self == nil:
				findings[i] = endpoint + " runs an older version"
			default:
				findings[i] = fmt.Sprintf("%s is node %d", endpoint, a.Self.Node)
				matches[i] = a.Self.Node == node
			}
		})
	}
	calls.Wait()
	found := 0
	for i := range list {
		if matches[i] {
			f.endpoint, found = list[i], found+1
		}
	}
	if found != 1 {
		return fmt.Errorf("exactly one address in --endpoint must answer as node %d:\n%s", node,
			strings.Join(findings, "\n"))
	}
	return nil
}
