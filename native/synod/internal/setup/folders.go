package setup

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/template"
	"time"

	"go.yaml.in/yaml/v3"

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
	return template.Must(template.New("").Funcs(template.FuncMap{"sh": cli.ShellQuote,
		"abs": filepath.Abs, "program": os.Executable}).ParseFS(templateFiles, "templates/*"))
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
		return p.extendAdminSettings()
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
	subject := certs.Node(p.Cluster, uint8(m.Number), []string{m.Host})
	if err := ca.Issue(m.Name(), subject, validity); err != nil {
		return err
	}
	for name, mode := range map[string]os.FileMode{"ca.crt": 0o644, "revoked.crl": 0o644,
		m.Name() + ".crt": 0o644, m.Name() + ".key": 0o600} {
		data, err := os.ReadFile(filepath.Join(p.Admin, name))
		if err != nil {
			return err
		}
		if err := folder.WriteFile(filepath.Join(p.Folder(m), name), data, mode); err != nil {
			return err
		}
	}
	if err := os.Mkdir(filepath.Join(p.Folder(m), folder.StateDir), 0o755); err != nil {
		return err
	}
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

// extendAdminSettings adds the new nodes to the administrator's lists, and keeps the other settings
// and the comments.
func (p *plan) extendAdminSettings() error {
	file := filepath.Join(p.Admin, cli.FolderSettings)
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var document yaml.Node
	if err := yaml.Unmarshal(text, &document); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	for pair := range slices.Chunk(document.Content[0].Content, 2) {
		for _, m := range p.New {
			switch pair[0].Value {
			case "endpoint":
				appendItem(pair[1], m.Client())
			case "peers":
				appendItem(pair[1], fmt.Sprintf("%d=%s", m.Number, m.Peer()))
			}
		}
	}
	if text, err = yaml.Marshal(&document); err != nil {
		return err
	}
	return folder.WriteFile(file, text, 0o600)
}

// appendItem extends a list, which is a YAML sequence or has commas between its items.
func appendItem(list *yaml.Node, item string) {
	if list.Kind == yaml.SequenceNode {
		list.Content = append(list.Content,
			&yaml.Node{Kind: yaml.ScalarNode, Style: yaml.DoubleQuotedStyle, Value: item})
	} else {
		list.SetString(strings.TrimPrefix(list.Value+","+item, ","))
	}
}
