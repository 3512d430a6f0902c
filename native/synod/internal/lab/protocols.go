package lab

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// ProtocolsCommand returns `synod protocols`.
func ProtocolsCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "protocols",
		Short: "List the protocols, with their options, messages and variables",
		Long: `List the protocols, with their options, messages and variables. An ID such as B-14
names a scenario that shows an option's effect, and 'synod run B-14' explains it.`,
		Args: cli.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if asJSON {
				return cli.PrintJSON(c.OutOrStdout(), protocolsJSON())
			}
			for _, p := range protocols.All {
				describeProtocol(c.OutOrStdout(), p)
			}
			return nil
		},
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print the list as JSON")
	return c
}

func describeProtocol(w io.Writer, p *protocols.Protocol) {
	label, _ := p.Code(nil)
	fmt.Fprintf(w, "%s — %s  (%s)\n", p.Name, p.Title, label)

	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, o := range p.Options {
		values := strings.Join(o.Values, "|")
		if o.List {
			values += ",…"
		}
		fmt.Fprintf(tw, "    %s=%s\t%s\n", o.Name, values, o.Doc)
	}
	tw.Flush()

	for _, k := range p.Kinds {
		fields := strings.Join(k.Fields, ", ")
		fmt.Fprintf(w, "  message %s(%s)%s\n", k.Name, fields,
			formatAlternativeNames(k.Name, k.Words))
	}
	for _, r := range p.Rows {
		fmt.Fprintf(w, "  row %s%s\n", r.Name, formatAlternativeNames(r.Name, r.Words))
	}

	if len(p.Timers) > 0 {
		fmt.Fprintf(w, "  timers %s\n", strings.Join(p.Timers, " "))
	}
	fmt.Fprintf(w, "  checks %s\n", strings.Join(p.Checks, " "))
	if len(p.Fields) > 0 {
		fmt.Fprintf(w, "  on disk %s\n", strings.Join(p.Fields, " "))
	}
	if p.To != "" {
		fmt.Fprintf(w, "  commands go to %s\n", p.To)
	}
	fmt.Fprintln(w)
}

// formatAlternativeNames lists the alternative names of a message or variable. Authors of Paxos
// papers and lectures use different notations, and each name is labeled with its notation.
func formatAlternativeNames(name string, words protocols.Words) string {
	var also []string
	for i, v := range protocols.Vocabularies {
		if word := words.In(i); word != name {
			also = append(also, v+": "+word)
		}
	}
	if also == nil {
		return ""
	}
	return "   " + strings.Join(also, ", ")
}

type protocolJSON struct {
	Name    string               `json:"name"`
	Title   string               `json:"title"`
	Seeds   []string             `json:"seeds"`
	Options []protocolOptionJSON `json:"options"`
	Kinds   []messageKindJSON    `json:"kinds"`
	Rows    []stateVariableJSON  `json:"rows"`
	Timers  []string             `json:"timers"`
	Disk    []string             `json:"disk"`
	Checks  []string             `json:"checks"`
	To      string               `json:"default_to"`
	Nodes   int                  `json:"max_nodes"`
}

type protocolOptionJSON struct {
	Name   string   `json:"name"`
	Values []string `json:"values"`
	List   bool     `json:"list"`
	Doc    string   `json:"doc"`
}

type messageKindJSON struct {
	Name   string            `json:"name"`
	Words  map[string]string `json:"words"`
	Fields []string          `json:"fields"`
}

type stateVariableJSON struct {
	Name  string            `json:"name"`
	Words map[string]string `json:"words"`
}

func protocolsJSON() []protocolJSON {
	var all []protocolJSON
	for _, p := range protocols.All {
		x := protocolJSON{
			Name:    p.Name,
			Title:   p.Title,
			Seeds:   p.Seeds,
			Timers:  cloneStringsNonNil(p.Timers),
			Disk:    cloneStringsNonNil(p.Fields),
			Checks:  p.Checks,
			To:      p.To,
			Nodes:   p.MaxNodes,
			Options: []protocolOptionJSON{},
		}

		for _, o := range p.Options {
			x.Options = append(x.Options, protocolOptionJSON{o.Name, o.Values, o.List, o.Doc})
		}
		for _, k := range p.Kinds {
			x.Kinds = append(x.Kinds, messageKindJSON{
				k.Name,
				termsByPaxosNotation(k.Words),
				cloneStringsNonNil(k.Fields),
			})
		}
		for _, r := range p.Rows {
			x.Rows = append(x.Rows, stateVariableJSON{r.Name, termsByPaxosNotation(r.Words)})
		}

		all = append(all, x)
	}
	return all
}

// cloneStringsNonNil returns a non-nil copy of list, so that JSON encodes an empty list as [] and
// not as null.
func cloneStringsNonNil(list []string) []string { return append([]string{}, list...) }

func termsByPaxosNotation(w protocols.Words) map[string]string {
	m := map[string]string{}
	for i, v := range protocols.Vocabularies {
		m[v] = w.In(i)
	}
	return m
}
