// This file lets Whitewater call sarama.

package main

import (
	"context"
	"errors"
	"log"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
)

const (
	libraryName   = "sarama"
	libraryModule = "github.com/IBM/sarama"
)

// The list lacks "confirmed-commits", because the Commit of a sarama session returns no error.
var abilities = []string{
	"idempotence", "order", "transactions", "groups", "fencing", "rebalances", "handover",
	"cooperative", "gzip", "snappy", "lz4", "zstd",
}

func init() {
	// A panic in a goroutine of one client must not end the other clients.
	sarama.PanicHandler = logPanic
}

type saramaClient struct {
	name    string
	journal *journal

	connection sarama.Client // of the producer
	producer   sarama.AsyncProducer
	consumer   *consumerSettings
	group      sarama.ConsumerGroup
	workers    sync.WaitGroup

	// batches has no buffer, so a batch leaves ConsumeClaim only while a poll waits.
	batches chan *batch
	// polled is the latest batch that a poll has answered.
	polled *batch
	// closing is closed when Whitewater closes the client.
	closing <-chan struct{}
	// endSession makes the running call of Consume return.
	endSession atomic.Pointer[context.CancelFunc]
	// started is the session of the running call of Consume, once Setup has seen it.
	started sarama.ConsumerGroupSession
}

// A batch goes from ConsumeClaim to a poll. ConsumeClaim then waits until the next poll, as a handler would while it
// processes the messages, and so sarama keeps the partition until then.
type batch struct {
	messages []*sarama.ConsumerMessage
	session  sarama.ConsumerGroupSession
	member   *sarama.ConsumerGroupMetadata // at the time of the poll
	accepted chan bool                     // whether the poll answers these messages
	done     chan struct{}
	finish   func() // closes done, once
}

func newClient(name string, journal *journal) client {
	return &saramaClient{name: name, journal: journal, batches: make(chan *batch)}
}

func (c *saramaClient) open(ctx context.Context, settings settings) error {
	if settings.Producer != nil {
		if err := c.openProducer(ctx, settings); err != nil {
			return err
		}
	}
	if settings.Consumer != nil {
		return c.openConsumer(ctx, settings)
	}
	return nil
}

func (c *saramaClient) newConfig(times times) *sarama.Config {
	config := sarama.NewConfig()
	config.ClientID = c.name
	// sarama's manual warns of a version above the broker's, and 3.8 is the oldest broker that Whitewater runs.
	config.Version = sarama.V3_8_0_0
	config.Net.DialTimeout = times.Request.duration()
	config.Net.ReadTimeout = times.Request.duration()
	config.Net.WriteTimeout = times.Request.duration()
	config.Metadata.Retry.Backoff = retryPause
	config.Metadata.Timeout = times.Delivery.duration()
	// The broker also holds the topics of all other cases.
	config.Metadata.Full = false
	config.Metadata.AllowAutoTopicCreation = false
	return config
}

func (c *saramaClient) openProducer(ctx context.Context, settings settings) error {
	config := c.newConfig(settings.Times)
	// sarama limits the number of retries, and not their time.
	retries := max(1, int(settings.Times.Delivery.duration()/retryPause))
	config.Producer.Retry.Max = retries
	config.Producer.Retry.Backoff = retryPause
	config.Producer.Timeout = settings.Times.Request.duration()
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Net.MaxOpenRequests = 1 // sarama demands this of an idempotent producer.
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Producer.Flush.Frequency = settings.Producer.Linger.duration()
	config.Producer.Return.Successes = true
	config.Producer.Transaction.ID = settings.Producer.TransactionalID
	config.Producer.Transaction.Timeout = settings.Times.Transaction.duration()
	config.Producer.Transaction.Retry.Max = retries
	config.Producer.Transaction.Retry.Backoff = retryPause
	err := config.Producer.Compression.UnmarshalText([]byte(settings.Producer.Compression))
	if err != nil {
		return err
	}

	if c.connection, err = sarama.NewClient([]string{settings.Bootstrap}, config); err != nil {
		return err
	}
	// If a closed client went on asking for its producer ID, it could fence the client that replaces it.
	stop := context.AfterFunc(ctx, func() { c.connection.Close() })
	defer stop()
	if c.producer, err = sarama.NewAsyncProducerFromClient(c.connection); err != nil {
		return err
	}

	c.workers.Go(func() {
		for sent := range c.producer.Successes() {
			sent.Metadata.(func(int64, error))(sent.Offset, nil)
		}
	})
	c.workers.Go(func() {
		for failure := range c.producer.Errors() {
			// sarama's own control messages can fail too, and nobody waits for those.
			if report, ok := failure.Msg.Metadata.(func(int64, error)); ok {
				report(-1, c.adviseByStatus(failure.Err, thenAbort))
			}
		}
	})
	return nil
}

