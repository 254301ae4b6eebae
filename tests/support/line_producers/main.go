// A producer with Sarama or kafka-go. __init__.py describes its arguments and lines.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
)

const (
	backoff     = 200 * time.Millisecond
	metadataAge = time.Second
)

type record struct {
	number     string
	key, value []byte
	partition  int
}

var settings = map[string]string{}

func number(word string) int {
	value, err := strconv.Atoi(word)
	if err != nil {
		panic(err)
	}
	return value
}

func timeout() time.Duration { return time.Duration(number(settings["timeout_ms"])) * time.Millisecond }

func report(sent any, partition int, offset int64, err error) {
	if err != nil {
		fmt.Printf("failed %s %v\n", sent.(record).number, err)
	} else {
		fmt.Printf("acked %s %d %d\n", sent.(record).number, partition, offset)
	}
}

func main() {
	for _, word := range os.Args[1:] {
		name, value, _ := strings.Cut(word, "=")
		settings[name] = value
	}
	fmt.Println("ready")
	lines := bufio.NewScanner(os.Stdin)
	lines.Scan()
	open := map[string]func([]string) func(record){"sarama": openSarama, "kafka-go": openKafkaGo}
	send := open[settings["library"]](strings.Split(settings["servers"], ","))
	for lines.Scan() {
		words := strings.Fields(lines.Text())
		next := record{number: words[1], value: []byte(words[3]), partition: number(words[4])}
		if words[2] != "-" {
			next.key = []byte(words[2])
		}
		send(next)
	}
}

func openSarama(servers []string) func(record) {
	config := sarama.NewConfig()
	if settings["client_id"] != "" {
		config.ClientID = settings["client_id"]
	}
	if settings["partitioner"] == "manual" {
		config.Producer.Partitioner = sarama.NewManualPartitioner
	}
	config.Producer.RequiredAcks = sarama.RequiredAcks(number(settings["acks"]))
	config.Net.MaxOpenRequests = number(settings["in_flight"])
	if settings["idempotent"] == "1" {
		config.Producer.Idempotent, config.Net.MaxOpenRequests = true, 1
	}
	config.Producer.Timeout, config.Net.ReadTimeout = timeout(), timeout()
	config.Producer.Retry.Max, config.Producer.Retry.Backoff = number(settings["retries"]), backoff
	config.Producer.Return.Successes = true
	config.Metadata.RefreshFrequency = metadataAge
	producer, err := sarama.NewAsyncProducer(servers, config)
	if err != nil {
		panic(err)
	}
	go func() {
		for {
			select {
			case message := <-producer.Successes():
				report(message.Metadata, int(message.Partition), message.Offset, nil)
			case failure := <-producer.Errors():
				report(failure.Msg.Metadata, -1, -1, failure.Err)
			}
		}
	}()
	fmt.Println("client", config.ClientID)
	return func(next record) {
		message := &sarama.ProducerMessage{
			Topic:     settings["topic"],
			Value:     sarama.ByteEncoder(next.value),
			Headers:   []sarama.RecordHeader{{Key: []byte("number"), Value: []byte(next.number)}},
			Partition: int32(next.partition),
			Metadata:  next,
		}
		if next.key != nil {
			message.Key = sarama.ByteEncoder(next.key)
		}
		producer.Input() <- message
	}
}

func openKafkaGo(servers []string) func(record) {
	writer := &kafka.Writer{
		Addr:            kafka.TCP(servers...),
		Topic:           settings["topic"],
		Transport:       &kafka.Transport{ClientID: settings["client_id"], MetadataTTL: metadataAge},
		Balancer:        &kafka.Hash{},
		RequiredAcks:    kafka.RequiredAcks(number(settings["acks"])),
		MaxAttempts:     number(settings["retries"]) + 1,
		WriteBackoffMin: backoff,
		WriteBackoffMax: backoff,
		WriteTimeout:    timeout(),
		BatchTimeout:    5 * time.Millisecond,
		Async:           true,
		Completion: func(messages []kafka.Message, err error) {
			for _, message := range messages {
				report(message.WriterData, message.Partition, message.Offset, err)
			}
		},
	}
	if settings["partitioner"] == "manual" {
		writer.Balancer = kafka.BalancerFunc(func(message kafka.Message, _ ...int) int {
			return message.WriterData.(record).partition
		})
	}
	fmt.Println("client", settings["client_id"])
	return func(next record) {
		headers := []kafka.Header{{Key: "number", Value: []byte(next.number)}}
		message := kafka.Message{Key: next.key, Value: next.value, Headers: headers, WriterData: next}
		if err := writer.WriteMessages(context.Background(), message); err != nil {
			report(next, -1, -1, err)
		}
	}
}
