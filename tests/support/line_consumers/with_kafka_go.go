package main

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/segmentio/kafka-go"
)

type kafkaGoMember struct{ *kafka.Reader }

// kafkaGoReaders has no group, and therefore needs a reader for each partition.
type kafkaGoReaders struct{ inbox }

func (kafkaGoReaders) close() {}

func openKafkaGo() client {
	config := kafka.ReaderConfig{
		Brokers:        servers(),
		Dialer:         &kafka.Dialer{ClientID: settings["client_id"], DialFunc: dialWatched},
		MaxBytes:       number(settings["fetch_bytes"]),
		MaxWait:        fetchWait * 2, // it is also the deadline of the socket
		StartOffset:    kafka.LastOffset,
		ReadBackoffMax: backoff,
	}
	if settings["reset"] == "earliest" {
		config.StartOffset = kafka.FirstOffset
	}
	if settings["isolation"] == "read_committed" {
		config.IsolationLevel = kafka.ReadCommitted
	}
	if settings["group"] == "" {
		readers := kafkaGoReaders{make(inbox)}
		for _, partition := range place.assignChosen() {
			config.Topic, config.Partition = settings["topic"], int(partition)
			go readers.read(kafka.NewReader(config))
		}
		return readers
	}
	config.GroupID, config.GroupTopics = settings["group"], topics()
	config.SessionTimeout, config.HeartbeatInterval, config.JoinGroupBackoff = sessionTime(), heartbeatTime, backoff
	config.WatchPartitionChanges, config.PartitionWatchInterval = true, metadataAge
	config.Logger = kafka.LoggerFunc(followAssignment)
	if settings["commit"] == "auto" {
		config.CommitInterval = autoCommitTime
	}
	return kafkaGoMember{kafka.NewReader(config)}
}

func (readers kafkaGoReaders) read(reader *kafka.Reader) {
	reader.SetOffset(reader.Config().StartOffset)
	for {
		if next, err := reader.FetchMessage(context.Background()); err == nil {
			readers.inbox <- &record{next.Topic, int32(next.Partition), next.Offset, next.Value, func() {}}
		}
	}
}

var partitionInLog = regexp.MustCompile(`partition:(\d+)`)

// followAssignment reads the log, because a Reader has no callback for a rebalance.
func followAssignment(format string, arguments ...any) {
	switch {
	case strings.HasPrefix(format, "subscribed to topics and partitions"):
		var partitions []int32
		for _, match := range partitionInLog.FindAllStringSubmatch(fmt.Sprintf(format, arguments...), -1) {
			partitions = append(partitions, int32(number(match[1])))
		}
		place.assign(partitions)
	case strings.HasPrefix(format, "stopped heartbeat"):
		place.revokeAll()
	}
}

func (c kafkaGoMember) poll() *record {
	ctx, cancel := context.WithTimeout(context.Background(), pollTime)
	defer cancel()
	next, err := c.FetchMessage(ctx)
	if err != nil {
		return nil
	}
	return &record{next.Topic, int32(next.Partition), next.Offset, next.Value, func() {
		if settings["commit"] != "never" {
			c.CommitMessages(context.Background(), next)
		}
	}}
}

func (c kafkaGoMember) commit(partition int32, offset int64) {
	c.CommitMessages(context.Background(), kafka.Message{Topic: topics()[0], Partition: int(partition), Offset: offset - 1})
}

func (c kafkaGoMember) close() { c.Close() }
