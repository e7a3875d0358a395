// This file lets Whitewater call franz-go.

package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	libraryName   = "franz-go"
	libraryModule = "github.com/twmb/franz-go"
)

// The list lacks "handover", because franz-go's last automatic commit leaves out the records of the latest poll.
var abilities = []string{
	"idempotence", "order", "transactions", "groups", "fencing", "rebalances", "confirmed-commits",
	"cooperative", "server", "gzip", "snappy", "lz4", "zstd",
}

var codecs = map[string]kgo.CompressionCodec{
	"none":   kgo.NoCompression(),
	"gzip":   kgo.GzipCompression(),
	"snappy": kgo.SnappyCompression(),
	"lz4":    kgo.Lz4Compression(),
	"zstd":   kgo.ZstdCompression(),
}

// A franzClient has one kgo.Client, which both produces and consumes.
type franzClient struct {
	name     string
	journal  *journal
	consumer *consumerSettings
	kafka    *kgo.Client

	// Only a client with both transactions and a group has a session, which ends its transactions.
	session *kgo.GroupTransactSession
	// sendFailure is the first error of a record in the open transaction.
	sendFailure atomic.Pointer[error]
	// pollMutex keeps a poll from blocking rebalances again after close has allowed them.
	pollMutex sync.Mutex
}

func newClient(name string, journal *journal) client {
	return &franzClient{name: name, journal: journal}
}

func (c *franzClient) open(ctx context.Context, settings settings) error {
	c.consumer = settings.Consumer
	options := []kgo.Opt{
		kgo.SeedBrokers(settings.Bootstrap),
		kgo.ClientID(c.name),
		kgo.DialTimeout(settings.Times.Request.duration()),
		kgo.RequestTimeoutOverhead(settings.Times.Request.duration()),
		kgo.RetryTimeout(settings.Times.Delivery.duration()),
		kgo.RetryBackoffFn(func(int) time.Duration { return retryPause }),
		// Many retries wait for new metadata, which franz-go otherwise asks for only every 5 seconds.
		kgo.MetadataMinAge(retryPause),
	}
	if settings.Producer != nil {
		options = append(options, producerOptions(settings.Producer, settings.Times)...)
	}
	if c.consumer != nil {
		options = append(options, c.consumerOptions(settings.Times)...)
	}

	var err error
	transactional := settings.Producer != nil && settings.Producer.TransactionalID != ""
	if transactional && c.consumer != nil {
		if c.session, err = kgo.NewGroupTransactSession(options...); err != nil {
			return err
		}
		c.kafka = c.session.Client()
	} else if c.kafka, err = kgo.NewClient(options...); err != nil {
		return err
	}

	if transactional {
		if err := c.loadProducerID(ctx); err != nil {
			return err
		}
	}
	if c.consumer != nil {
		c.kafka.AddConsumeTopics(c.consumer.Topic)
	}
	return nil
}

// loadProducerID ends the transaction that an earlier client may have left open.
func (c *franzClient) loadProducerID(ctx context.Context) error {
	for {
		// While the broker aborts that transaction, franz-go 1.20 fails here, and tries again at the next call.
		_, _, err := c.kafka.ProducerID(ctx)
		if !errors.Is(err, kerr.ConcurrentTransactions) || ctx.Err() != nil {
			return err
		}
		time.Sleep(retryPause)
	}
}

// By default, franz-go's producer is idempotent and waits for all replicas.
func producerOptions(producer *producerSettings, times times) []kgo.Opt {
	options := []kgo.Opt{
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(producer.Linger.duration()),
		kgo.ProducerBatchCompression(codecs[producer.Compression]),
		kgo.ProduceRequestTimeout(times.Request.duration()),
		kgo.RecordDeliveryTimeout(times.Delivery.duration()),
	}
	if producer.TransactionalID != "" {
		options = append(options,
			kgo.TransactionalID(producer.TransactionalID),
			kgo.TransactionTimeout(times.Transaction.duration()),
		)
	}
	return options
}

