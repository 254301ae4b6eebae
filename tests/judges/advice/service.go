// The services that use kafka-go. The only argument is a `Service` as JSON.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log"
	"net/http"
	"os"
	"time"

	"github.com/segmentio/kafka-go"
)

type service struct {
	Sink            string `json:"sink"`
	AutoCommit      bool   `json:"auto_commit"`
	Commit          string `json:"commit"`
	CommitIntervalS int    `json:"commit_interval_s"`
	Checks          bool   `json:"checks"`
	Acks            string `json:"acks"`
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func post(value []byte) error {
	response, err := http.Post(os.Getenv("URL"), "application/json", bytes.NewReader(value))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= 300 {
		return errors.New(response.Status)
	}
	return nil
}

func main() {
	var s service
	must(json.Unmarshal([]byte(os.Args[1]), &s))
	ctx := context.Background()
	bootstrap := os.Getenv("KAFKA_BOOTSTRAP_SERVERS")
	reader := kafka.NewReader(kafka.ReaderConfig{
		Brokers:        []string{bootstrap},
		GroupID:        "billing",
		Topic:          "orders",
		MaxWait:        500 * time.Millisecond,
		CommitInterval: time.Duration(s.CommitIntervalS) * time.Second,
	})
	writer := &kafka.Writer{Addr: kafka.TCP(bootstrap), Topic: "invoices", BatchSize: 1, AllowAutoTopicCreation: true}
	if s.Acks == "all" {
		writer.RequiredAcks = kafka.RequireAll
	}
	read := reader.FetchMessage
	if s.AutoCommit {
		read = reader.ReadMessage
	}
	for {
		order, err := read(ctx)
		must(err)
		if s.Commit == "before" {
			must(reader.CommitMessages(ctx, order))
		}
		if s.Sink == "http" {
			err = post(order.Value)
		} else {
			err = writer.WriteMessages(ctx, kafka.Message{Value: order.Value})
		}
		if s.Checks {
			must(err)
		}
		if s.Commit == "after" {
			must(reader.CommitMessages(ctx, order))
		}
	}
}
