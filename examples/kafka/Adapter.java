import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The adapter for Kafka's Java client, from release 3.0 on. The messages are in docs/reference/kafka-adapters.md. */
public final class Adapter implements ConsumerRebalanceListener {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final List<String> ABILITIES = List.of(
            "idempotence", "order", "transactions", "groups", "fencing", "rebalances", "handover", "confirmed-commits",
            "cooperative", "gzip", "snappy", "lz4", "zstd");
    /** After a timeout, these calls may still take effect, and the producer accepts only the same call again. */
    private static final Set<String> REPEATED = Set.of("send_offsets", "commit", "abort", "rewind");

    private final String name;
    private KafkaProducer<String, String> producer;
    private KafkaConsumer<String, String> consumer;
    private String topic;
    private Map<String, Future<RecordMetadata>> sent = new LinkedHashMap<>();
    private List<Object> steps = new ArrayList<>();

    private Adapter(String name) {
        this.name = name;
    }

    public static void main(String[] arguments) throws IOException {
        var library = library();
        var clients = new HashMap<String, Adapter>();
        var threads = Executors.newCachedThreadPool();
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            JsonNode message = JSON.readTree(line);
            String type = message.get("body").get("type").asText();
            if (type.equals("init")) {
                answer(message, "init_ok", library);
                continue;
            }
            Adapter client = clients.computeIfAbsent(message.get("src").asText(), Adapter::new);
            if (type.equals("close")) {
                clients.remove(client.name);
            }
            threads.execute(() -> client.serve(type, message));
        }
        System.exit(0);
    }

    private static Map<String, Object> library() throws IOException {
        var release = new Properties();
        try (var file = KafkaProducer.class.getResourceAsStream("/kafka/kafka-version.properties")) {
            release.load(file);
        }
        String version = release.getProperty("version");
        var abilities = new ArrayList<>(ABILITIES);
        if (!version.startsWith("3.")) {
            abilities.add("server");
        }
        return Map.of("library", "kafka-clients " + version, "abilities", abilities);
    }

    private static void answer(JsonNode message, String type, Map<String, Object> fields) {
        var body = new HashMap<>(fields);
        body.put("type", type);
        body.put("in_reply_to", message.get("body").get("msg_id"));
        System.out.println(JSON.<JsonNode>valueToTree(
                Map.of("src", message.get("dest"), "dest", message.get("src"), "body", body)));
    }

    private static Map<String, Object> failure(String request, Throwable error) {
        String then = "abort";
        if (error instanceof ProducerFencedException
                || error instanceof AuthorizationException
                || !(error instanceof KafkaException)) {
            then = "replace";
        } else if (error instanceof TimeoutException && REPEATED.contains(request)) {
            then = "retry";
        }
        String cause = error.getCause() == null ? "" : ", because of " + error.getCause();
        return Map.of("text", (error + cause).replaceAll("org\\.apache\\.kafka[a-z.]*", ""), "then", then);
    }

    private synchronized void serve(String type, JsonNode message) {
        try {
            answer(message, type + "_ok", perform(type, message.get("body")));
        } catch (Throwable error) {
            answer(message, "error", failure(type, error));
        }
    }

    private Map<String, Object> perform(String type, JsonNode request) throws InterruptedException {
        switch (type) {
            case "open" -> open(request);
            case "send" -> send(request);
            case "flush" -> {
                return flush();
            }
            case "begin" -> {
                sent = new LinkedHashMap<>();
                producer.beginTransaction();
            }
            case "send_offsets" -> producer.sendOffsetsToTransaction(offsets(request), consumer.groupMetadata());
            case "commit" -> producer.commitTransaction();
            case "abort" -> producer.abortTransaction();
            case "commit_offsets" -> consumer.commitSync(offsets(request));
            case "rewind" -> consumer.committed(consumer.assignment()).forEach(consumer::seek);
            case "poll" -> {
                poll(Duration.ofMillis(request.get("timeout_ms").asLong()));
                return takeSteps();
            }
            case "close" -> {
                close();
                return takeSteps();
            }
            default -> throw new IllegalArgumentException("no request is named " + type);
        }
        return Map.of();
    }

    private void open(JsonNode request) {
        JsonNode times = request.get("times");
        Map<String, Object> shared = Map.of(
                "bootstrap.servers", request.get("bootstrap").asText(),
                "client.id", name,
                "request.timeout.ms", times.get("request_ms").asInt(),
                "reconnect.backoff.max.ms", 500,
                "retry.backoff.max.ms", 500,
                "enable.metrics.push", false,
                "metric.reporters", "");
        if (request.has("producer")) {
            openProducer(new HashMap<>(shared), request.get("producer"), times);
        }
        if (request.has("consumer")) {
            openConsumer(new HashMap<>(shared), request.get("consumer"), times);
        }
    }

    private void openProducer(Map<String, Object> settings, JsonNode wanted, JsonNode times) {
        settings.put("enable.idempotence", true);
        settings.put("linger.ms", wanted.get("linger_ms").asInt());
        settings.put("compression.type", wanted.get("compression").asText());
        settings.put("delivery.timeout.ms", times.get("delivery_ms").asInt());
        settings.put("max.block.ms", times.get("delivery_ms").asInt());
        boolean isTransactional = wanted.hasNonNull("transactional_id");
        if (isTransactional) {
            settings.put("transactional.id", wanted.get("transactional_id").asText());
            settings.put("transaction.timeout.ms", times.get("transaction_ms").asInt());
        }
        producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        if (isTransactional) {
            producer.initTransactions();
        }
    }

    private void openConsumer(Map<String, Object> settings, JsonNode wanted, JsonNode times) {
        settings.put("group.id", wanted.get("group").asText());
        settings.put("enable.auto.commit", wanted.get("auto_commit").asBoolean());
        settings.put("auto.commit.interval.ms", times.get("auto_commit_ms").asInt());
        settings.put("auto.offset.reset", "earliest");
        settings.put("isolation.level", "read_committed");
        settings.put("default.api.timeout.ms", times.get("delivery_ms").asInt());
        settings.put("max.poll.interval.ms", times.get("rebalance_ms").asInt());
        settings.put("max.poll.records", wanted.get("records_max").asInt());
        settings.put("max.partition.fetch.bytes", wanted.get("fetch_bytes").asInt());
        String assignor = wanted.get("assignor").asText();
        if (assignor.equals("server")) {
            settings.put("group.protocol", "consumer");
        } else {
            settings.put("group.protocol", "classic");
            settings.put("session.timeout.ms", times.get("session_ms").asInt());
            settings.put("heartbeat.interval.ms", times.get("heartbeat_ms").asInt());
        }
        if (assignor.equals("cooperative")) {
            settings.put("partition.assignment.strategy", CooperativeStickyAssignor.class.getName());
        }
        topic = wanted.get("topic").asText();
        consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        if (wanted.get("listener").asBoolean()) {
            consumer.subscribe(List.of(topic), this);
        } else {
            consumer.subscribe(List.of(topic));
        }
    }

    private void send(JsonNode request) {
        String output = request.get("topic").asText();
        for (JsonNode record : request.get("records")) {
            String value = record.get(1).asText();
            sent.put(value, producer.send(new ProducerRecord<>(output, record.get(0).asInt(), null, value)));
        }
    }

    private Map<String, Object> flush() throws InterruptedException {
        var results = new ArrayList<Object>();
        for (var entry : sent.entrySet()) {
            var result = new HashMap<String, Object>(Map.of("value", entry.getKey()));
            try {
                result.put("offset", entry.getValue().get().offset());
            } catch (ExecutionException error) {
                result.putAll(failure("send", error.getCause()));
            }
            results.add(result);
        }
        sent = new LinkedHashMap<>();
        return Map.of("results", results);
    }

    private Map<TopicPartition, OffsetAndMetadata> offsets(JsonNode request) {
        var offsets = new HashMap<TopicPartition, OffsetAndMetadata>();
        for (JsonNode pair : request.get("offsets")) {
            offsets.put(new TopicPartition(topic, pair.get(0).asInt()), new OffsetAndMetadata(pair.get(1).asLong()));
        }
        return offsets;
    }

    private void poll(Duration timeout) {
        var records = new ArrayList<Object>();
        for (var record : consumer.poll(timeout)) {
            records.add(List.of(record.partition(), record.offset(), record.value()));
        }
        steps.add(List.of("records", records));
    }

    private void close() {
        try {
            if (consumer != null) {
                consumer.close();
            }
        } finally {
            if (producer != null) {
                producer.close(Duration.ofSeconds(1));
            }
        }
    }

    private Map<String, Object> takeSteps() {
        var taken = steps;
        steps = new ArrayList<>();
        return Map.of("steps", taken);
    }

    private static List<Integer> indexes(Collection<TopicPartition> partitions) {
        return partitions.stream().map(TopicPartition::partition).toList();
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        steps.add(List.of("assigned", indexes(partitions), consumer.groupMetadata().generationId()));
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        steps.add(List.of("revoked", indexes(partitions)));
    }

    @Override
    public void onPartitionsLost(Collection<TopicPartition> partitions) {
        steps.add(List.of("lost", indexes(partitions)));
    }
}
