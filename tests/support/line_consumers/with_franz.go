package main

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

type franzClient struct{ *kgo.Client }

func openFranz() client {
	start := kgo.NewOffset().AtEnd()
	if settings["reset"] == "earliest" {
		start = kgo.NewOffset().AtStart()
	}
	options := []kgo.Opt{
		kgo.SeedBrokers(servers()...),
		kgo.Dialer(dialWatched),
		kgo.ConsumeResetOffset(start),
		kgo.MetadataMaxAge(metadataAge),
		kgo.MetadataMinAge(backoff),
		kgo.FetchMaxWait(fetchWait),
		kgo.FetchMaxPartitionBytes(int32(number(settings["fetch_bytes"]))),
	}
	if settings["client_id"] != "" {
		options = append(options, kgo.ClientID(settings["client_id"]))
	}
	if settings["isolation"] == "read_committed" {
		options = append(options, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	if settings["group"] != "" {
		return franzClient{must(kgo.NewClient(append(options, franzGroupOptions()...)...))}
	}
	starts := map[int32]kgo.Offset{}
	for _, partition := range place.assignChosen() {
		starts[partition] = start
	}
	options = append(options, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{settings["topic"]: starts}))
	return franzClient{must(kgo.NewClient(options...))}
}

func franzGroupOptions() []kgo.Opt {
	topic := topics()[0]
	lose := func(_ context.Context, _ *kgo.Client, lost map[string][]int32) {
		if len(lost) > 0 {
			place.revoke(func(partition int32) bool { return slices.Contains(lost[topic], partition) })
		}
	}
	commits := kgo.DisableAutoCommit()
	if settings["commit"] == "auto" {
		commits = kgo.AutoCommitInterval(autoCommitTime)
	}
	return []kgo.Opt{
		commits,
		kgo.ConsumerGroup(settings["group"]),
		kgo.ConsumeTopics(topics()...),
		kgo.SessionTimeout(sessionTime()),
		kgo.HeartbeatInterval(heartbeatTime),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, added map[string][]int32) {
			place.assign(added[topic])
		}),
		kgo.OnPartitionsLost(lose),
		kgo.OnPartitionsRevoked(func(ctx context.Context, c *kgo.Client, revoked map[string][]int32) {
			if settings["commit"] == "auto" { // this callback replaces one that commits
				c.CommitUncommittedOffsets(ctx)
			}
			lose(ctx, c, revoked)
		}),
		kgo.AdjustFetchOffsetsFn(skipAtStart),
	}
}

func skipAtStart(_ context.Context, starts map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	if _, isAssigned := starts[topics()[0]][0]; isAssigned {
		if offset := takeSkip(); offset >= 0 {
			starts[topics()[0]][0] = kgo.NewOffset().At(offset)
		}
	}
	return starts, nil
}

func (c franzClient) poll() *record {
	ctx, cancel := context.WithTimeout(context.Background(), pollTime)
	defer cancel()
	for _, next := range c.PollRecords(ctx, 1).Records() {
		return &record{next.Topic, next.Partition, next.Offset, next.Value, func() {
			if settings["commit"] == "each" {
				c.CommitRecords(context.Background(), next)
			}
		}}
	}
	return nil
}

func (c franzClient) seek(partition int32, offset int64) {
	c.SetOffsets(map[string]map[int32]kgo.EpochOffset{settings["topic"]: {partition: {Epoch: -1, Offset: offset}}})
}

func (c franzClient) close() { c.Close() }
