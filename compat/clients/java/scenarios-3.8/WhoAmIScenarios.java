package scenarios;

import static harness.Assert.assertEquals;
import static java.nio.charset.StandardCharsets.UTF_8;

import harness.SecurityFixtures;
import harness.Server;
import harness.TestContext;
import java.util.List;
import java.util.stream.Collectors;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.ClientInfo;

/** Tests the identities that the server reports for the calling client. */
public final class WhoAmIScenarios {
  private WhoAmIScenarios() {}

  public static void testWhoAmI(TestContext context) throws Exception {
    Server server = SecurityFixtures.startSaslServer(context, "");
    ZooKeeper client = context.newClient(server.address());
    assertEquals("[ip:127.0.0.1]", getIdentities(client), "before authentication");
    client.addAuthInfo("digest", "ann:secret".getBytes(UTF_8));
    assertEquals("[digest:ann, ip:127.0.0.1]", getIdentities(client), "after authentication");
    client.addAuthInfo("digest", "bob:secret".getBytes(UTF_8));
    client.addAuthInfo("digest", "ann:secret".getBytes(UTF_8));
    assertEquals(
        "[digest:ann, digest:bob, ip:127.0.0.1]",
        getIdentities(client),
        "after adding a new and a duplicate identity");
    String[][] logins = {{"Client", "bob", "secret"}};
    SecurityFixtures.runWithLogins(
        logins,
        () ->
            assertEquals(
                "[ip:127.0.0.1, sasl:bob]",
                getIdentities(context.newClient(server.address())),
                "after SASL authentication"));
    SyncScenarios.testSync(context);
  }

  private static List<String> getIdentities(ZooKeeper client) throws Exception {
    List<ClientInfo> infos = client.whoAmI();
    return infos.stream()
        .map(info -> info.getAuthScheme() + ":" + info.getUser())
        .sorted()
        .collect(Collectors.toList());
  }
}
