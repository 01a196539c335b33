package zabra;

import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.net.URI;
import java.net.URL;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserPrincipal;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
// region JUnit
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
// endregion

/**
 * A JUnit 5 extension that runs a ZooKeeper-compatible test server with fault injection. Depend on
 * zabra:zabra-testing, or copy this file to src/test/java/zabra.
 *
 * <pre>
 * &#64;RegisterExtension static final ZabraServer zookeeper = new ZabraServer();
 * </pre>
 *
 * <p>The tests in a class and its nested classes share the server, which is reset before each test. If a test
 * fails, the server's events are printed. If the server rejects a request, the method throws an
 * IllegalStateException with the server's message.
 *
 * <p>For classes that run in parallel, use ZabraServer.sharedSpace() instead. They share one process, and
 * each has its own root znode.
 */
public final class ZabraServer
    implements BeforeAllCallback, BeforeEachCallback, AfterEachCallback, AfterAllCallback, AutoCloseable {
  private static final int STOP_TIMEOUT_SECONDS = 5;
  private static final String QUOTED = "\"([^\"]*)\"|'([^']*)'|\\\\( )";

  private final List<String> options;
  /** Supplies the server that hosts this space. Null if this instance is not a space. */
  private final Supplier<ZabraServer> parent;
  private Process process;
  private volatile Map<String, Object> started;
  private boolean isRunning;

  /**
   * Creates a server without starting it.
   *
   * @param options arguments for `zabra dev`, such as "--servers", "3" or the setting "-DenforceQuota=true"
   */
  public ZabraServer(String... options) {
    this(List.of(options), null);
  }

  private ZabraServer(List<String> options, Supplier<ZabraServer> parent) {
    this.options = options;
    this.parent = parent;
  }

  /** Creates a space, whose operations affect only its own clients and znodes. `close` removes the space. */
  public ZabraServer space() {
    return new ZabraServer(options, () -> this).start();
  }

  /** Returns the connect string for clients. For a space, it includes the chroot. */
  public String connectString() {
    return getStartupField("connectString");
  }

  /** Returns maps such as {id=0x1…, connected=true, watches=2, ephemerals=[/a], …}. */
  public List<Map<String, Object>> sessions() {
    return call("GET", "/sessions", null);
  }

  /** Returns a list with that session, or an empty list if it has ended. */
  public List<Map<String, Object>> sessions(long session) {
    return call("GET", "/sessions/0x" + Long.toHexString(session), null);
  }

  /** Expires a session immediately, as if it had timed out. Pass "all" to expire every session. */
  public void expire(String session) {
    call("POST", "/sessions/" + session + "/expire", null);
  }

  /** Expires a session by its numeric ID, as returned by ZooKeeper.getSessionId(). */
  public void expire(long session) {
    expire("0x" + Long.toHexString(session));
  }

  /** Closes a session's connection. The session stays alive. Pass "all" to disconnect every session. */
  public void disconnect(String session) {
    call("POST", "/sessions/" + session + "/disconnect", null);
  }

  /** Disconnects a session by its numeric ID, as returned by ZooKeeper.getSessionId(). */
  public void disconnect(long session) {
    disconnect("0x" + Long.toHexString(session));
  }

  /** Injects a fault that triggers once: fault("lose-reply", "create", "/locks/**"). */
  public Fault fault(String action, String op, String path) {
    return fault(Map.of("do", action, "on", Map.of("op", op, "path", path)));
  }

  /** Injects a fault from a full definition: Map.of("do", "delay", "ms", 200, "on", Map.of("op", "get")). */
  public Fault fault(Map<String, ?> definition) {
    Map<String, String> added = call("POST", "/faults", definition);
    return new Fault(added.get("id"));
  }

  /** Returns all faults that have not been cleared, with their hits. */
  public List<Map<String, Object>> faults() {
    return call("GET", "/faults", null);
  }

  public void liftFaults() {
    call("DELETE", "/faults", null);
  }

  /** Returns the znodes below a path. A value is a string, {base64=AAE=} or {data=x, ephemeral=0x1…}. */
  public Map<String, Object> tree(String path) {
    return call("GET", "/tree?path=" + URLEncoder.encode(path, StandardCharsets.UTF_8), null);
  }

  /** Creates or updates znodes, and creates missing parents. Takes the format that `tree` returns. */
  public void load(Map<String, ?> tree) {
    call("PUT", "/tree", tree);
  }

  /** Deletes all znodes, clears all faults and brings all servers back online. Clients stay connected. */
  public void reset() {
    call("POST", "/reset", null);
  }

  /** Saves the znodes and returns a checkpoint ID for `rollback`. */
  public String checkpoint() {
    Map<String, String> saved = call("POST", "/checkpoint", null);
    return saved.get("id");
  }

  /** Restores the znodes of a checkpoint. Clients stay connected. */
  public void rollback(String checkpoint) {
    call("POST", "/rollback/" + checkpoint, null);
  }

  /** Advances the virtual clock. Requires new ZabraServer("--clock", "virtual"). */
  public void advance(long ms) {
    call("POST", "/clock/advance?ms=" + ms, null);
  }

  /** Returns the events after event number `since`, as maps {n=1, atMs=12, what=connected, …}. */
  public List<Map<String, Object>> events(long since) {
    return call("GET", "/events?since=" + since, null);
  }

  /** Returns maps such as {id=1, connectString=127.0.0.1:40001, serving=true, leader=true}. */
  public List<Map<String, Object>> servers() {
    return call("GET", "/servers", null);
  }

  /** Runs an operation on one server: stop, start, pause, resume, isolate or rejoin. */
  public void server(long id, String operation) {
    call("POST", "/servers/" + id + "/" + operation, null);
  }

  /**
   * Partitions a server from all other servers until "rejoin". If silent, packets are dropped and connections
   * stay open.
   */
  public void isolate(long id, boolean silent) {
    server(id, "isolate?silent=" + silent);
  }

  /** Partitions two servers from each other until you run "rejoin" on either one. */
  public void cut(long id, long other, boolean silent) {
    server(id, "cut?from=" + other + "&silent=" + silent);
  }

  /** A handle for an injected fault. */
  public final class Fault {
    private final String id;

    private Fault(String id) {
      this.id = id;
    }

    /** Returns one map for each time the fault triggered: {session=0x1…, op=create, path=/a, atMs=12}. */
    @SuppressWarnings("unchecked")
    public List<Map<String, Object>> hits() {
      for (Map<String, Object> fault : faults()) {
        if (fault.get("id").equals(id)) return (List<Map<String, Object>>) fault.get("hits");
      }
      return List.of();
    }

    public void lift() {
      call("DELETE", "/faults/" + id, null);
    }
  }

  /**
   * Starts the server unless it is running. The command is the first of: the ZABRA environment variable, the
   * executable on the class path, `zabra` from the PATH, and a locally installed npm package.
   */
  public synchronized ZabraServer start() {
    if (isRunning) return this;
    started = parent == null ? startProcess() : parent.get().call("POST", "/spaces", null);
    isRunning = true;
    return this;
  }

  private Map<String, Object> startProcess() {
    List<String> command = parseCommand(System.getenv().getOrDefault("ZABRA", ""));
    if (!command.isEmpty()) return launch(command, "check the ZABRA environment variable");
    Path bundled = BundledExecutable.extract();
    if (bundled != null) {
      String fix = "if this system cannot run that executable, set ZABRA to another zabra command";
      return launch(List.of(bundled.toString()), fix);
    }
    String fix = "add zabra:zabra-executable-" + BundledExecutable.getPlatform() + " to the test class path,"
        + " put the zabra executable on the PATH, or set ZABRA to its path";
    try {
      return launch(List.of("zabra"), fix);
    } catch (UncheckedIOException missing) {
      try {
        return launch(List.of("npx", "--no", "--offline", "--", "zabra"), fix);
      } catch (UncheckedIOException alsoMissing) {
        throw missing;
      } catch (IllegalStateException error) {
        throw new IllegalStateException(error.getMessage() + "; if zabra is not installed, " + fix, error);
      }
    }
  }

  /** Runs `zabra dev` and returns the addresses that it prints. */
  private Map<String, Object> launch(List<String> command, String fix) {
    try {
      process = run(command);
      // The server exits when its standard input closes, so it never outlives this process.
      InputStreamReader output = new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8);
      String line = new BufferedReader(output).readLine();
      if (line != null) return new Json(line).value();
    } catch (IOException error) {
      throw new UncheckedIOException("cannot run " + command.get(0) + "; " + fix, error);
    }
    throw new IllegalStateException(
        String.join(" ", command) + " dev exited during startup; see its standard error for details");
  }

  private String getStartupField(String name) {
    if (started == null) throw new IllegalStateException("the server has not been started; call start() first");
    return (String) started.get(name);
  }

  /** Splits at spaces outside quotes, unless the whole text names a file. A backslash escapes only a space. */
  private static List<String> parseCommand(String text) {
    if (new File(text).isFile()) return List.of(text);
    List<String> command = new ArrayList<>();
    Matcher argument = Pattern.compile("(?:" + QUOTED + "|\\S)+").matcher(text);
    while (argument.find()) command.add(argument.group().replaceAll(QUOTED, "$1$2$3"));
    return command;
  }

  private Process run(List<String> command) throws IOException {
    List<String> args = new ArrayList<>(command);
    args.add("dev");
    args.addAll(options);
    ProcessBuilder builder = new ProcessBuilder(args).redirectError(ProcessBuilder.Redirect.INHERIT);
    try {
      return builder.start();
    } catch (IOException missing) {
      if (!System.getProperty("os.name").startsWith("Windows")) throw missing;
      // npm installs zabra.cmd and npx.cmd, but Windows tries only the extension .exe.
      args.set(0, args.get(0) + ".cmd");
      return builder.command(args).start();
    }
  }

  /** Stops the server, or removes the space. Does nothing if it is not running. */
  @Override
  public synchronized void close() {
    if (!isRunning) return;
    isRunning = false;
    if (parent != null) {
      parent.get().call("DELETE", "/spaces/" + started.get("id"), null);
      return;
    }
    try {
      process.getOutputStream().close();
      if (process.waitFor(STOP_TIMEOUT_SECONDS, TimeUnit.SECONDS)) return;
      // The server may be a child of npx or zabra.cmd.
      process.descendants().forEach(ProcessHandle::destroyForcibly);
      process.destroyForcibly().waitFor();
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
    }
  }

  // region JUnit
  // The library's TestServer class is generated from this file by removing the JUnit regions.
  private static ZabraServer shared;

  /** The running test classes that use this extension. JUnit calls beforeAll again for each nested class. */
  private final List<ExtensionContext> activeClasses = new ArrayList<>();
  private long lastEvent;

  /** Returns an extension that uses a space on a single server shared across this JVM. */
  public static ZabraServer sharedSpace() {
    return new ZabraServer(List.of(), ZabraServer::shared);
  }

  private static synchronized ZabraServer shared() {
    if (shared == null) shared = new ZabraServer().start();
    return shared;
  }

  @Override
  public synchronized void beforeAll(ExtensionContext context) {
    activeClasses.add(context);
    start();
  }

  @Override
  public synchronized void beforeEach(ExtensionContext context) {
    start();
    reset();
    readNewEvents();
  }

  @Override
  public synchronized void afterEach(ExtensionContext context) {
    if (isRunning && context.getExecutionException().isPresent()) readNewEvents().forEach(System.err::println);
    closeIfUnused();
  }

  @Override
  public synchronized void afterAll(ExtensionContext context) {
    activeClasses.remove(context);
    closeIfUnused();
  }

  private void closeIfUnused() {
    if (!activeClasses.isEmpty()) return;
    close();
    lastEvent = 0;
  }

  /** Returns the events since the last call. */
  private List<Map<String, Object>> readNewEvents() {
    List<Map<String, Object>> events = events(lastEvent);
    if (!events.isEmpty()) lastEvent = (Long) events.get(events.size() - 1).get("n");
    return events;
  }
  // endregion

  /** Sends HTTP over a plain socket, because the JVM's HTTP client loads more slowly than the server. */
  private <T> T call(String method, String path, Map<String, ?> body) {
    URI control = URI.create(getStartupField("control"));
    byte[] sent = body == null ? new byte[0] : Json.text(body).getBytes(StandardCharsets.UTF_8);
    String head = method + " " + control.getPath() + path + " HTTP/1.0\r\nHost: " + control.getAuthority()
        + "\r\nContent-Length: " + sent.length;
    String token = token();
    if (token != null) head += "\r\nAuthorization: Bearer " + token;
    try (Socket socket = new Socket(control.getHost(), control.getPort())) {
      socket.getOutputStream().write((head + "\r\n\r\n").getBytes(StandardCharsets.US_ASCII));
      socket.getOutputStream().write(sent);
      String response = new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      String text = response.substring(response.indexOf("\r\n\r\n") + 4);
      if (!response.startsWith("200", 9)) throw new IllegalStateException(text.trim());
      return new Json(text).value();
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  /** Returns the value of --token, which every control request must send, or null. */
  private String token() {
    for (String item : options) {
      if (item.startsWith("--token=")) return item.substring("--token=".length());
    }
    int at = options.indexOf("--token");
    return at < 0 || at + 1 == options.size() ? null : options.get(at + 1);
  }

  /** The executable in the artifact zabra:zabra-executable-PLATFORM. */
  private static final class BundledExecutable {
    private static final Set<PosixFilePermission> OWNER_ONLY = PosixFilePermissions.fromString("rwx------");
    private static final String FIX =
        "; set the system property zabra.tmpdir to a directory in which you can create and run programs";

    /** Returns the platform as it appears in the artifact's name, such as linux-x64. */
    static String getPlatform() {
      String os = System.getProperty("os.name").toLowerCase(Locale.ROOT);
      String arch = System.getProperty("os.arch");
      return os.replaceFirst("^windows.*", "win32").replaceFirst("^mac.*", "darwin")
          + "-" + arch.replaceFirst("amd64|x86_64", "x64").replace("aarch64", "arm64");
    }

    /** Returns the path of the executable after extracting it once, or null if the artifact is missing. */
    static synchronized Path extract() {
      String resource = "/META-INF/zabra/" + getPlatform() + "/executable";
      URL description = BundledExecutable.class.getResource(resource + ".properties");
      if (description == null) return null;
      Path base = Path.of(System.getProperty("zabra.tmpdir", System.getProperty("java.io.tmpdir")));
      try (InputStream input = description.openStream()) {
        Properties properties = new Properties();
        properties.load(input);
        String name = "zabra-" + properties.getProperty("sha256").substring(0, 16);
        Path file = createUserDirectory(base.toAbsolutePath()).resolve(isPosix(base) ? name : name + ".exe");
        long size = Long.parseLong(properties.getProperty("size"));
        if (file.toFile().length() != size) copy(resource, file, size);
        deletePartialCopies(file);
        if (Files.isExecutable(file)) return file;
        throw new IllegalStateException("cannot run " + file + ", as on a file system mounted with noexec" + FIX);
      } catch (IOException error) {
        throw new UncheckedIOException("cannot extract the zabra executable to " + base + ": " + error + FIX, error);
      }
    }

    private static boolean isPosix(Path path) {
      return path.getFileSystem().supportedFileAttributeViews().contains("posix");
    }

    /** Returns a directory in which no other user can replace the executable. */
    private static Path createUserDirectory(Path base) throws IOException {
      // On Windows, each user has a separate temporary directory.
      if (!isPosix(base)) return Files.createDirectories(base.resolve("zabra-executables"));
      if (!Files.isDirectory(base)) Files.createDirectories(base);
      // The user.name property is "?" for a user ID without an account, which is common in containers.
      Path probe = Files.createTempFile(base, "zabra-", null);
      UserPrincipal user = Files.getOwner(probe);
      Files.delete(probe);
      Path directory = base.resolve("zabra-executables-" + user.getName());
      try {
        return Files.createDirectory(directory, PosixFilePermissions.asFileAttribute(OWNER_ONLY));
      } catch (FileAlreadyExistsException exists) {
        PosixFileAttributes found =
            Files.readAttributes(directory, PosixFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
        boolean isPrivate = found.owner().equals(user)
            && !found.permissions().contains(PosixFilePermission.GROUP_WRITE)
            && !found.permissions().contains(PosixFilePermission.OTHERS_WRITE);
        if (found.isDirectory() && isPrivate) return directory;
        throw new IOException(directory + " is not a directory that only you can write to", exists);
      }
    }

    private static String getPartialPrefix(Path file) {
      return "partial-" + file.getFileName() + "-";
    }

    /** Deletes what killed JVMs left behind. A JVM that is still copying then uses the complete file. */
    private static void deletePartialCopies(Path file) {
      File[] copies = file.getParent().toFile().listFiles((dir, name) -> name.startsWith(getPartialPrefix(file)));
      if (copies == null) return;
      for (File copy : copies) copy.delete();
    }

    /** Renames a complete copy into place, so that a concurrent JVM never runs a partial file. */
    private static void copy(String resource, Path file, long size) throws IOException {
      Path partial = Files.createTempFile(file.getParent(), getPartialPrefix(file), null);
      try {
        try (InputStream input = BundledExecutable.class.getResourceAsStream(resource);
            OutputStream output = Files.newOutputStream(partial)) {
          input.transferTo(output);
        }
        if (isPosix(file)) Files.setPosixFilePermissions(partial, OWNER_ONLY);
        Files.move(partial, file, StandardCopyOption.ATOMIC_MOVE);
      } catch (IOException error) {
        // Another JVM can have finished first and deleted this copy, or locked the file on Windows.
        if (file.toFile().length() != size) throw error;
      } finally {
        partial.toFile().delete();
      }
    }
  }

  /** A minimal JSON parser and serializer for the control API: Map, List, String, Long, Double, Boolean. */
  private static final class Json {
    private final String text;
    private int at;

    Json(String text) {
      this.text = text;
    }

    @SuppressWarnings("unchecked")
    <T> T value() {
      char first = next();
      if (first == '{') return (T) map();
      if (first == '[') return (T) list();
      if (first == '"') return (T) string();
      int begin = at - 1;
      while (at < text.length() && ",]} \n".indexOf(text.charAt(at)) < 0) at++;
      String item = text.substring(begin, at);
      if (item.equals("null")) return null;
      if (item.equals("true") || item.equals("false")) return (T) Boolean.valueOf(item);
      return (T) (item.matches("-?\\d+") ? (Object) Long.valueOf(item) : Double.valueOf(item));
    }

    /** Returns the next non-whitespace character. */
    private char next() {
      while (Character.isWhitespace(text.charAt(at))) at++;
      return text.charAt(at++);
    }

    private Map<String, Object> map() {
      Map<String, Object> found = new LinkedHashMap<>();
      for (char mark = next(); mark != '}'; mark = next()) {
        if (mark == ',') next();
        String name = string();
        next();
        found.put(name, value());
      }
      return found;
    }

    private List<Object> list() {
      List<Object> found = new ArrayList<>();
      for (char mark = next(); mark != ']'; mark = next()) {
        if (mark != ',') at--;
        found.add(value());
      }
      return found;
    }

    /** Parses a string whose opening quote has already been consumed. */
    private String string() {
      StringBuilder found = new StringBuilder();
      for (char each = text.charAt(at++); each != '"'; each = text.charAt(at++)) {
        if (each == '\\') {
          each = text.charAt(at++);
          int known = "nrtbf".indexOf(each);
          if (known >= 0) each = "\n\r\t\b\f".charAt(known);
          else if (each == 'u') {
            each = (char) Integer.parseInt(text.substring(at, at + 4), 16);
            at += 4;
          }
        }
        found.append(each);
      }
      return found.toString();
    }

    static String text(Object value) {
      if (value instanceof Map) {
        List<String> parts = new ArrayList<>();
        ((Map<?, ?>) value).forEach((name, each) -> parts.add(text(name) + ":" + text(each)));
        return "{" + String.join(",", parts) + "}";
      }
      if (!(value instanceof String)) return String.valueOf(value);
      StringBuilder json = new StringBuilder("\"");
      for (char each : ((String) value).toCharArray()) {
        if (each < ' ' || each == '"' || each == '\\') json.append(String.format("\\u%04x", (int) each));
        else json.append(each);
      }
      return json.append('"').toString();
    }
  }
}
