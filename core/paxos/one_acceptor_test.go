package paxos

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestTheReplicaAndTheSearchAskOneAcceptor reads the source: the exhaustive search runs Prepare and
// Accept of an Acceptor, a node runs a Replica, and both must go by the same judgement.
func TestTheReplicaAndTheSearchAskOneAcceptor(t *testing.T) {
	calls := map[string][]string{} // by the method that is called, who calls it
	var raises []string            // who writes the promised ballot
	files, err := filepath.Glob("*.go")
	require.NoError(t, err)
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		require.NoError(t, err)
		for _, d := range file.Decls {
			f, ok := d.(*ast.FuncDecl)
			if !ok || f.Body == nil {
				continue
			}
			ast.Inspect(f.Body, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.CallExpr:
					if s, ok := n.Fun.(*ast.SelectorExpr); ok {
						calls[s.Sel.Name] = append(calls[s.Sel.Name], f.Name.Name)
					}
				case *ast.AssignStmt:
					for _, to := range n.Lhs {
						if s, ok := to.(*ast.SelectorExpr); ok && s.Sel.Name == "promised" &&
							name != "proposer.go" { // there it is who promised
							raises = append(raises, f.Name.Name)
						}
					}
				}
				return true
			})
		}
	}
	require.Equal(t, []string{"promise"}, raises)
	for judge, by := range map[string][]string{
		"judgePrepare": {"Prepare", "onPrepare"},
		"judgeAccept":  {"Accept", "onAccept"},
		"judgeValues":  {"Accept", "refusesValues"},
		"accept":       {"Accept", "onAccept"},
	} {
		for _, who := range by {
			require.True(t, slices.Contains(calls[judge], who), "%s calls %s", who, judge)
		}
	}
}
