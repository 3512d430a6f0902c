package admin

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

const quotaPollInterval = 250 * time.Millisecond

var errNoSpaceToMeasure = errors.New(
	"the store is too close to its quota; lower --keys or --value-bytes, or discard the history of all keys with `synod ctl compact REVISION`, using the revision in `synod status`")

// A putBudget keeps a benchmark from filling the quota, which would stop the writes of all clients
// or cost them their history. A nil budget allows any number of puts.
type putBudget struct {
	ceiling            int64 // the size that the store may reach
	putBytes, keyBytes int64 // the cost of a put, and that of creating and deleting a key
	keys, inFlight     int64
	started, allowed   atomic.Int64
	exhausted          bool
}

// take reports whether another put may start, and counts it.
func (b *putBudget) take() bool {
	if b == nil {
		return true
	}
	b.exhausted = b.exhausted || b.started.Add(1) > b.allowed.Load()
	return !b.exhausted
}

func (b *putBudget) isExhausted() bool { return b != nil && b.exhausted }

// update sets the budget from the store's size, which includes at least the given number of puts.
func (b *putBudget) update(used, applied int64) {
	free := b.ceiling - used
	withAllKeys := (free - b.keys*b.keyBytes) / b.putBytes
	withAKeyEach := (free - applied*b.keyBytes) / (b.putBytes + b.keyBytes)
	b.allowed.Store(applied + max(withAllKeys, withAKeyEach))
}

// watchQuota gives l a budget. Until ctx ends, it adapts that to compactions and to other writers.
func (l *loadGenerator) watchQuota(ctx context.Context, endpoint string) error {
	address, config, err := l.AddressAndTLSConfig(endpoint)
	if err != nil {
		return err
	}

	gauge := newQuotaGauge(address, config)
	used, quota, err := gauge.read(ctx)
	// Another node may have a smaller quota. The page's port does not answer this question.
	s, failure := l.AskMembers(ctx, endpoint, remote.AllButReplicas, remote.DownNodeTimeout, nil, nil)
	if failure == nil {
		for _, a := range s.Answers {
			if a.Self.Quota > 0 && (quota <= 0 || a.Self.Quota < quota) {
				used = max(used, a.Self.QuotaUsed)
				quota = a.Self.Quota
			}
		}
	}
	if quota <= 0 {
		return err
	}

	key := int64(len(l.nextKey))
	b := &putBudget{
		// Stay below the warning at 80% if possible, and always below early compaction at 95%.
		ceiling:  max(quota/100*79, (used+quota/100*95)/2),
		putBytes: node.QuotaNeeded(kv.Stats{Versions: 1, Bytes: key + int64(l.valueBytes)}),
		keyBytes: node.QuotaNeeded(kv.Stats{Versions: 1, Keys: 1, Bytes: key}),
		keys:     int64(l.keyCount),
		inFlight: int64(l.maxInFlight),
	}
	b.update(used, 0)

	l.budget = b
	go b.follow(ctx, gauge)
	return nil
}

func (b *putBudget) follow(ctx context.Context, gauge quotaGauge) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(quotaPollInterval):
		}
		applied := max(b.started.Load()-b.inFlight, 0)
		if used, _, err := gauge.read(ctx); err == nil { // otherwise the budget stays as it is
			b.update(used, applied)
		}
	}
}

// A quotaGauge reads a node's metrics, which every port that has /kv serves without a login.
type quotaGauge struct {
	client *http.Client
	url    string
}

func newQuotaGauge(address string, config *tls.Config) quotaGauge {
	transport := &http.Transport{TLSClientConfig: config, DisableCompression: true}
	transport.DialContext = remote.Dial
	if path, ok := strings.CutPrefix(address, "unix://"); ok {
		address = "localhost"
		transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", path)
		}
	}
	scheme := "http://"
	if config != nil {
		scheme = "https://"
	}
	return quotaGauge{
		&http.Client{Transport: transport, Timeout: remote.RequestTimeout},
		scheme + address + "/metrics",
	}
}

func (g quotaGauge) read(ctx context.Context) (used, quota int64, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, g.url, nil)
	if err != nil {
		return 0, 0, err
	}
	response, err := g.client.Do(request)
	if err != nil {
		return 0, 0, err
	}
	defer response.Body.Close()

	wanted := map[string]*int64{
		"synod_quota_used_bytes":          &used,
		"etcd_server_quota_backend_bytes": &quota,
	}
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		name, text, _ := strings.Cut(lines.Text(), " ")
		if value, err := strconv.ParseFloat(text, 64); err == nil && wanted[name] != nil {
			*wanted[name] = int64(value)
			delete(wanted, name)
		}
	}

	if len(wanted) > 0 {
		return 0, 0, fmt.Errorf("%s does not report the use of the quota", g.url)
	}
	return used, quota, nil
}
