package example

import (
	"bufio"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

type cluster struct {
	t       *testing.T
	brokers []string
	url     string
}

// startCluster starts a cluster that stops at the end of the test.
func startCluster(t *testing.T, options ...string) cluster {
	up := exec.Command("minikafka", append([]string{"up", "--no-project-file", "--port", "0", "--http-port", "0"}, options...)...)
	up.Stderr = os.Stderr
	output, err := up.StdoutPipe()
	if err == nil {
		err = up.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { up.Process.Kill(); up.Wait() })
	// Once the brokers are ready, it prints bootstrap.servers=… and http=…
	lines := bufio.NewScanner(output)
	next := func() string {
		if !lines.Scan() {
			t.Fatal("minikafka did not start")
		}
		_, value, _ := strings.Cut(lines.Text(), "=")
		return value
	}
	return cluster{t, strings.Split(next(), ","), next()}
}

func (c cluster) post(path, body string) {
	c.t.Helper()
	response, err := http.Post(c.url+path, "application/json", strings.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	defer response.Body.Close()
	if text, _ := io.ReadAll(response.Body); response.StatusCode != http.StatusOK {
		c.t.Fatalf("%s: %s", path, text)
	}
}

func TestRecordSurvivesTheCrashOfTheLeader(t *testing.T) {
	kafka := startCluster(t, "--topic", "orders")
	kafka.post("/v1/cluster/move-leader", `{"topic": "orders", "partition": 0, "to": 2}`)
	client, err := kgo.NewClient(kgo.SeedBrokers(kafka.brokers...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	kafka.post("/v1/brokers/2/crash", "")
	record := &kgo.Record{Topic: "orders", Value: []byte("one coffee")}
	if err := client.ProduceSync(t.Context(), record).FirstErr(); err != nil {
		t.Fatal(err)
	}
	kafka.post("/v1/brokers/2/restart", "")

	kafka.post("/v1/waits/in-sync", `{"topic": "orders", "timeout": 60}`)
	kafka.post("/v1/waits/for-records", `{"topic": "orders", "count": 1}`)
}
