package admin

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/synodlab/synod/native/internal/backupfile"
	"github.com/synodlab/synod/native/internal/engine/backup"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/snapfile"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

const (
	// backupCallTimeout limits each short call, so that a frozen node does not use up --timeout.
	backupCallTimeout = 20 * time.Second
	// briefReadTimeout limits the wait at a starting node, if the backup has another source to try.
	briefReadTimeout = 7 * time.Second
	// backupStallTimeout limits the wait for each part of a store. The first part takes longest,
	// because the node lays out the whole file before it.
	backupStallTimeout = 2 * time.Minute

	// Package etcd serves this metadata key and this method.
	allowStaleHeader   = "synod-allow-stale"
	reportBackupMethod = "/synod.Backups/Report"
)

var (
	errMayBeStale = errors.New("the node cannot confirm that it is up to date")
	errNotAGroup  = errors.New("the endpoint is not a node of package rsm")
)

// downloadFrom copies a backup from b.endpoint to out, verifies it, and completes b.
func (f *backupFlags) downloadFrom(ctx context.Context, b *backupInfo, out *backupOutput) error {
	if err := f.connection.AwaitLookup(ctx, b.endpoint); err != nil {
		return err
	}
	conn, err := f.connection.Connect(b.endpoint)
	if err != nil {
		return err
	}
	defer conn.Close()

	// Neither this call nor its login needs a leader or a write.
	brief, cancel := context.WithTimeout(ctx, backupCallTimeout)
	defer cancel()
	s, err := pb.NewMaintenanceClient(conn).Status(brief, &pb.StatusRequest{})
	if err == nil {
		b.isStore, b.cluster, b.revision = true, s.Header.GetClusterId(), s.Header.GetRevision()
		if err := f.checkCluster(*b); err != nil {
			return err
		}
		return f.downloadStore(ctx, conn, b, out)
	}

	if brief.Err() != nil {
		return fmt.Errorf("no answer within %v", backupCallTimeout)
	}
	if b.stale && b.isStore {
		return err
	}

	if groupErr := f.downloadGroup(ctx, b, out); !errors.Is(groupErr, errNotAGroup) {
		return groupErr
	}
	if code := status.Code(err); code == codes.Unimplemented ||
		strings.Contains(err.Error(), "server preface") {
		return fmt.Errorf("%s\nfor `synod serve`, use the client port",
			status.Convert(err).Message())
	}
	return err
}

// readTimeout returns how long to wait for a linearizable read. A starting node holds it until it has
// caught up, which is worth waiting for only if neither another node nor a stale copy would do.
func (f *backupFlags) readTimeout() time.Duration {
	if f.allowStale || len(f.connection.Endpoints.List) > 1 {
		return briefReadTimeout
	}
	return backupCallTimeout
}

// downloadStore copies the key-value store.
//
// A node without a leader also serves snapshots, and does not say so. A linearizable read therefore
// comes first. After it, that process has every write that was acknowledged before, even if it then
// loses its leader. The snapshot must come from the same process, so it must use the same
// connection. A proxy could still switch nodes, which the revision of the file would reveal.
func (f *backupFlags) downloadStore(ctx context.Context, conn *grpc.ClientConn, b *backupInfo,
	out *backupOutput) error {
	var confirmed net.Addr
	if b.stale {
		ctx = metadata.AppendToOutgoingContext(ctx, allowStaleHeader, "true")
	} else {
		brief, cancel := context.WithTimeout(ctx, f.readTimeout())
		defer cancel()
		var p peer.Peer
		r, err := pb.NewKVClient(conn).Range(brief,
			&pb.RangeRequest{Key: []byte{0}, CountOnly: true}, grpc.Peer(&p))
		if code := status.Code(err); code == codes.PermissionDenied {
			return errors.New("permission denied: a backup requires the root role")
		} else if err != nil {
			return fmt.Errorf("%w: %s", errMayBeStale, status.Convert(err).Message())
		}
		confirmed = p.LocalAddr
		b.cluster, b.revision = r.Header.GetClusterId(), r.Header.GetRevision()
	}

	if err := receiveSnapshot(ctx, conn, confirmed, b.cluster, out); err != nil ||
		out.file == nil {
		return err
	}
	if err := out.sync(); err != nil {
		return err
	}

	_, held, err := snapfile.Read(out.file, out.bytes, snapfile.Options{SkipKeys: true},
		node.NewBuilder())
	if errors.As(err, new(*fs.PathError)) {
		out.err = err // the local disk has failed, not the node
	}
	if err != nil {
		return err
	}
	if !b.stale && held.Store.Revision < b.revision {
		return fmt.Errorf("%w: it sent revision %d, but the cluster has reached %d", errMayBeStale,
			held.Store.Revision, b.revision)
	}

	b.revision = held.Store.Revision
	b.description = fmt.Sprintf("revision %d of cluster %016x: %sversions %d, leases %d, bytes %d",
		b.revision, b.cluster, describeKeys(ctx, conn, b.revision), held.Versions,
		held.Store.Leases, out.bytes)
	return nil
}

