import org.apache.solr.embedded.JettyConfig;
import org.apache.solr.embedded.JettySolrRunner;

/** Runs one Solr node on the loopback interface. Arguments: the Solr home directory and the port. */
public final class SolrNode {
  private SolrNode() {}

  public static void main(String[] args) throws Exception {
    var config = JettyConfig.builder().setPort(Integer.parseInt(args[1])).stopAtShutdown(true).build();
    new JettySolrRunner(args[0], config).start();
  }
}
