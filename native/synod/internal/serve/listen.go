package serve

import (
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"syscall"

	"github.com/synodlab/synod/native/synod/internal/cli"
)

// A listenerRole is the purpose of a listener. `synod play` passes the client, peer and page
// sockets to a node in the order of these constants.
type listenerRole int

const (
	clientListener listenerRole = iota
	peerListener
	webUIListener
	metricsListener
)

// A listenPort is one listener with its configuration.
type listenPort struct {
	role             listenerRole
	network, address string
	usesTLS          bool // it uses TLS
	hasURLScheme     bool // the URL's scheme decided about TLS, so --insecure does not apply
	optional         bool // the node also starts without it
	listener         net.Listener
}

// parseListenPorts parses and validates all listener flags.
func (f *serveFlags) parseListenPorts() (all []listenPort, err error) {
	hasCert := f.tls.clientFiles.Cert != ""
	if len(f.clientListenAddrs) == 0 {
		return nil, errors.New("--client-listen is empty; specify at least one HOST:PORT")
	}

	for role, l := range [...]struct {
		flag      string
		addresses []string
		secure    bool
	}{
		clientListener:  {"--client-listen", f.clientListenAddrs, hasCert},
		peerListener:    {"--peer-listen", []string{f.peerListenAddr}, f.tls.peerTLSEnabled()},
		webUIListener:   {"--http-listen", []string{f.httpListenAddr}, hasCert},
		metricsListener: {"--listen-metrics-urls", f.metricsURLs, false},
	} {
		for _, text := range l.addresses {
			p, err := parseListenPort(text, role, l.secure)
			switch {
			case err != nil:
				return nil, fmt.Errorf("%s %q: %w", l.flag, text, err)
			case p.hasURLScheme && p.usesTLS && !hasCert:
				return nil, fmt.Errorf("%s %s needs --cert-file and --key-file", l.flag, text)
			case p.exposedWithoutTLS() && !f.insecure:
				return nil, fmt.Errorf(
					"%s %s is open to other machines without TLS; set --cert-file, --key-file and --trusted-ca-file ('synod cert' creates them), use a loopback address like 127.0.0.1, or pass --insecure",
					l.flag, text)
			case !slices.Contains(all, p):
				all = append(all, p)
			}
		}
	}

	return all, nil
}

// parseListenPort parses HOST:PORT. For client and metrics listeners it also accepts a URL, as etcd
// does.
func parseListenPort(text string, kind int, secure bool) (listenPort, error) {
	e, err := cli.ParseEndpoint(text)
	p := listenPort{
		role:         listenerRole(kind),
		network:      e.Network,
		address:      e.Address,
		usesTLS:      e.Secure(secure),
		hasURLScheme: e.Scheme != "",
	}
	if p.hasURLScheme && p.role != clientListener && p.role != metricsListener {
		err = errors.New("must be HOST:PORT")
	}
	return p, err
}

// exposedWithoutTLS reports whether other machines could access keys through this port without TLS.
func (p *listenPort) exposedWithoutTLS() bool {
	host, _, _ := net.SplitHostPort(p.address)
	return !p.usesTLS && p.role != metricsListener && p.network == "tcp" && !cli.IsLoopback(host)
}

// listen opens the port, or takes the socket that the parent process has opened for it.
func (p *listenPort) listen(inherit bool) (err error) {
	if inherit {
		const firstSocket = 3 // the first descriptor after stdin, stdout and stderr
		socket := os.NewFile(firstSocket+uintptr(p.role), p.address)
		p.listener, err = net.FileListener(socket)
		if err := errors.Join(err, socket.Close()); err != nil {
			return fmt.Errorf("--inherit: file descriptor %d is not an open socket: %w",
				firstSocket+p.role, err)
		}
		return nil
	}
	if p.network == "unix" {
		removeStaleSocket(p.address)
	}
	p.listener, err = p.open()
	return err
}

// open returns a new listener at the port's address.
func (p *listenPort) open() (net.Listener, error) {
	host, port, err := net.SplitHostPort(p.address)
	if p.network != "tcp" || err != nil {
		return net.Listen(p.network, p.address)
	}
	ip, err := listenIP(host)
	if err != nil {
		return nil, err
	}
	return net.Listen(p.network, net.JoinHostPort(ip, port))
}

// removeStaleSocket removes a Unix socket that a killed process left behind. It does not remove
// other kinds of files, or a socket that is in use.
func removeStaleSocket(path string) {
	if info, err := os.Lstat(path); err != nil || info.Mode().Type() != os.ModeSocket {
		return
	}
	c, err := net.Dial("unix", path)
	if errors.Is(err, syscall.ECONNREFUSED) {
		_ = os.Remove(path) // Listen reports a file that is still there
	} else if err == nil {
		_ = c.Close()
	}
}

// url returns the client URL of an open port. While --insecure allows plaintext clients on the
// port, the URL has a plaintext scheme so that they can use it.
func (p *listenPort) url(insecure bool) string {
	scheme := "http"
	if p.network == "unix" {
		scheme = "unix"
	}
	if p.usesTLS && (p.hasURLScheme || !insecure) {
		scheme += "s"
	}
	return scheme + "://" + p.listener.Addr().String()
}

// advertisedURLs returns the URLs of the most widely reachable client ports. It prefers network
// addresses, then 0.0.0.0, then loopback, then Unix sockets, so that a remote client is not sent to
// its own loopback address.
func advertisedURLs(ports []listenPort, insecure bool) []string {
	var byReach [4][]string
	for _, p := range ports {
		rank := 3
		if p.network == "tcp" {
			rank = [...]int{
				scopeRoutable:    0,
				scopeUnspecified: 1,
				scopeLoopback:    2,
			}[addressScopeOf(cli.HostOf(p.url(true)))]
		}
		if p.role == clientListener {
			byReach[rank] = append(byReach[rank], p.url(insecure))
		}
	}
	return byReach[slices.IndexFunc(byReach[:], func(urls []string) bool { return urls != nil })]
}
