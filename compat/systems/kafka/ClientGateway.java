import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Exposes Kafka's Java clients over HTTP, so that one JVM serves the whole check. The path names the
 * operation, and both bodies are JSON. Arguments: the HTTP port and the bootstrap servers.
 */
public final class ClientGateway {
  private static final int TIMEOUT_MS = 30_000;

  private final ObjectMapper json = new ObjectMapper();
  private final Map<String, Object> config;
  private final Admin admin;
  private final KafkaProducer<String, String> producer;

  private ClientGateway(String bootstrapServers) {
    config = Map.of("bootstrap.servers", bootstrapServers, "default.api.timeout.ms", TIMEOUT_MS);
    admin = Admin.create(config);
    producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
  }

  public static void main(String[] args) throws IOException {
    var server = HttpServer.create(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[0])), 0);
    server.createContext("/", new ClientGateway(args[1])::handle);
    server.setExecutor(Executors.newCachedThreadPool());
    server.start();
  }

  private void handle(HttpExchange exchange) throws IOException {
    int status = 200;
    Object result;
    try {
      result = execute(exchange.getRequestURI().getPath(), json.readTree(exchange.getRequestBody()));
    } catch (Exception error) {
      status = 500;
      result = (error instanceof ExecutionException ? error.getCause() : error).toString();
    }
    exchange.sendResponseHeaders(status, 0);
    json.writeValue(exchange.getResponseBody(), result);
  }

  private Object execute(String operation, JsonNode request) throws Exception {
    String topic = request.path("topic").asText();
    return switch (operation) {
      case "/describeCluster" -> describeCluster();
      case "/createTopic" -> createTopic(topic, request.get("replicas"));
      case "/describeTopic" -> describeTopic(topic);
      case "/setConfig" -> setConfig(topic, request.get("name").asText(), request.get("value").asText());
      case "/denyWrites" -> denyWrites(topic);
      case "/produce" -> produce(topic, request.get("partition").asInt(), request.get("value").asText());
      case "/consume" -> consume(topic);
      default -> throw new IllegalArgumentException("unknown operation " + operation);
    };
  }

  private Object describeCluster() throws Exception {
    var cluster = admin.describeCluster();
    Node controller = cluster.controller().get();
    return Map.of(
        "brokers", cluster.nodes().get().stream().map(Node::id).sorted().toList(),
        "controller", controller == null ? -1 : controller.id());
  }

  /** {@code replicas} lists the broker IDs of each partition. */
  private Object createTopic(String topic, JsonNode replicas) throws Exception {
    var assignments = new HashMap<Integer, List<Integer>>();
    for (JsonNode brokers : replicas) {
      assignments.put(assignments.size(), List.of(json.treeToValue(brokers, Integer[].class)));
    }
    return admin.createTopics(List.of(new NewTopic(topic, assignments))).all().get();
  }

  private Object describeTopic(String topic) throws Exception {
    return admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions().stream()
        .map(partition -> Map.of(
            "leader", partition.leader() == null ? -1 : partition.leader().id(),
            "isr", partition.isr().stream().map(Node::id).sorted().toList()))
        .toList();
  }

  private Object setConfig(String topic, String name, String value) throws Exception {
    var resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
    var change = new AlterConfigOp(new ConfigEntry(name, value), AlterConfigOp.OpType.SET);
    return admin.incrementalAlterConfigs(Map.of(resource, List.of(change))).all().get();
  }

  /** Also allows DESCRIBE, so that the partition leader rejects the write, and not the metadata request. */
  private Object denyWrites(String topic) throws Exception {
    var pattern = new ResourcePattern(ResourceType.TOPIC, topic, PatternType.LITERAL);
    var allow = new AccessControlEntry("User:*", "*", AclOperation.DESCRIBE, AclPermissionType.ALLOW);
    var deny = new AccessControlEntry("User:*", "*", AclOperation.WRITE, AclPermissionType.DENY);
    return admin.createAcls(List.of(new AclBinding(pattern, allow), new AclBinding(pattern, deny))).all().get();
  }

  private Object produce(String topic, int partition, String value) throws Exception {
    return producer.send(new ProducerRecord<>(topic, partition, null, value)).get().offset();
  }

  private Object consume(String topic) {
    try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
      var partitions =
          consumer.partitionsFor(topic).stream().map(info -> new TopicPartition(topic, info.partition())).toList();
      consumer.assign(partitions);
      consumer.seekToBeginning(partitions);
      var endOffsets = consumer.endOffsets(partitions);
      var values = new ArrayList<String>();
      while (partitions.stream().anyMatch(partition -> consumer.position(partition) < endOffsets.get(partition))) {
        var records = consumer.poll(Duration.ofMillis(TIMEOUT_MS));
        if (records.isEmpty()) throw new IllegalStateException("timed out before the end of " + topic);
        records.forEach(record -> values.add(record.value()));
      }
      return values;
    }
  }
}
