package main

import (
	"context"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
)

type saramaClient struct {
	inbox
	pauser
	leave   func()
	session atomic.Value
}

func (c *saramaClient) commit(partition int32, offset int64) {
	session := c.session.Load().(sarama.ConsumerGroupSession)
	setOffset(session, partition, offset)
	session.Commit()
}

func setOffset(session sarama.ConsumerGroupSession, partition int32, offset int64) {
	session.MarkOffset(topics()[0], partition, offset, "")  // moves only forwards
	session.ResetOffset(topics()[0], partition, offset, "") // moves only backwards
}

func (c *saramaClient) close() { c.leave() }

func (c *saramaClient) Dial(network, address string) (net.Conn, error) {
	return dialWatched(context.Background(), network, address)
}

func openSarama() client {
	c := &saramaClient{inbox: make(inbox), leave: func() {}}
	config := sarama.NewConfig()
	if settings["client_id"] != "" {
		config.ClientID = settings["client_id"]
	}
	if settings["reset"] == "earliest" {
		config.Consumer.Offsets.Initial = sarama.OffsetOldest
	}
	if settings["isolation"] == "read_committed" {
		config.Consumer.IsolationLevel = sarama.ReadCommitted
	}
	config.Net.Proxy.Enable, config.Net.Proxy.Dialer = true, c
	config.Metadata.RefreshFrequency = metadataAge
	config.Consumer.MaxWaitTime = fetchWait
	config.Consumer.Retry.Backoff = backoff
	config.Consumer.Fetch.Default = int32(number(settings["fetch_bytes"]))
	config.Consumer.Offsets.AutoCommit.Enable = settings["commit"] == "auto"
	config.Consumer.Offsets.AutoCommit.Interval = autoCommitTime
	config.Consumer.Group.Session.Timeout = sessionTime()
	config.Consumer.Group.Heartbeat.Interval = heartbeatTime
	config.Consumer.Group.Rebalance.Retry.Backoff = backoff
	if settings["group"] == "" {
		consumer := must(sarama.NewConsumer(servers(), config))
		for _, partition := range place.assignChosen() {
			go c.readAlone(consumer, partition, config.Consumer.Offsets.Initial)
		}
		return c
	}
	group := must(sarama.NewConsumerGroup(servers(), settings["group"], config))
	c.pauser = group
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for ctx.Err() == nil {
			if group.Consume(ctx, topics(), c) != nil {
				time.Sleep(backoff)
			}
		}
	}()
	c.leave = func() {
		cancel()
		<-ended
		group.Close()
	}
	return c
}

// readAlone begins again if Sarama gives up a partition, as it does when the offset is out of range.
func (c *saramaClient) readAlone(consumer sarama.Consumer, partition int32, initial int64) {
	for ; ; time.Sleep(backoff) {
		if reader, err := consumer.ConsumePartition(settings["topic"], partition, initial); err == nil {
			for message := range reader.Messages() {
				c.inbox <- &record{message.Topic, partition, message.Offset, message.Value, func() {}}
			}
		}
	}
}

func (c *saramaClient) Setup(session sarama.ConsumerGroupSession) error {
	c.session.Store(session)
	topic := topics()[0]
	if slices.Contains(session.Claims()[topic], 0) {
		if offset := takeSkip(); offset >= 0 {
			setOffset(session, 0, offset)
		}
	}
	place.assign(session.Claims()[topic])
	return nil
}

func (c *saramaClient) Cleanup(sarama.ConsumerGroupSession) error {
	place.revokeAll()
	return nil
}

func (c *saramaClient) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		handled := make(chan struct{})
		select {
		case c.inbox <- &record{message.Topic, message.Partition, message.Offset, message.Value, func() { close(handled) }}:
			<-handled
		case <-session.Context().Done():
			return nil
		}
		if settings["commit"] != "never" {
			session.MarkMessage(message, "")
		}
		if settings["commit"] == "each" {
			session.Commit()
		}
	}
	return nil
}
