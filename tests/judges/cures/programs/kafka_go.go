package main

import (
	"context"
	"time"

	"github.com/segmentio/kafka-go"
)

// settings has the fields of both a Writer and a ReaderConfig, so that one line of source fits either.
type settings struct {
	*kafka.Writer
	*kafka.ReaderConfig
}

func run() {
	writer := &kafka.Writer{Addr: kafka.TCP(servers()...), Topic: job["topic"], BatchSize: 1}
	reader := kafka.ReaderConfig{
		Brokers:           servers(),
		Topic:             job["topic"],
		GroupID:           job["group"],
		HeartbeatInterval: 500 * time.Millisecond,
		JoinGroupBackoff:  200 * time.Millisecond,
		MaxWait:           time.Second,
	}
	func(config settings) {
		// SETTINGS
	}(settings{writer, &reader})
	if job["role"] == "consumer" {
		consume(kafka.NewReader(reader))
		return
	}
	defer writer.Close()
	for key, value := range records {
		check(writer.WriteMessages(context.Background(), kafka.Message{Key: key, Value: value}))
	}
}

func consume(reader *kafka.Reader) {
	defer reader.Close()
	for running.Err() == nil {
		if message, err := reader.FetchMessage(running); err == nil {
			if offset, commits := handle(message.Value, message.Offset); commits {
				message.Offset = offset - 1 // CommitMessages adds 1
				reader.CommitMessages(context.Background(), message)
			}
		}
	}
}