func (c *franzClient) consumerOptions(times times) []kgo.Opt {
	options := []kgo.Opt{
		kgo.ConsumerGroup(c.consumer.Group),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxPartitionBytes(c.consumer.FetchBytes),
		// This is the Java client's wait. The default of 5 seconds delays the first fetch of a new partition.
		kgo.FetchMaxWait(500 * time.Millisecond),
		kgo.SessionTimeout(times.Session.duration()),
		kgo.HeartbeatInterval(times.Heartbeat.duration()),
		kgo.RebalanceTimeout(times.Rebalance.duration()),
		// Without this option, a callback could add its step between a poll and the step for that poll's records.
		kgo.BlockRebalanceOnPoll(),
		// franz-go 1.20 needs this option to wait for the offsets of open transactions. The latest always waits.
		kgo.RequireStableFetchOffsets(),
	}

	switch c.consumer.Assignor {
	case "eager":
		options = append(options, kgo.Balancers(kgo.RangeBalancer()))
	case "cooperative":
		options = append(options, kgo.Balancers(kgo.CooperativeStickyBalancer()))
	case "server":
		options = append(options, kgo.Balancers(kgo.StickyBalancer()), kgo.ServerSideBalancer())
	}

	if c.consumer.AutoCommit {
		options = append(options, kgo.AutoCommitInterval(times.AutoCommit.duration()))
	} else {
		options = append(options, kgo.DisableAutoCommit())
	}

	if c.consumer.Listener {
		options = append(options,
			kgo.OnPartitionsAssigned(c.onAssigned),
			kgo.OnPartitionsRevoked(c.onRevoked),
			kgo.OnPartitionsLost(c.onLost),
		)
	}
	return options
}

func (c *franzClient) onAssigned(_ context.Context, kafka *kgo.Client, topics map[string][]int32) {
	_, generation := kafka.GroupMetadata()
	c.journal.add("assigned", append([]int32{}, topics[c.consumer.Topic]...), generation)
}

func (c *franzClient) onRevoked(ctx context.Context, kafka *kgo.Client, topics map[string][]int32) {
	// This callback replaces the one in which franz-go commits, so its manual asks for a commit here.
	if c.consumer.AutoCommit {
		if err := kafka.CommitUncommittedOffsets(ctx); err != nil {
			log.Printf("%s cannot commit before a rebalance: %v", c.name, err)
		}
	}
	if partitions := topics[c.consumer.Topic]; len(partitions) > 0 {
		c.journal.add("revoked", partitions)
	}
}

func (c *franzClient) onLost(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
	if partitions := topics[c.consumer.Topic]; len(partitions) > 0 {
		c.journal.add("lost", partitions)
	}
}

func (c *franzClient) send(ctx context.Context, topic string, record record, report func(int64, error)) {
	outgoing := &kgo.Record{Topic: topic, Partition: record.partition, Value: []byte(record.value)}
	c.kafka.Produce(ctx, outgoing, func(sent *kgo.Record, err error) {
		if err != nil {
			c.sendFailure.CompareAndSwap(nil, &err)
		}
		// If the error is fatal for a transactional producer, its abort or its next begin says so.
		report(sent.Offset, advise(err, thenAbort))
	})
}

func (c *franzClient) flush(ctx context.Context) error {
	return c.kafka.Flush(ctx)
}

func (c *franzClient) begin() error {
	c.sendFailure.Store(nil)
	if c.session != nil {
		return c.session.Begin()
	}
	return c.kafka.BeginTransaction()
}