// describeKeys returns the number of keys at a revision as a part of a description, or "". It asks
// the node, because counting them in the file would take memory for each.
func describeKeys(ctx context.Context, conn *grpc.ClientConn, revision int64) string {
	ctx, cancel := context.WithTimeout(ctx, backupCallTimeout)
	defer cancel()
	r, err := pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{
		Key:          []byte{0},
		RangeEnd:     []byte{0},
		Revision:     revision,
		CountOnly:    true,
		Serializable: true,
	})
	if err != nil { // the revision may have been compacted since, which does not harm the backup
		return ""
	}
	return fmt.Sprintf("keys %d, ", r.Count)
}

// receiveSnapshot copies a snapshot to w, verifies its checksum on the way, and labels it with its
// cluster. Unless confirmed is nil, it is the local address of the connection that the snapshot
// must use.
func receiveSnapshot(ctx context.Context, conn *grpc.ClientConn, confirmed net.Addr, cluster uint64,
	w io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stall := time.AfterFunc(backupStallTimeout, cancel)
	defer stall.Stop()

	stream, err := pb.NewMaintenanceClient(conn).Snapshot(ctx, &pb.SnapshotRequest{})
	if err != nil {
		return err
	}
	// Compare the pointers, because all connections to a Unix socket have equal addresses.
	if p, ok := peer.FromContext(stream.Context()); confirmed != nil &&
		(!ok || p.LocalAddr != confirmed) {
		return fmt.Errorf("%w: the connection was interrupted", errMayBeStale)
	}

	sum := sha256.New()
	tail := []byte(nil)
	for {
		part, err := stream.Recv()
		switch stalled := !stall.Stop(); {
		case stalled:
			return fmt.Errorf("the node sent nothing for %v", backupStallTimeout)
		case err == io.EOF && !bytes.Equal(tail, sum.Sum(nil)):
			return snapfile.ErrWrongSum
		case err == io.EOF:
			label := backupfile.Label(cluster)
			sum.Write(label)
			_, err := w.Write(sum.Sum(label))
			return err
		case err != nil:
			return err
		}

		tail = append(tail, part.Blob...)
		summed := max(len(tail)-sha256.Size, 0)
		if _, err := io.MultiWriter(sum, w).Write(tail[:summed]); err != nil {
			return err
		}
		tail = append(tail[:0], tail[summed:]...)
		stall.Reset(backupStallTimeout)
	}
}

// reportBackup tells a node that its backup is verified and durable, for synod_backups_total. It
// logs in again, because the first token may have expired during a long download.
func (f *backupFlags) reportBackup(ctx context.Context, log io.Writer, endpoint string) {
	ctx, cancel := context.WithTimeout(ctx, backupCallTimeout)
	defer cancel()
	conn, err := f.connection.Connect(endpoint)
	if err == nil {
		defer conn.Close()
		err = conn.Invoke(ctx, reportBackupMethod, new(emptypb.Empty), new(emptypb.Empty))
	}
	if err != nil {
		fmt.Fprintf(log, "synod: the backup is complete, but %s has not counted it: %s\n", endpoint,
			remote.ErrorWithHint(err))
	}
}

// downloadGroup copies the state of a program that is built on package rsm, and verifies it on the
// way. Such a node refuses by itself if it cannot confirm that it is up to date.
func (f *backupFlags) downloadGroup(ctx context.Context, b *backupInfo, out *backupOutput) error {
	address, config, err := f.connection.AddressAndTLSConfig(b.endpoint)
	if err != nil {
		return err
	}
	if strings.HasPrefix(address, "unix://") {
		return errNotAGroup
	}

	url := "http://" + address + backup.Path
	if config != nil {
		url = "https://" + address + backup.Path
	}
	switch {
	case b.stale:
		url += "?" + backup.StaleQuery
	case !f.allowStale: // that flag is the way to save a node's own state, even if it is wrong
		url += "?" + backup.ForwardQuery
	}

	transport := &http.Transport{
		TLSClientConfig:     config,
		TLSHandshakeTimeout: backupCallTimeout,
		DialContext:         remote.Dial,
		ForceAttemptHTTP2:   true,
	}
	defer transport.CloseIdleConnections()

	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return f.connection.ExplainDistrust(err)
	}
	defer response.Body.Close()

	switch response.StatusCode {
	case http.StatusOK:
	case http.StatusNotFound, http.StatusMethodNotAllowed:
		return errNotAGroup
	default:
		reason, _ := io.ReadAll(io.LimitReader(response.Body, 1024)) // the status may have to do
		err := fmt.Errorf("%s: %s", response.Status, strings.TrimSpace(string(reason)))
		if response.Header.Get(backup.MayBeStaleHeader) != "" {
			err = fmt.Errorf("%w: %w", errMayBeStale, err)
		}
		return err
	}

	r, err := backup.NewReader(io.TeeReader(response.Body, out))
	if err != nil {
		return err
	}
	h := r.Header
	b.cluster = binary.BigEndian.Uint64(h.Cluster[:])
	b.revision = int64(h.Slot)
	b.description = h.String()
	if err := f.checkCluster(*b); err != nil {
		return err
	}

	if _, err := io.Copy(io.Discard, r); err != nil {
		return err
	}
	return out.sync()
}