func (c *saramaClient) openConsumer(ctx context.Context, settings settings) error {
	c.consumer = settings.Consumer
	c.closing = ctx.Done()
	times := settings.Times

	config := c.newConfig(times)
	// ReadTimeout also limits a JoinGroup, which the broker may hold for the whole rebalance timeout.
	config.Net.ReadTimeout += times.Rebalance.duration()
	// A revoked claim ends only when its buffer is empty, so a large buffer would delay a cooperative rebalance.
	config.ChannelBufferSize = c.consumer.RecordsMax
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	config.Consumer.Fetch.Default = c.consumer.FetchBytes
	config.Consumer.Retry.Backoff = retryPause
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Offsets.AutoCommit.Enable = c.consumer.AutoCommit
	config.Consumer.Offsets.AutoCommit.Interval = times.AutoCommit.duration()
	config.Consumer.Group.Session.Timeout = times.Session.duration()
	config.Consumer.Group.Heartbeat.Interval = times.Heartbeat.duration()
	config.Consumer.Group.Rebalance.Timeout = times.Rebalance.duration()
	config.Consumer.Group.Rebalance.Retry.Backoff = retryPause
	if c.cooperative() {
		strategy := sarama.NewBalanceStrategyCooperativeSticky()
		config.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{strategy}
	}

	var err error
	if c.group, err = sarama.NewConsumerGroup([]string{settings.Bootstrap}, c.consumer.Group, config); err != nil {
		return err
	}
	c.workers.Go(func() {
		// sarama's manual asks for this loop, because Consume returns at the end of each session.
		for ctx.Err() == nil {
			_, err := guard(func() (fields, error) { return nil, c.consume(ctx) })
			if err != nil && ctx.Err() == nil {
				log.Printf("%s joins its group again: %v", c.name, err)
				time.Sleep(retryPause)
			}
		}
	})
	return nil
}

func (c *saramaClient) cooperative() bool {
	return c.consumer.Assignor == "cooperative"
}

// consume runs one session.
func (c *saramaClient) consume(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c.endSession.Store(&cancel)

	c.started = nil
	err := c.group.Consume(ctx, []string{c.consumer.Topic}, c)
	// Cleanup would be too early for this step, because sarama makes its last commit after Cleanup.
	if c.started != nil && !c.cooperative() {
		c.noteEnd(c.started, c.started.Claims()[c.consumer.Topic])
	}
	return err
}

func (c *saramaClient) Setup(session sarama.ConsumerGroupSession) error {
	c.started = session
	if !c.cooperative() {
		c.noteAssigned(session, session.Claims()[c.consumer.Topic])
	}
	return nil
}

func (c *saramaClient) Cleanup(sarama.ConsumerGroupSession) error {
	return nil
}

func (c *saramaClient) noteAssigned(session sarama.ConsumerGroupSession, partitions []int32) {
	if c.consumer.Listener {
		c.journal.add("assigned", append([]int32{}, partitions...), session.GenerationID())
	}
}

func (c *saramaClient) noteEnd(session sarama.ConsumerGroupSession, partitions []int32) {
	if !c.consumer.Listener || len(partitions) == 0 {
		return
	}
	cause := context.Cause(session.Context())
	if errors.Is(cause, sarama.ErrUnknownMemberId) || errors.Is(cause, sarama.ErrIllegalGeneration) {
		c.journal.add("lost", partitions)
	} else {
		c.journal.add("revoked", partitions)
	}
}

func (c *saramaClient) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	// A cooperative session outlives rebalances, so only the start and end of a claim tell of them.
	if c.cooperative() {
		partitions := []int32{claim.Partition()}
		c.noteAssigned(session, partitions)
		defer c.noteEnd(session, partitions)
	}

	for {
		messages := c.receive(session, claim)
		if len(messages) == 0 || !c.process(session, messages) {
			return nil
		}
		// sarama commits only marked messages.
		if c.consumer.AutoCommit {
			session.MarkMessage(messages[len(messages)-1], "")
		}
	}
}

// receive waits for a message, and adds those that sarama has ready. It returns none when the claim has ended.
func (c *saramaClient) receive(
	session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim,
) (messages []*sarama.ConsumerMessage) {
	for len(messages) == 0 || (len(messages) < c.consumer.RecordsMax && len(claim.Messages()) > 0) {
		select {
		case message, open := <-claim.Messages():
			if !open {
				return nil
			}
			messages = append(messages, message)
		case <-session.Context().Done():
			return nil
		}
	}
	return messages
}