func (c *franzClient) commit(ctx context.Context) error {
	// franz-go leaves it to the application to flush, and to abort if a record has failed.
	if err := c.kafka.Flush(ctx); err != nil {
		return err
	}
	if failure := c.sendFailure.Load(); failure != nil {
		return advise(fmt.Errorf("a record of the transaction has failed: %w", *failure), thenAbort)
	}

	if c.session != nil {
		// The manual of End allows no retry after an error, and the commit may have happened.
		committed, err := c.session.End(ctx, kgo.TryCommit)
		if err == nil && !committed {
			return advise(errors.New("the session has aborted the transaction"), thenAborted)
		}
		return err
	}

	// The manual of EndTransaction asks for an abort after these two errors. After others, the outcome is unknown.
	err := c.kafka.EndTransaction(ctx, kgo.TryCommit)
	if errors.Is(err, kerr.OperationNotAttempted) || errors.Is(err, kerr.TransactionAbortable) {
		return advise(err, thenAbort)
	}
	return err
}

func (c *franzClient) abort(ctx context.Context) error {
	if c.session != nil {
		_, err := c.session.End(ctx, kgo.TryAbort)
		return err
	}
	if err := c.kafka.AbortBufferedRecords(ctx); err != nil {
		return err
	}
	err := c.kafka.EndTransaction(ctx, kgo.TryAbort)
	if errors.Is(err, kerr.TransactionAbortable) {
		return advise(err, thenRetry)
	}
	return err
}

// franz-go has no call that adds offsets to a transaction. The session's End adds those of all polled records.
func (c *franzClient) sendOffsets([]position) error {
	return nil
}

func (c *franzClient) commitOffsets(ctx context.Context, offsets []position) error {
	var lastRecords []*kgo.Record
	for _, next := range offsets {
		lastRecords = append(lastRecords, &kgo.Record{
			Topic:       c.consumer.Topic,
			Partition:   next.partition,
			Offset:      next.offset - 1,
			LeaderEpoch: -1,
		})
	}
	// franz-go has made its retries, and rejoins the group by itself, so the consumer goes on.
	return advise(c.kafka.CommitRecords(ctx, lastRecords...), thenAbort)
}

func (c *franzClient) poll(ctx context.Context, timeout time.Duration) ([]step, error) {
	c.pollMutex.Lock()
	defer c.pollMutex.Unlock()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	// A new poll means that Whitewater is done with the records of the last one.
	c.kafka.AllowRebalance()
	fetches := c.kafka.PollRecords(ctx, c.consumer.RecordsMax)
	// A session needs no protection from rebalances, because it aborts the transaction that one interrupts.
	if c.session != nil || fetches.NumRecords() == 0 {
		defer c.kafka.AllowRebalance()
	}

	var records [][]any
	for _, polled := range fetches.Records() {
		records = append(records, []any{polled.Partition, polled.Offset, string(polled.Value)})
	}
	if len(records) > 0 {
		// An error must not hold these records back, because the next poll lets franz-go commit them.
		c.journal.add("records", records)
	} else if err := fetches.Err(); err != nil && err != ctx.Err() {
		// franz-go goes on consuming after it has reported an error of the group or of a partition.
		return nil, advise(err, thenRetry)
	}
	return c.journal.take(), nil
}

// A session rewinds by itself when it aborts, and then leaves no uncommitted offsets for this method.
func (c *franzClient) rewind() error {
	topic := c.consumer.Topic
	committed := c.kafka.CommittedOffsets()[topic]
	targets := map[int32]kgo.EpochOffset{}
	for partition := range c.kafka.UncommittedOffsets()[topic] {
		target, found := committed[partition]
		if !found {
			target = kgo.EpochOffset{Epoch: -1, Offset: 0}
		}
		targets[partition] = target
	}
	if len(targets) > 0 {
		c.kafka.SetOffsets(map[string]map[int32]kgo.EpochOffset{topic: targets})
	}
	return nil
}

func (c *franzClient) close() {
	c.pollMutex.Lock()
	defer c.pollMutex.Unlock()
	if c.kafka != nil {
		c.kafka.CloseAllowingRebalance()
	}
}
