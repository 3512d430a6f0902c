package setup

import (
	"bytes"
	"embed"
	"errors"
	"os"
	"path/filepath"
	"text/template"
	"time"

	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/folder"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

const (
	validity = 365 * 24 * time.Hour
	// adminUser is the name in the administrator's certificate. With authentication, that is also
	// the user's name, so enabling it does not lock the administrator out.
	adminUser = "root"
)

//go:embed templates
var templateFiles embed.FS

func templates() *template.Template {
	return template.Must(template.New("").Funcs(template.FuncMap{
		"sh":      cli.ShellQuote,
		"abs":     filepath.Abs,
		"program": os.Executable,
	}).ParseFS(templateFiles, "templates/*"))
}

// write creates the folders. If that fails, it removes them, so that the command can be repeated.
func (p *plan) write() (err error) {
	if err := os.MkdirAll(p.dir, 0o755); err != nil {
		return err
	}

	var folders []string
	if !p.Add {
		folders = append(folders, p.Admin, filepath.Join(p.Admin, "backups"))
	}
	for _, m := range p.New {
		folders = append(folders, p.Folder(m))
	}

	var created []string
	defer func() {
		for i := 0; err != nil && i < len(created); i++ {
			err = errors.Join(err, os.RemoveAll(created[i]))
		}
	}()
	for _, dir := range folders {
		// Mkdir fails if the folder exists, so only this run's own folders are ever removed.
		if err := os.Mkdir(dir, 0o700); err != nil {
			return err
		}
		created = append(created, dir)
	}

	ca, err := p.authority()
	if err != nil {
		return err
	}
	for _, m := range p.New {
		if err := p.writeNode(ca, m); err != nil {
			return err
		}
	}

	if p.Add {
		return cli.EditSettings(p.Admin, func(e cli.Editor) { appendMembers(e, p.New) })
	}
	return writeSettings(p.Admin, "admin.yaml", p)
}

// authority returns the cluster's CA. For a new cluster, it creates the CA, an empty revocation
// list and the administrator's certificate.
func (p *plan) authority() (*certs.Authority, error) {
	if p.Add {
		return certs.OpenAuthority(p.Admin)
	}
	ca, err := certs.NewAuthority(p.Admin, certs.AuthorityName(p.Cluster))
	if err != nil {
		return nil, err
	}
	return ca, ca.Issue(adminUser, certs.Subject{Name: adminUser}, validity)
}

// writeNode fills a node's folder. The settings come last, so an incomplete folder cannot be used.
func (p *plan) writeNode(ca *certs.Authority, m member) error {
	if err := p.issue(ca, m); err != nil {
		return err
	}
	if err := p.copyCredentials(m); err != nil {
		return err
	}
	if err := os.Mkdir(filepath.Join(p.Folder(m), folder.StateDir), 0o755); err != nil {
		return err
	}
	return p.writeNodeSettings(m)
}

func (p *plan) issue(ca *certs.Authority, m member) error {
	subject := certs.Node(p.Cluster, uint8(m.Number), []string{m.Host})
	return ca.Issue(m.Name(), subject, lifetimeUnder(ca, validity))
}

// lifetimeUnder shortens the lifetime of a new certificate that would outlast its CA.
func lifetimeUnder(ca *certs.Authority, wanted time.Duration) time.Duration {
	return min(wanted, max(time.Until(ca.Expires())-time.Minute, time.Minute))
}

func (p *plan) copyCredentials(m member) error {
	for _, file := range []string{
		filepath.Join(p.Admin, "ca.crt"),
		listIn(p.Admin),
		m.keyIn(p.Admin),
		m.CertIn(p.Admin),
	} {
		if err := copyFile(file, p.Folder(m)); err != nil {
			return err
		}
	}
	return nil
}

func (p *plan) writeNodeSettings(m member) error {
	return writeSettings(p.Folder(m), "node.yaml", struct {
		*plan
		member
	}{p, m})
}

func writeSettings(dir, templateName string, values any) error {
	var text bytes.Buffer
	if err := templates().ExecuteTemplate(&text, templateName, values); err != nil {
		return err
	}
	return folder.WriteFile(filepath.Join(dir, cli.FolderSettings), text.Bytes(), 0o600)
}
