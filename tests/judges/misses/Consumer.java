import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;

/** A consumer that obeys orders and reports what it does. consumers.py describes its arguments and lines. */
public class Consumer {
    static final Map<String, String> settings = new HashMap<>();
    static final ConcurrentLinkedQueue<String> orders = new ConcurrentLinkedQueue<>();

    public static void main(String[] arguments) throws Exception {
        for (String word : arguments) {
            settings.put(word.split("=", 2)[0], word.split("=", 2)[1]);
        }
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        Thread reader = new Thread(() -> {
            input.lines().forEach(orders::add);
            orders.add("close");
        });
        reader.setDaemon(true);
        try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(config())) {
            System.out.println("ready");
            input.readLine();
            reader.start();
            selectPartitions(consumer);
            obey(consumer);
        }
    }

    static Properties config() {
        Properties config = new Properties();
        String strings = "org.apache.kafka.common.serialization.StringDeserializer";
        config.put("bootstrap.servers", settings.get("servers"));
        config.put("key.deserializer", strings);
        config.put("value.deserializer", strings);
        config.put("group.protocol", settings.get("protocol"));
        config.put("auto.offset.reset", settings.get("reset"));
        config.put("enable.auto.commit", settings.get("commit").equals("auto"));
        config.put("auto.commit.interval.ms", 300);
        config.put("isolation.level", settings.get("isolation"));
        config.put("metadata.max.age.ms", 1000);
        config.put("fetch.max.wait.ms", 200);
        config.put("max.partition.fetch.bytes", settings.get("fetch_bytes"));
        config.put("max.poll.records", 1);
        config.put("metric.reporters", "");
        if (settings.get("protocol").equals("classic")) {
            config.put("session.timeout.ms", 3000);
            config.put("heartbeat.interval.ms", 400);
        }
        if (!settings.get("group").isEmpty()) {
            config.put("group.id", settings.get("group"));
        }
        if (!settings.get("client_id").isEmpty()) {
            config.put("client.id", settings.get("client_id"));
        }
        return config;
    }

    static TopicPartition partition(int number) {
        return new TopicPartition(settings.get("topic"), number);
    }

    static void selectPartitions(KafkaConsumer<String, String> consumer) {
        ConsumerRebalanceListener listener = new ConsumerRebalanceListener() {
            long skipTo = Long.parseLong(settings.get("skip_to"));

            public void onPartitionsRevoked(Collection<TopicPartition> revoked) {}

            public void onPartitionsAssigned(Collection<TopicPartition> assigned) {
                if (skipTo >= 0 && assigned.contains(partition(0))) {
                    consumer.seek(partition(0), skipTo);
                    skipTo = -1;
                }
            }
        };
        int count = Integer.parseInt(settings.get("partitions"));
        if (count > 0) {
            consumer.assign(IntStream.range(0, count).mapToObj(Consumer::partition).toList());
            listener.onPartitionsAssigned(consumer.assignment());
        } else {
            consumer.subscribe(List.of(settings.get("topic")), listener);
        }
    }

    static void obey(KafkaConsumer<String, String> consumer) throws InterruptedException {
        int count = Integer.parseInt(settings.get("count"));
        int obeyed = 0;
        String lastStatus = "";
        while (true) {
            for (; !orders.isEmpty(); obeyed++) {
                String[] words = orders.remove().split(" ");
                switch (words[0]) {
                    case "take" -> count = Integer.parseInt(words[1]);
                    case "seek" -> consumer.seek(partition(Integer.parseInt(words[1])), Long.parseLong(words[2]));
                    default -> {
                        return;
                    }
                }
            }
            if (count == 0) {
                Thread.sleep(100);
            } else if (takeOne(consumer) && count > 0) {
                count--;
            }
            String status = "at " + obeyed + " " + count + positions(consumer);
            if (!status.equals(lastStatus)) {
                System.out.println(lastStatus = status);
            }
        }
    }

    static boolean takeOne(KafkaConsumer<String, String> consumer) {
        var records = consumer.poll(Duration.ofMillis(100));
        records.forEach(record -> System.out.println("got " + record.value()));
        if (!records.isEmpty() && settings.get("commit").equals("each")) {
            try {
                consumer.commitSync(records.nextOffsets());
            } catch (KafkaException rebalanced) {
                // The next owner of the partition starts at the former commit.
            }
        }
        return !records.isEmpty();
    }

    static String positions(KafkaConsumer<String, String> consumer) {
        StringBuilder text = new StringBuilder();
        for (int number : consumer.assignment().stream().mapToInt(TopicPartition::partition).sorted().toArray()) {
            long position;
            try {
                position = consumer.position(partition(number), Duration.ofMillis(50));
            } catch (KafkaException | IllegalStateException unknown) {
                position = -1;
            }
            text.append(" " + number + ":" + position);
        }
        return text.toString();
    }
}
