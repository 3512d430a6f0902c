package cli

import (
	"cmp"
	"errors"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
)

// DefaultEndpoint is where commands look for a node if no setting names one.
const DefaultEndpoint = "127.0.0.1:2379"

// useOwnNode lets a command that has no --endpoint connect to the node whose settings are in the
// environment or the file, with that node's certificates.
func useOwnNode(flags *pflag.FlagSet, file []configFileEntry) error {
	setting := func(name string) string {
		value := os.Getenv(envVarName(name))
		for _, l := range file {
			if l.name == name {
				value = cmp.Or(value, l.value)
			}
		}
		return value
	}

	endpoint := flags.Lookup("endpoint")
	hasCert := setting("cert-file") != ""
	if endpoint == nil || endpoint.Changed || (setting("client-listen") == "" && !hasCert) {
		return nil
	}
	e, ok := chooseListener(cmp.Or(setting("client-listen"), DefaultEndpoint))
	if !ok {
		return nil // it is for `synod serve` to refuse its settings
	}

	var err error
	borrow := func(flag, from string) {
		if !flags.Changed(flag) && setting(from) != "" {
			err = errors.Join(err, flags.Set(flag, setting(from)))
		}
	}

	// While a cluster moves to TLS, its nodes also accept plaintext.
	if insecure, _ := strconv.ParseBool(setting("insecure")); e.Secure(hasCert && !insecure) {
		e.Scheme = cmp.Or(e.Scheme, "https")
		borrow("cacert", "trusted-ca-file")
		required, unset := strconv.ParseBool(setting("client-cert-auth"))
		if (required || unset != nil) && setting("trusted-ca-file") != "" &&
			!flags.Changed("cert") {
			borrow("cert", "cert-file")
			borrow("key", "key-file")
		}
	}

	if e.Scheme != "" {
		e.Address = e.Scheme + "://" + e.Address
	}
	// This is only a default, so the flag does not count as changed.
	return errors.Join(err, endpoint.Value.Set(e.Address))
}

// chooseListener returns the address at which this machine reaches one of a node's listeners. It
// prefers DefaultEndpoint under any name, because commands use that address without a folder too,
// and otherwise takes the first.
func chooseListener(list string) (Endpoint, bool) {
	var all []Endpoint
	for text := range strings.SplitSeq(list, ",") {
		e, err := ParseEndpoint(text)
		if err != nil {
			return e, false
		}
		host, port, err := net.SplitHostPort(e.Address)
		if err == nil && (host == "" || net.ParseIP(host).IsUnspecified() ||
			e.Address == "localhost:2379") {
			e.Address = net.JoinHostPort("127.0.0.1", port)
		}
		all = append(all, e)
	}
	i := slices.IndexFunc(all, func(e Endpoint) bool { return e.Address == DefaultEndpoint })
	return all[max(i, 0)], true
}
