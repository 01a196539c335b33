import java.io.*;
import java.nio.charset.StandardCharsets;
import java.util.*;
import org.apache.zookeeper.server.quorum.QuorumPeerConfig;

/**
 * Reads lines of tab-separated, Base64-encoded fields: a command, a file, and keys and values in turn. Writes
 * each file with Properties.store. For the command "parse", prints the settings that ZooKeeper reads from the
 * file, in the same format.
 */
public class StoreAndParse {
    public static void main(String[] args) throws Exception {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            String[] fields = Arrays.stream(line.split("\t", -1)).map(StoreAndParse::decode).toArray(String[]::new);
            Properties properties = new Properties();
            for (int i = 2; i < fields.length; i += 2) properties.setProperty(fields[i], fields[i + 1]);
            try (OutputStream file = new FileOutputStream(fields[1])) {
                properties.store(file, "written by Java\nsecond line: \u00e9");
            }
            if (fields[0].equals("parse")) print(parse(fields[1]));
        }
    }

    static Map<String, Object> parse(String file) throws Exception {
        System.getProperties().keySet().removeIf(name -> name.toString().startsWith("zookeeper."));
        QuorumPeerConfig config = new QuorumPeerConfig();
        config.parse(file);
        Map<String, Object> settings = new TreeMap<>();
        for (String name : System.getProperties().stringPropertyNames()) {
            if (name.matches("(?s)zookeeper\\.(?!server|group|weight).*")) settings.put(name, System.getProperty(name));
        }
        settings.put("dataDir", config.getDataDir());
        settings.put("dataLogDir", config.getDataLogDir());
        settings.put("tickTime", config.getTickTime());
        settings.put("initLimit", config.getInitLimit());
        settings.put("maxClientCnxns", config.getMaxClientCnxns());
        settings.put("clientPort", config.getClientPortAddress().getPort());
        settings.put("members", config.getQuorumVerifier());
        return settings;
    }

    static void print(Map<String, Object> settings) {
        StringJoiner line = new StringJoiner("\t");
        settings.forEach((name, value) -> line.add(encode(name)).add(encode(value.toString())));
        System.out.println("settings\t" + line);
    }

    static String decode(String field) {
        return new String(Base64.getDecoder().decode(field), StandardCharsets.UTF_8);
    }

    static String encode(String text) {
        return Base64.getEncoder().encodeToString(text.getBytes(StandardCharsets.UTF_8));
    }
}
