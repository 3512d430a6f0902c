package ctl

import (
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"go.etcd.io/etcd/client/pkg/v3/logutil"
	"go.etcd.io/etcd/client/pkg/v3/srv"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/pkg/v3/cobrautl"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/grpclog"

	"github.com/synodlab/synod/native/synod/internal/cli"
)

// This file connects the commands that are not etcdctl's own. etcdctl does not export its client.

// reconnectParams keep the attempts to reconnect frequent. gRPC's usual delay grows with the length
// of an outage, so a lock could expire although its cluster had returned in time.
var reconnectParams = grpc.ConnectParams{
	Backoff: backoff.Config{
		BaseDelay:  100 * time.Millisecond,
		Multiplier: backoff.DefaultConfig.Multiplier,
		Jitter:     backoff.DefaultConfig.Jitter,
		MaxDelay:   250 * time.Millisecond,
	},
	MinConnectTimeout: 20 * time.Second, // gRPC's default
}

// newClient connects and logs in as etcdctl would with the flags of a detached command.
func (f *ctlFlags) newClient(flags *pflag.FlagSet,
	options ...grpc.DialOption) (*clientv3.Client, error) {
	spec, err := f.clientSpec(flags)
	if err != nil {
		return nil, cli.Failed(err)
	}

	if f.debug {
		grpclog.SetLoggerV2(grpclog.NewLoggerV2WithVerbosity(os.Stderr, io.Discard, io.Discard, 4))
	}
	log, err := logutil.CreateDefaultZapLogger(zap.InfoLevel)
	if err != nil {
		return nil, cli.Failed(err)
	}

	config, err := clientv3.NewClientConfig(spec, log)
	if err != nil {
		return nil, badArgs(err)
	}
	config.DialOptions = append(config.DialOptions, grpc.WithConnectParams(reconnectParams))
	config.DialOptions = append(config.DialOptions, options...)
	client, err := clientv3.New(*config)
	if err != nil {
		return nil, &cli.Exit{Code: cobrautl.ExitBadConnection, Err: err}
	}
	return client, nil
}

func (f *ctlFlags) clientSpec(flags *pflag.FlagSet) (_ *clientv3.ConfigSpec, err error) {
	spec := &clientv3.ConfigSpec{
		KeepAliveTime:      f.keepAliveTime,
		KeepAliveTimeout:   f.keepAliveTimeout,
		MaxCallSendMsgSize: f.maxRequestBytes,
		MaxCallRecvMsgSize: f.maxResponseBytes,
		Secure: &clientv3.SecureConfig{
			InsecureTransport:  f.plaintext,
			InsecureSkipVerify: f.skipVerify,
		},
	}

	// The endpoints come first, because finding them settles the certificates and the login.
	if spec.Endpoints, err = f.discoverEndpoints(); err != nil {
		return nil, err
	}
	if len(spec.Endpoints) == 0 {
		spec.Endpoints, _ = flags.GetStringSlice("endpoints") // detach has defined it
	}
	spec.DialTimeout, _ = flags.GetDuration("dial-timeout") // likewise

	spec.Secure.Cacert = f.connection.CertFiles.CA
	spec.Secure.Cert = f.connection.CertFiles.Cert
	spec.Secure.Key = f.connection.CertFiles.Key
	if !f.insecureDiscovery {
		spec.Secure.ServerName = f.discoveryDomain
	}

	if err := f.readLoginPassword(flags); err != nil {
		return nil, err
	}
	name, password := f.connection.UserAndPassword()
	spec.Auth = &clientv3.AuthConfig{Username: name, Password: password}
	return spec, nil
}

// discoverEndpoints returns the endpoints in the SRV records of --discovery-srv, if that is set.
func (f *ctlFlags) discoverEndpoints() ([]string, error) {
	if f.discoveryDomain == "" {
		return nil, nil
	}
	found, err := srv.GetClient("etcd-client", f.discoveryDomain, f.discoveryName)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(found.Endpoints, func(endpoint string) bool {
		return !f.insecureDiscovery && strings.HasPrefix(endpoint, "http://")
	}), nil
}

// commandTimeout returns the time limit for one request of a detached command.
func commandTimeout(flags *pflag.FlagSet) time.Duration {
	limit, _ := flags.GetDuration("command-timeout") // detach has defined it
	return limit
}
