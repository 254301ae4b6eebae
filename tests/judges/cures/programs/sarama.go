package main

import (
	"time"

	"github.com/IBM/sarama"
)

func run() {
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true
	config.Consumer.Offsets.AutoCommit.Enable = false
	config.Consumer.Group.Heartbeat.Interval = 500 * time.Millisecond
	// SETTINGS
	if job["role"] == "producer" {
		producer := must(sarama.NewSyncProducer(servers(), config))
		defer producer.Close()
		for key, value := range records {
			message := &sarama.ProducerMessage{Topic: job["topic"], Value: sarama.ByteEncoder(value)}
			if key != nil {
				message.Key = sarama.ByteEncoder(key)
			}
			_, _, err := producer.SendMessage(message)
			check(err)
		}
		return
	}
	group := must(sarama.NewConsumerGroup(servers(), job["group"], config))
	defer group.Close()
	for running.Err() == nil {
		if group.Consume(running, []string{job["topic"]}, handler{}) != nil {
			time.Sleep(200 * time.Millisecond)
		}
	}
}

type handler struct{}

func (handler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		if offset, commits := handle(message.Value, message.Offset); commits {
			session.MarkOffset(message.Topic, message.Partition, offset, "") // only raises the offset
			session.ResetOffset(message.Topic, message.Partition, offset, "")
			session.Commit()
		}
	}
	return nil
}
