package main

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func run() {
	options := []kgo.Opt{
		kgo.SeedBrokers(servers()...),
		kgo.MetadataMinAge(200 * time.Millisecond),
		// SETTINGS
	}
	if job["role"] == "producer" {
		client := must(kgo.NewClient(options...))
		defer client.Close()
		for key, value := range records {
			check(client.ProduceSync(context.Background(), &kgo.Record{Topic: job["topic"], Key: key, Value: value}).FirstErr())
		}
		return
	}
	client := must(kgo.NewClient(append(
		options,
		kgo.ConsumerGroup(job["group"]),
		kgo.ConsumeTopics(job["topic"]),
		kgo.DisableAutoCommit(),
		kgo.BlockRebalanceOnPoll(),
		kgo.HeartbeatInterval(500*time.Millisecond),
		kgo.FetchMaxWait(200*time.Millisecond),
	)...))
	defer client.CloseAllowingRebalance()
	for running.Err() == nil {
		for _, record := range client.PollRecords(running, 1).Records() {
			if offset, commits := handle(record.Value, record.Offset); commits {
				record.Offset = offset - 1 // CommitRecords adds 1
				client.CommitRecords(context.Background(), record)
			}
		}
		client.AllowRebalance()
	}
}
