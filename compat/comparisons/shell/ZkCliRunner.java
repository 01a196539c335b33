import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.util.Arrays;
import java.util.Base64;
import org.apache.zookeeper.ZooKeeperMain;
import org.apache.zookeeper.util.ServiceUtils;

/**
 * Runs many one-shot ZooKeeper zkCli commands in one JVM, because each JVM startup takes a second. Each input
 * line holds the arguments of one command, Base64-encoded and separated by spaces. Each output line holds the
 * exit code, followed by stdout and stderr in the same encoding.
 */
public class ZkCliRunner {
  private static final class ExitError extends Error {
    final int code;

    ExitError(int code) {
      super(null, null, false, false);
      this.code = code;
    }
  }

  public static void main(String[] args) throws Exception {
    PrintStream responses = System.out;
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    // Redirect only once, because the commands capture the streams when their classes are loaded.
    System.setOut(new PrintStream(out, true, "UTF-8"));
    System.setErr(new PrintStream(err, true, "UTF-8"));
    ServiceUtils.setSystemExitProcedure(code -> {
      throw new ExitError(code);
    });
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
    for (String line = in.readLine(); line != null; line = in.readLine()) {
      String[] commandArgs = Arrays.stream(line.split(" ")).map(ZkCliRunner::decode).toArray(String[]::new);
      out.reset();
      err.reset();
      int code = 0;
      try {
        ZooKeeperMain.main(commandArgs);
      } catch (ExitError exit) {
        code = exit.code;
      } catch (Throwable error) {
        // Mimic the JVM's handling of an uncaught exception.
        System.err.print("Exception in thread \"main\" ");
        error.printStackTrace();
        code = 1;
      }
      responses.println(code + " " + encode(out) + " " + encode(err));
    }
    Runtime.getRuntime().halt(0);
  }

  private static String decode(String encoded) {
    return new String(Base64.getDecoder().decode(encoded.substring(1)), java.nio.charset.StandardCharsets.UTF_8);
  }

  /** The dash prefix keeps an empty string from disappearing between separators. */
  private static String encode(ByteArrayOutputStream bytes) {
    return "-" + Base64.getEncoder().encodeToString(bytes.toByteArray());
  }
}
