import static org.junit.jupiter.api.Assertions.assertEquals;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class FailoverTest {
    private final HttpClient http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private Process up;
    private String brokers;
    private String url;

    @BeforeEach
    void startCluster() throws Exception {
        up = new ProcessBuilder("minikafka", "up", "--no-project-file",
                        "--port", "0", "--http-port", "0", "--topic", "orders")
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        // Once the brokers are ready, it prints bootstrap.servers=… and http=…
        brokers = up.inputReader().readLine().split("=")[1];
        url = up.inputReader().readLine().split("=")[1];
    }

    @AfterEach
    void stopCluster() throws Exception {
        up.destroy();
        up.waitFor();
    }

    private void post(String path, String body) throws Exception {
        var request = HttpRequest.newBuilder(URI.create(url + path))
                .header("Content-Type", "application/json")
                .POST(HttpRequest.BodyPublishers.ofString(body))
                .build();
        var response = http.send(request, HttpResponse.BodyHandlers.ofString());
        assertEquals(200, response.statusCode(), response.body());
    }

    @Test
    void recordSurvivesTheCrashOfTheLeader() throws Exception {
        post("/v1/cluster/move-leader", "{\"topic\": \"orders\", \"partition\": 0, \"to\": 2}");
        Map<String, Object> settings = Map.of("bootstrap.servers", brokers);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            post("/v1/brokers/2/crash", "");
            producer.send(new ProducerRecord<>("orders", "one coffee")).get();
        }
        post("/v1/brokers/2/restart", "");

        post("/v1/waits/in-sync", "{\"topic\": \"orders\", \"timeout\": 60}");
        post("/v1/waits/for-records", "{\"topic\": \"orders\", \"count\": 1}");
    }
}
