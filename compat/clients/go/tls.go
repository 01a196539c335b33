package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"
)

var tlsScenarios = []scenario{
	{name: "tls.server", run: tlsServer},
	{name: "tls.client-cert", run: tlsClientCert},
}

func fixturePath(name string) string { return filepath.Join(os.Getenv("ZK_TLS_FIXTURES"), name) }

// startSecureServer starts a server with a separate TLS port, using the keystore and truststore in
// test/fixtures/tls.
func (c *testContext) startSecureServer(lines ...string) (*server, string) {
	port, err := freePort()
	c.requireNoError(err)
	passwordFile, err := os.ReadFile(fixturePath("password.txt"))
	c.requireNoError(err)
	password := strings.TrimSpace(string(passwordFile))
	s := c.harness.startServer(c, c.name, append([]string{
		fmt.Sprintf("secureClientPort=%d", port),
		"secureClientPortAddress=127.0.0.1",
		"serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
		"ssl.keyStore.location=" + fixturePath("server.p12"), "ssl.keyStore.password=" + password,
		"ssl.trustStore.location=" + fixturePath("trust.p12"), "ssl.trustStore.password=" + password,
	}, lines...)...)
	return s, fmt.Sprintf("127.0.0.1:%d", port)
}

// tlsDial returns a dialer that completes the TLS handshake, so a rejected handshake is a dial error.
func tlsDial(config *tls.Config) dialFunc {
	return func(network, address string, timeout time.Duration) (net.Conn, error) {
		return tls.DialWithDialer(&net.Dialer{Timeout: timeout}, network, address, config)
	}
}

func (c *testContext) tlsConfig(certificate string) *tls.Config {
	text, err := os.ReadFile(fixturePath("ca.pem"))
	c.requireNoError(err)
	roots := x509.NewCertPool()
	c.require(roots.AppendCertsFromPEM(text), "ca.pem contains no certificate")
	config := &tls.Config{RootCAs: roots}
	if certificate != "" {
		pair, err := tls.LoadX509KeyPair(fixturePath(certificate), fixturePath(certificate))
		c.requireNoError(err)
		config.Certificates = []tls.Certificate{pair}
	}
	return config
}

func tlsServer(c *testContext) {
	s, address := c.startSecureServer("ssl.clientAuth=none", "ssl.enabledProtocols=TLSv1.2,TLSv1.3")
	defer s.kill()
	config := c.tlsConfig("")
	cli := c.dialWith(s, clientOptions{dial: tlsDial(config), address: address})
	cli.mustCreate(c.root, "encrypted", zk.FlagPersistent)
	requireEqual(c, "data over the plaintext port", c.dial(s).mustGet(c.root), "encrypted")
	payload := strings.Repeat("x", 1_000_000)
	cli.mustSet(c.root, payload)
	c.require(cli.mustGet(c.root) == payload, "large payload did not round-trip")
	watch := cli.watchChildren(c.root)
	id := cli.SessionID()
	cli.partition()
	c.dial(s).mustCreate(c.root+"/child", "", zk.FlagPersistent)
	cli.heal()
	cli.waitForState(zk.StateHasSession)
	requireEqual(c, "session", cli.SessionID(), id)
	c.requireEvent(watch, zk.EventNodeChildrenChanged, c.root)
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		pinned := c.tlsConfig("")
		pinned.MinVersion, pinned.MaxVersion = version, version
		requireEqual(c, "data", len(c.dialWith(s, clientOptions{dial: tlsDial(pinned), address: address}).mustGet(c.root)), len(payload))
	}
	// The handshake fails if the client does not trust the server's certificate or expects another hostname.
	_, err := tlsDial(&tls.Config{RootCAs: x509.NewCertPool()})("tcp", address, waitTimeout)
	c.require(err != nil, "handshake succeeded with an untrusted certificate")
	other := c.tlsConfig("")
	other.ServerName = "elsewhere.invalid"
	_, err = tlsDial(other)("tcp", address, waitTimeout)
	c.require(err != nil, "handshake succeeded with the wrong hostname")
}

// clientSubject is the subject of client.pem as formatted by Java.
const clientSubject = `CN=zk client,1.2.840.113549.1.9.1=#1603614062,OU=Ops+UID=u1,O=Zabra\, Inc.,C=DE`

func tlsClientCert(c *testContext) {
	s, address := c.startSecureServer("ssl.enabledProtocols=TLSv1.3")
	defer s.kill()
	cli := c.dialWith(s, clientOptions{dial: tlsDial(c.tlsConfig("client.pem")), address: address})
	cli.mustCreate(c.root, "", zk.FlagPersistent)
	// The certificate authenticates the client under the x509 scheme.
	path, err := cli.Create(c.root+"/a", []byte("mine"), zk.FlagPersistent, zk.AuthACL(zk.PermAll))
	c.requireNoError(err)
	acl, _, err := cli.GetACL(path)
	c.requireNoError(err)
	requireEqual(c, "acl", acl, []zk.ACL{{Perms: zk.PermAll, Scheme: "x509", ID: clientSubject}})
	plain := c.dial(s)
	_, _, err = plain.Get(path)
	c.requireErrorIs(err, zk.ErrNoAuth)
	_, err = plain.Create(c.root+"/b", nil, zk.FlagPersistent, zk.AuthACL(zk.PermAll))
	c.requireErrorIs(err, zk.ErrInvalidACL)
	for _, certificate := range []string{"", "stranger.pem"} {
		c.requireRejected(address, c.tlsConfig(certificate))
	}
	// The server rejects a TLS version that is not enabled.
	tls12Config := c.tlsConfig("client.pem")
	tls12Config.MaxVersion = tls.VersionTLS12
	c.requireRejected(address, tls12Config)
}

// requireRejected asserts that the server rejects the connection. With TLS 1.3, the alert arrives after the
// handshake, on the first read.
func (c *testContext) requireRejected(address string, config *tls.Config) {
	conn, err := tlsDial(config)("tcp", address, waitTimeout)
	if err == nil {
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(waitTimeout))
		_, err = conn.Read(make([]byte, 1))
	}
	c.require(err != nil && strings.Contains(err.Error(), "remote error: tls"), "expected a TLS alert, got %v", err)
}
