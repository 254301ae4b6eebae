import java.io.IOException;
import java.io.OutputStream;
import java.io.StringReader;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The program for the Java client. `settings` is a properties file; __init__.py describes the rest. */
public class Program {
    final Map<String, String> job = new HashMap<>();
    final Properties settings = new Properties();
    volatile boolean hasInputEnded;

    void main(String[] words) throws Exception {
        for (var word : words) {
            job.put(word.split("=", 2)[0], word.split("=", 2)[1]);
        }
        settings.load(new StringReader(job.get("settings")));
        settings.put("bootstrap.servers", job.get("servers"));
        if (job.get("role").equals("producer")) {
            produce();
        } else {
            Thread.ofPlatform().daemon().start(this::watchInput);
            consume();
        }
    }

    void watchInput() {
        try {
            System.in.transferTo(OutputStream.nullOutputStream());
        } catch (IOException error) {
            error.printStackTrace();
        }
        hasInputEnded = true;
    }

    void produce() throws Exception {
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (var each : job.get("records").split(",")) {
                var pair = each.split(":");
                var result = producer.send(new ProducerRecord<>(job.get("topic"), pair[0].isEmpty() ? null : pair[0], pair[1]));
                if (job.get("pipelines").equals("1")) {
                    Thread.sleep(100);
                } else if (job.get("checks").equals("1")) {
                    result.get();
                } else {
                    producer.flush();
                }
            }
        }
    }

    void consume() throws InterruptedException {
        settings.putAll(Map.of("group.id", job.get("group"), "enable.auto.commit", "false", "max.poll.records", "1"));
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(job.get("topic")));
            while (!hasInputEnded) {
                for (var record : consumer.poll(Duration.ofMillis(100))) {
                    IO.println("got " + record.value());
                    if (record.value().equals(job.get("fails_on"))) {
                        return;
                    }
                    Thread.sleep(record.value().equals("slow") ? Long.parseLong(job.get("slow_ms")) : 0);
                    IO.println("done " + record.value());
                    if (!job.get("commit").equals("none")) {
                        var isStale = job.get("commit").equals("stale") && record.value().equals("last");
                        var offset = new OffsetAndMetadata(record.offset() + (isStale ? -1 : job.get("commit").equals("own") ? 0 : 1));
                        try {
                            consumer.commitSync(Map.of(new TopicPartition(record.topic(), record.partition()), offset));
                        } catch (KafkaException error) {
                            // The group has dropped this member, which joins again in the next poll.
                        }
                    }
                }
            }
        }
    }
}
