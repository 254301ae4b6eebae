import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;

/** The consumer of tests/judges/misses, with the orders and settings that consumers.py adds. */
public class GroupMember extends Consumer {
    public static void main(String[] arguments) throws Exception {
        for (String word : arguments) {
            settings.put(word.split("=", 2)[0], word.split("=", 2)[1]);
        }
        Properties config = config();
        config.replace("session.timeout.ms", settings.get("session_ms"));
        if (settings.containsKey("poll_ms")) {
            config.put("max.poll.interval.ms", settings.get("poll_ms"));
        }
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        Thread reader = new Thread(() -> {
            input.lines().forEach(orders::add);
            System.exit(0);
        });
        reader.setDaemon(true);
        try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(config)) {
            System.out.println("ready");
            input.readLine();
            reader.start();
            selectPartitions(consumer);
            run(consumer);
        }
    }

    static void run(KafkaConsumer<String, String> consumer) throws InterruptedException {
        int count = Integer.parseInt(settings.get("count"));
        int obeyed = 0;
        String lastStatus = "";
        while (true) {
            for (; !orders.isEmpty(); obeyed++) {
                String[] words = orders.remove().split(" ");
                switch (words[0]) {
                    case "take" -> count = Integer.parseInt(words[1]);
                    case "seek" -> consumer.seek(partition(Integer.parseInt(words[1])), Long.parseLong(words[2]));
                    case "commit" -> consumer.commitSync(
                        Map.of(partition(Integer.parseInt(words[1])), new OffsetAndMetadata(Long.parseLong(words[2]))));
                    case "pause" -> consumer.pause(consumer.assignment());
                    case "resume" -> consumer.resume(consumer.assignment());
                    case "resubscribe" -> {
                        consumer.unsubscribe();
                        selectPartitions(consumer);
                    }
                    default -> {
                        return;
                    }
                }
            }
            if (count == 0) {
                Thread.sleep(20);
            } else if (takeOne(consumer) && count > 0) {
                count--;
            }
            String status = "at " + obeyed + " " + count;
            if (!status.equals(lastStatus)) {
                System.out.println(lastStatus = status);
            }
        }
    }
}
