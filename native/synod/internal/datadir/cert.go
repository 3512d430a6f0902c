package datadir

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// certFlags are the flags of `synod cert`.
type certFlags struct {
	dir, cluster, peers string
	days                int
}

// CertCommand returns `synod cert`.
func CertCommand() *cobra.Command {
	var f certFlags
	c := &cobra.Command{
		Use:   "cert",
		Short: "Make certificates for a cluster: a small authority of its own",
		Long: `Make certificates for a cluster: a small authority of its own.

For a first cluster, one command makes them all, on a machine that you trust:

  synod cert cluster --cluster demo --peers 1=10.0.0.1:2380,2=10.0.0.2:2380,3=10.0.0.3:2380

  certs/ca.crt                    the authority: everybody gets this file
  certs/ca.key                    its key: whoever has it can be any node and any client, so it
                                  stays where it is
  certs/node-1.crt, node-1.key    for node 1, and so on
  certs/client.crt, client.key    for etcdctl, 'synod member', and programs

Copy ca.crt and the two files of each node to its machine, and name them at its start:

  synod serve --cert-file node-1.crt --key-file node-1.key --trusted-ca-file ca.crt ...

Clients have their three files, too:

  etcdctl --endpoints https://10.0.0.1:2379 --cacert ca.crt --cert client.crt --key client.key \
    put greeting hello

A node's certificate says of which cluster and node it is, and other nodes take no other. Keys
are readable by their owner alone, and no file is overwritten, but for what 'renew' makes: the
same certificate with a new end. A node uses it as soon as the file is in its place.`,
		Example: `  synod cert cluster --peers 1=10.0.0.1:2380,2=10.0.0.2:2380,3=10.0.0.3:2380
  synod cert node 4 10.0.0.4 node4.example
  synod cert client alice
  synod cert show certs/node-1.crt
  synod cert renew certs/node-1.crt`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return cli.BadInputf("there is no command %q; `synod cert --help` lists them",
					"cert "+args[0])
			}
			return nil
		},
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	flags := c.PersistentFlags()
	flags.StringVar(&f.dir, "dir", "certs", "`DIR` of the authority and its certificates")
	flags.StringVar(&f.cluster, "cluster", "synod", "`NAME` of the cluster, as in 'synod serve'")
	flags.IntVar(&f.days, "days", 365,
		"how many `DAYS` a certificate lasts; an authority lasts ten years")
	whole := f.command("cluster --peers 1=HOST:PORT,...", "Make an authority, a certificate for "+
		"each node, and one for clients", cli.NoArgs, f.makeCluster)
	whole.Flags().StringVar(&f.peers, "peers", "", "the nodes, as `1=HOST:PORT,2=...`")
	c.AddCommand(whole,
		f.command("ca", "Make an authority", cli.NoArgs, func(io.Writer, []string) error {
			_, err := certs.NewAuthority(f.dir, "authority of "+f.cluster)
			return err
		}),
		f.command("node NUMBER HOST...", "Make the certificate of a node that is reached at these "+
			"names and addresses", cobra.MinimumNArgs(2), f.makeNode),
		f.command("client NAME", "Make a certificate for a client", cli.OneArg("a name"),
			f.makeClient),
		f.command("renew FILE...", "Make certificates last longer, with the same keys",
			cobra.MinimumNArgs(1), f.renew),
		f.command("revoke [FILE...]",
			"Add certificates to the revocation list, and create the list "+
				"if it does not exist", cobra.ArbitraryArgs, f.revoke),
		f.command("show FILE...", "Show for whom certificates are, and until when",
			cobra.MinimumNArgs(1), show))
	return c
}

func (f *certFlags) command(use, short string, args cobra.PositionalArgs,
	run func(out io.Writer, args []string) error) *cobra.Command {
	return &cobra.Command{Use: use, Short: short,
		Args: func(c *cobra.Command, given []string) error {
			err := args(c, given)
			if ended := (*cli.Exit)(nil); err == nil || errors.As(err, &ended) {
				return err
			}
			return cli.BadInputf("`synod cert %s` is expected", use)
		},
		RunE: func(c *cobra.Command, given []string) error {
			if f.days < 1 || time.Duration(f.days)*day > certs.AuthorityLife {
				return cli.BadInputf("--days %d: from 1 to 3650 is expected", f.days)
			}
			if f.cluster == "" || len(f.cluster) > node.MaxNameBytes {
				return cli.BadInputf("--cluster %q: a name of 1 to %d bytes is expected",
					f.cluster, node.MaxNameBytes)
			}
			return cli.BadInput(run(c.OutOrStdout(), given))
		}}
}

const day = 24 * time.Hour

func (f *certFlags) life() time.Duration { return time.Duration(f.days) * day }

