package setup

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// locateAdmin chooses the folders for a command about existing nodes.
func (p *plan) locateAdmin(isSet func(flag string) bool) {
	if inDir := filepath.Join(p.dir, adminFolder); isSet("dir") && exists(inDir) {
		p.Admin = cmp.Or(p.Admin, inDir)
	}
	p.Admin = cmp.Or(p.Admin, os.Getenv("SYNOD_CONFIG"), adminFolder)
	if !isSet("dir") {
		p.dir = parentOf(p.Admin)
	}
}

// placeSubject returns the node to move or rebuild, at the given host if there is one.
func (p *plan) placeSubject(hosts []string) (member, error) {
	at := indexOf(p.Old, p.subject)
	switch {
	case at < 0:
		return member{}, fmt.Errorf("the peers in %s do not include node %d", p.Admin, p.subject)
	case len(hosts) == 0:
		return p.Old[at], nil
	case len(hosts) > 1:
		return member{}, fmt.Errorf("name one host for node %d, not %d", p.subject, len(hosts))
	}
	m, err := parseHost(hosts[0])
	if err != nil {
		return m, fmt.Errorf("host %q: %w", hosts[0], err)
	}
	m.Number = p.subject
	m.Replica = p.Old[at].Replica
	m.port = cmp.Or(m.port, p.Old[at].port)
	others := slices.Delete(slices.Clone(p.Old), at, at+1)
	if _, err = placeMembers(others, m.Number, []string{m.Client()}); err != nil &&
		!cli.IsAdminFolder(p.Admin) {
		err = fmt.Errorf("%w; if that other node has moved too, first repeat its --move here", err)
	}
	return m, err
}

// moveCertificate renews a node's certificate for its new host.
func (p *plan) moveCertificate(ca *certs.Authority, m member) error {
	path := m.CertIn(p.Admin)
	lifetime := validity
	// An operator who has chosen a longer lifetime does not expect to renew within a year.
	if chain, err := certs.Read(path); err == nil {
		lifetime = max(lifetime, certs.Lifetime(chain[0]))
	}
	previous := p.Old[indexOf(p.Old, m.Number)]
	return ca.Move(path, previous.Host, m.Host, lifetimeUnder(ca, lifetime))
}

// move implements `synod init --move`.
func (p *plan) move(out io.Writer, hosts []string, isSet func(flag string) bool) error {
	if len(hosts) == 0 {
		return cli.BadInputf("name the new host, as in `synod init --move %d 10.0.0.5`", p.subject)
	}

	p.locateAdmin(isSet)
	if cli.IsFolder(p.Admin) && !cli.IsAdminFolder(p.Admin) {
		return p.moveOnMachine(out, hosts)
	}
	if err := p.readAdmin(isSet); err != nil {
		return cli.BadInput(err)
	}

	m, err := p.placeSubject(hosts)
	if err != nil {
		return cli.BadInput(err)
	}
	p.New = []member{m}

	ca, err := certs.OpenAuthority(p.Admin)
	if err != nil {
		return cli.Failed(err)
	}
	if err := p.moveCertificate(ca, m); err != nil {
		return cli.Failed(err)
	}

	updated := []string{p.Admin}
	// A folder with another key may belong to another cluster.
	if sameKey(m.CertIn(p.Admin), m.CertIn(p.Folder(m))) {
		if err := copyFile(m.CertIn(p.Admin), p.Folder(m)); err != nil {
			return cli.Failed(err)
		}
		updated = []string{p.Folder(m), p.Admin}
	}

	for _, dir := range updated {
		if err := moveInSettings(dir, m); err != nil {
			return cli.Failed(err)
		}
		fmt.Fprintln(out, "updated the certificate and the addresses in", dir)
	}

	return templates().ExecuteTemplate(out, "move.txt", p)
}

// moveOnMachine edits a folder without the CA, whose other settings may exist nowhere else.
func (p *plan) moveOnMachine(out io.Writer, hosts []string) (err error) {
	if _, p.Old, err = readCluster(p.Admin); err != nil {
		return cli.BadInput(err)
	}
	m, err := p.placeSubject(hosts)
	if err != nil {
		return cli.BadInput(err)
	}
	if err := moveInSettings(p.Admin, m); err != nil {
		return cli.Failed(err)
	}
	fmt.Fprintf(out, "The settings in %s now have node %d at %s.\n", p.Admin, m.Number, m.Client())
	chain, err := certs.Read(m.CertIn(p.Admin))
	if err == nil && chain[0].VerifyHostname(m.Host) != nil {
		fmt.Fprintf(out, "Warning: %s is not valid for %s yet. "+
			"Run the same command with the folder admin on the administrator's machine, and copy the new certificate here.\n",
			m.CertIn(p.Admin), m.Host)
	}
	return nil
}
