// This file lets Whitewater call the producer of sarama 1.26, which has no transactions.

package main

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/Shopify/sarama"
)

const (
	libraryName   = "sarama"
	libraryModule = "github.com/Shopify/sarama"
)

var abilities = []string{"idempotence", "order", "gzip", "snappy", "lz4", "zstd"}

var codecs = map[string]sarama.CompressionCodec{
	"none":   sarama.CompressionNone,
	"gzip":   sarama.CompressionGZIP,
	"snappy": sarama.CompressionSnappy,
	"lz4":    sarama.CompressionLZ4,
	"zstd":   sarama.CompressionZSTD,
}

func init() {
	sarama.PanicHandler = logPanic
}

type saramaClient struct {
	name     string
	producer sarama.AsyncProducer
	workers  sync.WaitGroup
}

func newClient(name string, _ *journal) client {
	return &saramaClient{name: name}
}

func (c *saramaClient) open(_ context.Context, settings settings) error {
	request := settings.Times.Request.duration()
	config := sarama.NewConfig()
	config.ClientID = c.name
	config.Version = sarama.V2_1_0_0
	config.Net.DialTimeout, config.Net.ReadTimeout, config.Net.WriteTimeout = request, request, request
	config.Net.MaxOpenRequests = 1
	config.Metadata.Retry.Backoff = retryPause
	config.Metadata.Timeout = settings.Times.Delivery.duration()
	config.Metadata.Full = false
	config.Producer.Retry.Backoff = retryPause
	config.Producer.Timeout = request
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Producer.Flush.Frequency = settings.Producer.Linger.duration()
	config.Producer.Compression = codecs[settings.Producer.Compression]
	config.Producer.Return.Successes = true

	var err error
	if c.producer, err = sarama.NewAsyncProducer([]string{settings.Bootstrap}, config); err != nil {
		return err
	}
	c.workers.Go(func() {
		for sent := range c.producer.Successes() {
			sent.Metadata.(func(int64, error))(sent.Offset, nil)
		}
	})
	c.workers.Go(func() {
		for failure := range c.producer.Errors() {
			if report, ok := failure.Msg.Metadata.(func(int64, error)); ok {
				report(-1, advise(failure.Err, thenAbort))
			}
		}
	})
	return nil
}

func (c *saramaClient) send(ctx context.Context, topic string, record record, report func(int64, error)) {
	value := sarama.StringEncoder(record.value)
	message := &sarama.ProducerMessage{Topic: topic, Partition: record.partition, Value: value, Offset: -1, Metadata: report}
	select {
	case c.producer.Input() <- message:
	case <-ctx.Done():
		report(-1, ctx.Err())
	}
}

func (c *saramaClient) close() {
	if c.producer != nil {
		c.producer.AsyncClose()
	}
	c.workers.Wait()
}

// sarama has no flush, so its records leave when their linger ends.
func (c *saramaClient) flush(context.Context) error { return nil }

// Whitewater makes none of these calls, because abilities lacks transactions and groups.
func (c *saramaClient) begin() error                                    { return errors.ErrUnsupported }
func (c *saramaClient) commit(context.Context) error                    { return errors.ErrUnsupported }
func (c *saramaClient) abort(context.Context) error                     { return errors.ErrUnsupported }
func (c *saramaClient) sendOffsets([]position) error                    { return errors.ErrUnsupported }
func (c *saramaClient) commitOffsets(context.Context, []position) error { return errors.ErrUnsupported }
func (c *saramaClient) poll(context.Context, time.Duration) ([]step, error) {
	return nil, errors.ErrUnsupported
}
func (c *saramaClient) rewind() error { return errors.ErrUnsupported }