func (f *certFlags) makeCluster(out io.Writer, _ []string) error {
	peers, err := cli.ParseAddresses("--peers", f.peers)
	if err != nil {
		return err
	}
	if len(peers) == 0 {
		return errors.New("--peers is missing: where the nodes are, as for 'synod serve'")
	}
	for _, address := range peers {
		if host := cli.HostOf(address); !certs.IsHost(host) {
			return fmt.Errorf("--peers: %q: %w", host, errHost)
		}
	}
	a, err := certs.NewAuthority(f.dir, "authority of "+f.cluster)
	if err != nil {
		return err
	}
	for id := range paxos.NodeID(paxos.MaxNodes) {
		if address, found := peers[id]; found {
			if err := f.issueNode(a, uint8(id), []string{cli.HostOf(address)}); err != nil {
				return err
			}
		}
	}
	if err := a.Issue("client", certs.Subject{Name: "client"}, f.life()); err != nil {
		return err
	}
	fmt.Fprintf(out, "%s has the certificates; `synod cert --help` says who gets which\n", f.dir)
	return nil
}

func (f *certFlags) issueNode(a *certs.Authority, number uint8, hosts []string) error {
	subject := certs.Node(f.cluster, number, hosts)
	return a.Issue("node-"+strconv.Itoa(int(number)), subject, f.life())
}

var errHost = errors.New("a name like node1.example or an IP address is expected, without a port")

func (f *certFlags) makeNode(out io.Writer, args []string) error {
	number, err := strconv.Atoi(args[0])
	if err != nil || number < 1 || number >= paxos.MaxNodes {
		return fmt.Errorf("%q: the number of a node, from 1 to %d, is expected", args[0],
			paxos.MaxNodes-1)
	}
	for _, host := range args[1:] {
		if !certs.IsHost(host) {
			return fmt.Errorf("%q: %w", host, errHost)
		}
	}
	a, err := f.authority()
	if err != nil {
		return err
	}
	if err := f.issueNode(a, uint8(number), args[1:]); err != nil {
		return err
	}
	return f.tell(out, "node-"+args[0])
}

func (f *certFlags) makeClient(out io.Writer, args []string) error {
	// On Windows NUL is a device, and a:b a hidden part of the file a: neither is local.
	if name := args[0]; name != filepath.Base(name) || strings.HasPrefix(name, ".") ||
		!filepath.IsLocal(name) || name == "ca" || strings.HasPrefix(name, "node-") {
		return fmt.Errorf("%q: a name is expected that can be that of a file, and is not ca or "+
			"node-…", name)
	}
	a, err := f.authority()
	if err != nil {
		return err
	}
	if err := a.Issue(args[0], certs.Subject{Name: args[0]}, f.life()); err != nil {
		return err
	}
	return f.tell(out, args[0])
}

// tell prints which files there are now.
func (f *certFlags) tell(out io.Writer, name string) error {
	path := filepath.Join(f.dir, name)
	_, err := fmt.Fprintf(out, "%s.crt, and its key, %s.key\n", path, path)
	return err
}

func (f *certFlags) authority() (*certs.Authority, error) {
	a, err := certs.OpenAuthority(f.dir)
	if err != nil {
		return nil, fmt.Errorf("there is no authority in %s that could sign, `synod cert ca` "+
			"makes one: %w", f.dir, err)
	}
	return a, nil
}

func (f *certFlags) renew(_ io.Writer, args []string) error {
	a, err := f.authority()
	if err != nil {
		return err
	}
	for _, path := range args {
		if err := a.Renew(path, f.life()); err != nil {
			return err
		}
	}
	return nil
}

func (f *certFlags) revoke(out io.Writer, args []string) error {
	a, err := f.authority()
	if err != nil {
		return err
	}
	list, err := a.Revoke(args)
	if err == nil {
		fmt.Fprintf(out, "Copy %s to the --client-crl-file of every node.\n", list)
	}
	return err
}

func show(out io.Writer, args []string) error {
	for _, path := range args {
		all, err := certs.Read(path)
		if err != nil {
			return err
		}
		for _, cert := range all {
			showCertificate(out, path, cert)
		}
	}
	return nil
}

func showCertificate(out io.Writer, path string, cert *x509.Certificate) {
	left := time.Until(cert.NotAfter)
	state := fmt.Sprintf("%d days left", left/day)
	switch {
	case left < 0:
		state = "expired"
	case time.Now().Before(cert.NotBefore):
		state = "not valid yet"
	}
	fmt.Fprintf(out, "%s: %s\n  from    %s\n  until   %s, %s\n", path, cert.Subject.CommonName,
		cert.Issuer.CommonName, cert.NotAfter.UTC().Format(time.DateTime), state)
	names := slices.Clone(cert.DNSNames)
	for _, ip := range cert.IPAddresses {
		names = append(names, ip.String())
	}
	if len(names) > 0 {
		fmt.Fprintf(out, "  serves  %s\n", strings.Join(names, " "))
	}
	for _, uri := range cert.URIs {
		fmt.Fprintf(out, "  is      %s\n", uri)
	}
}