// process offers messages to a poll, and waits until Whitewater is done with them. It returns whether a poll took them.
func (c *saramaClient) process(session sarama.ConsumerGroupSession, messages []*sarama.ConsumerMessage) bool {
	offer := &batch{messages: messages, session: session, accepted: make(chan bool, 1), done: make(chan struct{})}
	offer.finish = sync.OnceFunc(func() { close(offer.done) })
	select {
	case c.batches <- offer:
	case <-session.Context().Done():
		return false
	}
	if !<-offer.accepted {
		return false
	}
	select {
	case <-offer.done:
	case <-c.closing:
	}
	return true
}

func (c *saramaClient) poll(ctx context.Context, timeout time.Duration) ([]step, error) {
	if c.polled != nil {
		c.polled.finish()
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	select {
	case offer := <-c.batches:
		// A session that has ended, for instance by a rewind, can still win the race to offer its messages.
		current := offer.session.Context().Err() == nil
		if current {
			c.accept(offer)
		}
		offer.accepted <- current
	case <-ctx.Done():
	}
	return c.journal.take(), nil
}

func (c *saramaClient) accept(offer *batch) {
	offer.member = sarama.NewConsumerGroupMetadataFromSession(offer.session, c.consumer.Group, nil)
	c.polled = offer
	var records [][]any
	for _, message := range offer.messages {
		records = append(records, []any{message.Partition, message.Offset, string(message.Value)})
	}
	c.journal.add("records", records)
}

// A sarama session cannot seek, but the next session starts at the committed offsets.
func (c *saramaClient) rewind() error {
	if endSession := c.endSession.Load(); endSession != nil {
		(*endSession)()
	}
	if c.polled != nil {
		c.polled.finish()
	}
	return nil
}

var errNothingPolled = advise(errors.New("sarama takes offsets only after a poll has answered records"), thenAbort)

func (c *saramaClient) commitOffsets(_ context.Context, offsets []position) error {
	if c.polled == nil {
		return errNothingPolled
	}
	for _, next := range offsets {
		c.polled.session.MarkOffset(c.consumer.Topic, next.partition, next.offset, "")
	}
	c.polled.session.Commit()
	return nil
}

func (c *saramaClient) sendOffsets(offsets []position) error {
	if c.polled == nil {
		return errNothingPolled
	}
	var partitions []*sarama.PartitionOffsetMetadata
	for _, next := range offsets {
		entry := &sarama.PartitionOffsetMetadata{Partition: next.partition, Offset: next.offset, LeaderEpoch: -1}
		partitions = append(partitions, entry)
	}
	topics := map[string][]*sarama.PartitionOffsetMetadata{c.consumer.Topic: partitions}
	return c.adviseByStatus(c.producer.AddOffsetsToTxnWithGroupMetadata(topics, c.polled.member), thenAbort)
}

func (c *saramaClient) send(ctx context.Context, topic string, record record, report func(int64, error)) {
	message := &sarama.ProducerMessage{
		Topic:     topic,
		Partition: record.partition,
		Value:     sarama.StringEncoder(record.value),
		Offset:    -1, // sarama sets no offset if the broker calls the record a duplicate.
		Metadata:  report,
	}
	select {
	case c.producer.Input() <- message:
	case <-ctx.Done():
		report(-1, ctx.Err())
	}
}

// sarama has no flush, so its records leave when their linger ends.
func (c *saramaClient) flush(context.Context) error {
	return nil
}

func (c *saramaClient) begin() error {
	return c.adviseByStatus(c.producer.BeginTxn(), thenReplace)
}

// If a commit fails and sets no error flag, its outcome is unknown, and only another CommitTxn can learn it.
func (c *saramaClient) commit(context.Context) error {
	return c.adviseByStatus(c.producer.CommitTxn(), thenRetry)
}

func (c *saramaClient) abort(context.Context) error {
	err := c.producer.AbortTxn()
	if c.hasFlag(sarama.ProducerTxnFlagFatalError) {
		return advise(err, thenReplace)
	}
	return advise(err, thenRetry)
}

// adviseByStatus follows the producer's flags, by which sarama tells an application what to do after an error.
func (c *saramaClient) adviseByStatus(err error, otherwise advice) error {
	switch {
	case c.hasFlag(sarama.ProducerTxnFlagFatalError):
		return advise(err, thenReplace)
	case c.hasFlag(sarama.ProducerTxnFlagAbortableError):
		return advise(err, thenAbort)
	default:
		return advise(err, otherwise)
	}
}

func (c *saramaClient) hasFlag(flag sarama.ProducerTxnStatusFlag) bool {
	return c.producer.TxnStatus()&flag != 0
}

func (c *saramaClient) close() {
	if c.producer != nil {
		c.producer.AsyncClose()
	}
	if c.group != nil {
		// Close waits for the session's last commit, and then leaves the group.
		if err := c.group.Close(); err != nil {
			log.Printf("%s cannot leave its group: %v", c.name, err)
		}
	}
	c.workers.Wait()
	if c.connection != nil {
		c.connection.Close()
	}
}
