import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;

/** A producer with the Java client. __init__.py describes its arguments and lines. */
public class Producer {
    static final Map<String, String> settings = new HashMap<>();

    public static void main(String[] arguments) throws Exception {
        for (String word : arguments) {
            settings.put(word.split("=", 2)[0], word.split("=", 2)[1]);
        }
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        KafkaProducer<String, String> producer = new KafkaProducer<>(config());
        System.out.println("ready");
        input.readLine();
        System.out.println("client " + producer.metrics().keySet().iterator().next().tags().get("client-id"));
        input.lines().forEach(line -> send(producer, line.split(" ")));
        System.exit(0);
    }

    static Properties config() {
        Properties config = new Properties();
        String strings = "org.apache.kafka.common.serialization.StringSerializer";
        config.put("bootstrap.servers", settings.get("servers"));
        config.put("key.serializer", strings);
        config.put("value.serializer", strings);
        config.put("acks", settings.get("acks"));
        config.put("enable.idempotence", settings.get("idempotent").equals("1"));
        config.put("max.in.flight.requests.per.connection", settings.get("in_flight"));
        config.put("retries", settings.get("retries"));
        config.put("request.timeout.ms", settings.get("timeout_ms"));
        config.put("retry.backoff.ms", 200);
        config.put("metadata.max.age.ms", 1000);
        config.put("metric.reporters", "");
        if (!settings.get("client_id").isEmpty()) {
            config.put("client.id", settings.get("client_id"));
        }
        return config;
    }

    static void send(KafkaProducer<String, String> producer, String[] words) {
        String number = words[1];
        Integer partition = settings.get("partitioner").equals("manual") ? Integer.valueOf(words[4]) : null;
        var record = new ProducerRecord<>(settings.get("topic"), partition, words[2].equals("-") ? null : words[2], words[3]);
        record.headers().add("number", number.getBytes());
        try {
            producer.send(record, (result, error) -> System.out.println(
                error == null
                    ? "acked " + number + " " + result.partition() + " " + result.offset()
                    : "failed " + number + " " + error.getClass().getSimpleName()));
        } catch (KafkaException error) {
            System.out.println("failed " + number + " " + error.getClass().getSimpleName());
        }
    }
}
