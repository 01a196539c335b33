"""A server with SASL DIGEST-MD5 and a TLS port that requires a client certificate."""
import pathlib
import tempfile

from harness.server import Server

FIXTURES = pathlib.Path(__file__).resolve().parents[4] / "test" / "fixtures" / "tls"
JAAS_CONFIG = 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_bob="secret" user_ann="word"; };\n'


def create_secure_server():
    """Creates the server without starting it."""
    directory = pathlib.Path(tempfile.mkdtemp(prefix="jaas-"))
    (directory / "jaas.conf").write_text(JAAS_CONFIG)
    password = (FIXTURES / "password.txt").read_text().strip()
    config = "".join(
        line + "\n"
        for line in (
            "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
            "ssl.keyStore.location=%s" % (FIXTURES / "server.jks"),
            "ssl.keyStore.password=%s" % password,
            "ssl.trustStore.location=%s" % (FIXTURES / "trust.jks"),
            "ssl.trustStore.password=%s" % password,
            "fips-mode=false",
            "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
            "authProvider.2=org.apache.zookeeper.server.auth.X509AuthenticationProvider",
        )
    )
    return Server(config, "-Djava.security.auth.login.config=%s" % (directory / "jaas.conf"), secure=True)
