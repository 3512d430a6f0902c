package ctl

import (
	"net"
	"slices"
	"sync/atomic"

	"google.golang.org/grpc/balancer"
	"google.golang.org/grpc/balancer/pickfirst"
	"google.golang.org/grpc/balancer/roundrobin"
	"google.golang.org/grpc/resolver"

	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

// This file adapts etcd's client to proxies and to slow name servers. etcdctl accepts no options
// for gRPC, so the only way in is the balancing policy that the client selects by name.

// etcdctlEndpoints holds the list that etcdctl has received. It is nil in other commands.
var etcdctlEndpoints atomic.Pointer[[]string]

// gRPC allows a policy to be registered only during initialization.
func init() {
	balancer.Register(adaptingBuilder{balancer.Get(roundrobin.Name)})
}

// adaptingBuilder takes the place of the policy round_robin.
type adaptingBuilder struct{ balancer.Builder }

// Build implements balancer.Builder.
func (b adaptingBuilder) Build(conn balancer.ClientConn,
	options balancer.BuildOptions) balancer.Balancer {
	list := etcdctlEndpoints.Load()
	switch {
	case list == nil:
		return b.Builder.Build(conn, options)
	// gRPC uses a proxy only if that applies to the first endpoint. All endpoints then have the
	// proxy's address, so round_robin would take them for duplicates, and keep a random one.
	case remote.ProxyFor((*list)[0]) != nil:
		inOrder := balancer.Get(pickfirst.Name).Build(conn, options)
		return adaptingBalancer{
			inOrder,
			func(all []resolver.Endpoint) {
				restoreServerNames(all, *list)
			},
		}
	}
	return adaptingBalancer{b.Builder.Build(conn, options), addSlowAnswers}
}

// adaptingBalancer passes a modified copy of the endpoints to another balancer.
type adaptingBalancer struct {
	balancer.Balancer
	modify func([]resolver.Endpoint)
}

// UpdateClientConnState implements balancer.Balancer.
func (b adaptingBalancer) UpdateClientConnState(state balancer.ClientConnState) error {
	all := slices.Clone(state.ResolverState.Endpoints)
	for i := range all {
		all[i].Addresses = slices.Clone(all[i].Addresses)
	}
	b.modify(all)
	state.ResolverState.Endpoints = all
	return b.Balancer.UpdateClientConnState(state)
}

// restoreServerNames gives back the names that gRPC drops for a proxy. Without them, it checks each
// certificate against the name of the first endpoint.
func restoreServerNames(all []resolver.Endpoint, list []string) {
	// A client with one endpoint already has the right name. That endpoint may not be in the list,
	// because --cluster makes a client for each member.
	if len(all) == 1 || len(all) != len(list) {
		return
	}
	for i := range all {
		named, _ := cli.ParseEndpoint(list[i]) // the list has been validated
		for j := range all[i].Addresses {
			if address := &all[i].Addresses[j]; address.ServerName == "" {
				address.ServerName = named.Address
			}
		}
	}
}

// addSlowAnswers spares the client a second slow lookup. The IP addresses come after the name, so
// gRPC tries them only if the name does not lead to a connection at once.
func addSlowAnswers(all []resolver.Endpoint) {
	for i := range all {
		named := all[i].Addresses[0]
		host, port, _ := net.SplitHostPort(named.Addr) // a Unix socket has no answer
		for _, ip := range remote.SlowAnswer(host) {
			address := named
			address.Addr = net.JoinHostPort(ip, port)
			all[i].Addresses = append(all[i].Addresses, address)
		}
	}
}
