package main

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Building a program takes longer than killing most mutants, so it is built only once, with
// all mutants included. Each mutated function is added as a copy next to the original. The original
// calls the copy when the environment variable selectedMutantEnv holds the mutant's number.
const selectedMutantEnv = "SYNOD_MUTANT"

const selectedMutantVarTemplate = `package %s

import ("os"; "strconv")

var selectedMutant, _ = strconv.Atoi(os.Getenv("` + selectedMutantEnv + `"))
`

// buildWithMutants builds a package with all the given mutants included, numbered from 1. It runs
// the go command with the arguments verb, and writes the binary to program, in a temporary
// directory.
func buildWithMutants(program string, mutants []mutant, of string, verb ...string) error {
	files := map[string]string{}
	for i, m := range mutants {
		dir := filepath.Dir(m.file)
		files[filepath.Join(dir, "mutant.go")] = fmt.Sprintf(selectedMutantVarTemplate,
			filepath.Base(dir))
		if files[m.file] == "" {
			original, err := os.ReadFile(m.file)
			if err != nil {
				return err
			}
			files[m.file] = string(original)
		}

		header, call, broken, err := m.mutatedFunction(fmt.Sprint("Mutant", i+1))
		if err != nil {
			return fmt.Errorf("%s: %w", m.name, err)
		}
		branch := fmt.Sprintf("\nif selectedMutant == %d { %s }\n", i+1, call)
		files[m.file] = strings.Replace(files[m.file], header, header+branch, 1) + "\n" + broken
	}

	overlay, err := writeBuildOverlay(filepath.Dir(program), files)
	if err != nil {
		return err
	}

	build := exec.Command("go", append(verb, "-overlay", overlay, "-o", program, of)...)
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("the mutants do not compile:\n%s", out)
	}
	return nil
}

// mutatedFunction finds the function that m changes. It returns the function's source up to the
// opening brace, the statements that call the mutated copy instead, and the source of that copy,
// whose name ends in suffix.
func (m *mutant) mutatedFunction(suffix string) (header, call, broken string, err error) {
	original, err := os.ReadFile(m.file)
	if err != nil {
		return "", "", "", err
	}
	text, err := m.mutatedSource()
	if err != nil {
		return "", "", "", err
	}
	file, err := parser.ParseFile(token.NewFileSet(), m.file, text, 0)
	if err != nil {
		return "", "", "", err
	}

	source := func(from, to token.Pos) string {
		return text[from-file.FileStart : to-file.FileStart]
	}
	for _, decl := range file.Decls {
		f, ok := decl.(*ast.FuncDecl)
		if !ok || strings.Contains(string(original), source(f.Pos(), f.End())) {
			continue
		}
		if !strings.HasPrefix(string(original), source(file.FileStart, f.Body.Lbrace)) ||
			!strings.HasSuffix(string(original), source(f.End(), file.FileEnd)) {
			break // the copy would hold only a part of the mutation
		}
		return source(f.Pos(), f.Body.Lbrace+1), forwardingCallSource(f, suffix),
			source(f.Pos(), f.Name.End()) + suffix + source(f.Name.End(), f.End()), nil
	}
	return "", "", "", fmt.Errorf("the mutant must change exactly one function body in %s", m.file)
}

// forwardingCallSource returns statements that call the mutated copy of f with f's arguments, and
// then return.
func forwardingCallSource(f *ast.FuncDecl, suffix string) string {
	var args []string
	for _, field := range f.Type.Params.List {
		for _, name := range field.Names {
			args = append(args, name.Name)
		}
		if _, variadic := field.Type.(*ast.Ellipsis); variadic {
			args[len(args)-1] += "..."
		}
	}
	call := f.Name.Name + suffix + "(" + strings.Join(args, ", ") + ")"
	if f.Recv != nil {
		call = f.Recv.List[0].Names[0].Name + "." + call
	}
	if f.Type.Results == nil {
		return call + "; return"
	}
	return "return " + call
}

// writeBuildOverlay writes the files into dir, and returns the path of a JSON file to pass to the
// go command's -overlay flag.
func writeBuildOverlay(dir string, files map[string]string) (string, error) {
	replace := map[string]string{}
	for name, text := range files {
		path, err := filepath.Abs(name)
		if err != nil {
			return "", err
		}
		replace[path] = filepath.Join(dir, strings.ReplaceAll(filepath.ToSlash(name), "/", "-"))
		if err := os.WriteFile(replace[path], []byte(text), 0o600); err != nil {
			return "", err
		}
	}
	b, err := json.Marshal(map[string]map[string]string{"Replace": replace})
	if err != nil {
		return "", err
	}
	name := filepath.Join(dir, "overlay.json")
	return name, os.WriteFile(name, b, 0o600)
}
