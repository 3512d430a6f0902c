//go:build goclients

// Package goclients checks that a release of etcd's Go client still retries in the ways on which
// the redirection of clients depends. The script in this directory runs it.
package goclients

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// settleTime is the time after a cut by which a node turns its clients away.
const settleTime = 6 * time.Second

func withAndWithoutPassword(t *testing.T, test func(*testing.T, *cluster)) {
	t.Parallel()
	for _, user := range []string{"", "root"} {
		t.Run("user="+user, func(t *testing.T) {
			t.Parallel()
			test(t, startCluster(t, user))
		})
	}
}

// requireEvent writes the key "watched", and requires that as the next response of each watch.
func (c *cluster) requireEvent(watches []clientv3.WatchChan) {
	c.ok(c.direct[2].Put(c.within(time.Minute), "watched", ""))
	for i, watch := range watches {
		select {
		case r := <-watch:
			if len(r.Events) != 1 {
				c.t.Errorf("watch %d got %d events and the error %v", i, len(r.Events), r.Err())
			}
		case <-time.After(15 * time.Second):
			c.t.Fatalf("watch %d is silent", i)
		}
	}
}

func TestClientsLeaveAnIsolatedNode(t *testing.T) {
	withAndWithoutPassword(t, func(t *testing.T, c *cluster) {
		var watches []clientv3.WatchChan
		leases := map[*clientv3.Client]clientv3.LeaseID{}
		for i := range 12 {
			client := c.client([]int{1, 2, 3}[:2+i%2]...)
			lease, err := client.Grant(t.Context(), 10)
			c.ok(nil, err)
			c.ok(client.KeepAlive(t.Context(), lease.ID))
			leases[client] = lease.ID
			watches = append(watches, client.Watch(t.Context(), "watched"))
		}
		time.Sleep(time.Second)
		c.isolate(1)
		time.Sleep(settleTime)
		c.requireEvent(watches)
		const rounds = 20 // they outlast a lease that is not renewed
		for i := range rounds {
			for client, lease := range leases {
				c.ok(client.Put(c.within(3*time.Second), "counted", fmt.Sprint(i),
					clientv3.WithLease(lease)))
			}
			time.Sleep(500 * time.Millisecond)
		}
		c.reconnect(1)
		r, err := c.direct[1].Get(c.within(time.Minute), "counted")
		c.ok(nil, err)
		if got, want := int(r.Kvs[0].Version), rounds*len(leases); got != want {
			t.Errorf("%d puts were executed %d times", want, got)
		}
	})
}

func TestOnlyPlainWatchesOutlastTheLossOfTheLeader(t *testing.T) {
	withAndWithoutPassword(t, func(t *testing.T, c *cluster) {
		var watches []clientv3.WatchChan
		var calls sync.WaitGroup
		required := clientv3.WithRequireLeader(t.Context())
		for endpoints := 1; endpoints <= 3; endpoints++ {
			client := c.client([]int{1, 2, 3}[:endpoints]...)
			lease, err := client.Grant(t.Context(), 600)
			c.ok(nil, err)
			renewals, err := client.KeepAlive(required, lease.ID)
			c.ok(nil, err)
			<-renewals
			watches = append(watches, client.Watch(t.Context(), "watched"))
			strict := client.Watch(required, "watched")
			calls.Go(func() {
				last := <-strict
				for range renewals {
				}
				time.Sleep(2 * time.Second) // by then, the other nodes have noticed too
				_, put := client.Put(required, "refused", "")
				_, renewal := client.KeepAliveOnce(t.Context(), lease.ID)
				for i, err := range []error{last.Err(), put, renewal} {
					if !errors.Is(err, rpctypes.ErrNoLeader) {
						t.Errorf("with %d endpoints, call %d ended with %v", endpoints, i, err)
					}
				}
			})
		}
		c.isolate(1)
		c.isolate(2)
		ended := make(chan struct{})
		go func() { calls.Wait(); close(ended) }()
		select {
		case <-ended:
		case <-time.After(20 * time.Second):
			t.Fatal("some calls have not ended")
		}
		c.reconnect(1)
		c.reconnect(2)
		c.requireEvent(watches)
	})
}

func TestClientStaysIfRedirectionIsOff(t *testing.T) {
	t.Parallel()
	c := startCluster(t, "", "--redirect-clients=false")
	client := c.client(1, 2, 3)
	c.ok(client.Get(t.Context(), "connected"))
	c.isolate(1)
	time.Sleep(settleTime)
	for range 6 {
		if _, err := client.Put(c.within(3*time.Second), "key", ""); err != nil {
			return
		}
	}
	t.Error("no put failed at the isolated node")
}
