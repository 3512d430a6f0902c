package status

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/synodlab/synod/native/internal/engine/adminapi"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

// A survey holds the answers of a cluster's nodes, and what the command has found on its machine.
type survey struct {
	*remote.Survey
	local localFiles
}

func listEndpoints(connection *remote.Flags) (endpoints []remote.EndpointResult) {
	for _, address := range connection.Endpoints.List {
		endpoints = append(endpoints, remote.EndpointResult{Address: address})
	}
	return endpoints
}

// surveyCluster queries the node at one endpoint, and then all other members and endpoints.
func (f *statusFlags) surveyCluster(ctx context.Context) (*survey, error) {
	first, err := f.connection.ChooseEndpoint(ctx)
	if err != nil {
		return nil, err
	}

	scope := remote.AllMembers
	if f.canStop != 0 {
		scope = func(m *adminapi.MemberLine) bool { return remote.AllButReplicas(m) || m.Node == f.canStop }
	}

	endpoints := listEndpoints(&f.connection)
	ask := func(limit time.Duration, failed map[uint8]error) (*survey, error) {
		answers, err := f.connection.AskMembers(ctx, first, scope, limit, failed, endpoints)
		if err != nil {
			return nil, err
		}
		return &survey{Survey: answers}, nil
	}

	began := time.Now()
	s, err := ask(remote.DownNodeTimeout, nil)
	if err != nil || time.Since(began) < remote.DownNodeTimeout {
		return s, err
	}

	// The first answers are old by now. New ones also show whether a slow node is still running.
	if s, err = ask(remote.RequestTimeout, s.Errs); err != nil {
		return nil, err
	}

	c := s.cluster(0)
	down := maps.Clone(s.Errs)
	for _, m := range c.Members {
		// A node whose peers relay a problem, such as a lack of connections, may never answer.
		troubled := m.Report != nil && len(m.Report.Conditions) > 0
		if c.Running().Has(m.Node) && !m.Answered && !troubled {
			delete(down, uint8(m.Node))
		}
	}
	if len(down) == len(s.Errs) {
		return s, nil
	}

	// A slow member's endpoint has timed out too, which says nothing about that endpoint.
	endpoints = slices.DeleteFunc(endpoints,
		func(e remote.EndpointResult) bool { return e.Err != nil })
	return ask(remote.RequestTimeout, down)
}
