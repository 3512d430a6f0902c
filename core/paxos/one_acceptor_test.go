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

// The model checker exercises Acceptor.Prepare and Acceptor.Accept, whereas a real node runs a
// Replica. This test parses the source to verify that both use the same checks.
func TestReplicaAndModelCheckerShareAcceptorRules(t *testing.T) {
	calls := map[string][]string{} // the callers of each method
	var raises []string            // the functions that assign the promised ballot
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
						if s, ok := to.(*ast.SelectorExpr); ok && s.Sel.Name == "promised" {
							raises = append(raises, f.Name.Name)
						}
					}
				}
				return true
			})
		}
	}
	require.Equal(t, []string{"promise"}, raises)
	for callee, by := range map[string][]string{
		"checkPrepare":        {"Prepare", "onPrepare"},
		"checkAccept":         {"Accept", "onAccept"},
		"checkValueConflicts": {"Accept", "conflictsWithStoredEntries"},
		"accept":              {"Accept", "onAccept"},
	} {
		for _, caller := range by {
			require.True(t, slices.Contains(calls[callee], caller), "%s calls %s", caller, callee)
		}
	}
}
