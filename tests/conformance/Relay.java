import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Copies orders to invoices, and prints each order. Arguments: servers, reset, NAME=VALUE... */
public class Relay {
    public static void main(String[] args) throws Exception {
        Properties config = new Properties();
        config.put("bootstrap.servers", args[0]);
        config.put("auto.offset.reset", args[1]);
        config.put("group.id", "billing");
        for (int i = 2; i < args.length; i++) {
            config.put(args[i].split("=")[0], args[i].split("=")[1]);
        }
        boolean transactional = config.containsKey("transactional.id");
        config.put("enable.auto.commit", !transactional);
        Thread input = new Thread(() -> new java.util.Scanner(System.in).hasNext());
        input.start();
        var text = new StringDeserializer();
        try (var consumer = new KafkaConsumer<>(config, text, text);
                var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            if (transactional) producer.initTransactions();
            consumer.subscribe(List.of("orders"));
            while (input.isAlive()) {
                var orders = consumer.poll(Duration.ofMillis(100));
                if (orders.isEmpty()) continue;
                if (transactional) producer.beginTransaction();
                for (var order : orders) {
                    producer.send(new ProducerRecord<>("invoices", order.value())).get();
                    System.out.println(order.value());
                }
                if (transactional) {
                    producer.sendOffsetsToTransaction(orders.nextOffsets(), consumer.groupMetadata());
                    producer.commitTransaction();
                }
            }
        }
    }
}
