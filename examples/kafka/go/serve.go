// This program lets Whitewater call a Kafka client library. This file reads the requests and writes the answers.
// The other file in this folder calls the library, and defines libraryName, libraryModule, abilities and newClient.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"runtime/debug"
	"sync"
	"time"
)

// A client is a producer, a consumer or both. Each ctx ends when Whitewater closes the client.
// Only close can run at the same time as another method, and it never runs at the same time as open.
type client interface {
	open(ctx context.Context, settings settings) error
	// send calls report once, with the record's offset or error. It may do so later, from any goroutine.
	send(ctx context.Context, topic string, record record, report func(int64, error))
	// flush makes the library send its lingering records, if it has a call for that.
	flush(ctx context.Context) error
	begin() error
	commit(ctx context.Context) error
	abort(ctx context.Context) error
	sendOffsets(offsets []position) error
	commitOffsets(ctx context.Context, offsets []position) error
	poll(ctx context.Context, timeout time.Duration) ([]step, error)
	rewind() error
	close()
}

// retryPause is how long a library waits before it repeats a request.
const retryPause = 250 * time.Millisecond

type milliseconds int64

func (ms milliseconds) duration() time.Duration {
	return time.Duration(ms) * time.Millisecond
}

type settings struct {
	Bootstrap string            `json:"bootstrap"`
	Times     times             `json:"times"`
	Producer  *producerSettings `json:"producer"`
	Consumer  *consumerSettings `json:"consumer"`
}

type times struct {
	Request     milliseconds `json:"request_ms"`
	Delivery    milliseconds `json:"delivery_ms"`
	Transaction milliseconds `json:"transaction_ms"`
	Session     milliseconds `json:"session_ms"`
	Heartbeat   milliseconds `json:"heartbeat_ms"`
	Rebalance   milliseconds `json:"rebalance_ms"`
	AutoCommit  milliseconds `json:"auto_commit_ms"`
}

type producerSettings struct {
	TransactionalID string       `json:"transactional_id"`
	Linger          milliseconds `json:"linger_ms"`
	Compression     string       `json:"compression"`
}

type consumerSettings struct {
	Group      string `json:"group"`
	Topic      string `json:"topic"`
	AutoCommit bool   `json:"auto_commit"`
	Assignor   string `json:"assignor"`
	Listener   bool   `json:"listener"`
	RecordsMax int    `json:"records_max"`
	FetchBytes int32  `json:"fetch_bytes"`
}

// A record arrives as [partition, value].
type record struct {
	partition int32
	value     string
}

func (r *record) UnmarshalJSON(data []byte) error {
	return json.Unmarshal(data, &[]any{&r.partition, &r.value})
}

// A position arrives as [partition, offset]. Its offset is that of the next record.
type position struct {
	partition int32
	offset    int64
}

func (p *position) UnmarshalJSON(data []byte) error {
	return json.Unmarshal(data, &[]any{&p.partition, &p.offset})
}

type request struct {
	settings
	Type    string       `json:"type"`
	ID      int64        `json:"msg_id"`
	Topic   string       `json:"topic"`
	Records []record     `json:"records"`
	Offsets []position   `json:"offsets"`
	Timeout milliseconds `json:"timeout_ms"`
}

type message struct {
	Src  string  `json:"src"`
	Dest string  `json:"dest"`
	Body request `json:"body"`
}

type fields = map[string]any

// An advice is what an application has to do after an error.
type advice string

const (
	thenRetry   advice = "retry"
	thenAbort   advice = "abort"
	thenAborted advice = "aborted"
	thenReplace advice = "replace"
)

type advisedError struct {
	error
	then advice
}

// advise adds an advice to err, unless err is nil. An error without an advice means thenReplace.
func advise(err error, then advice) error {
	if err == nil {
		return nil
	}
	return advisedError{err, then}
}

func describe(err error) fields {
	advised, _ := errors.AsType[advisedError](err)
	return fields{"text": err.Error(), "then": cmp.Or(advised.then, thenReplace)}
}

type step []any

// A journal keeps the steps of a consumer until an answer takes them.
type journal struct {
	mutex sync.Mutex
	steps []step
}

func (j *journal) add(parts ...any) {
	j.mutex.Lock()
	defer j.mutex.Unlock()
	j.steps = append(j.steps, parts)
}

func (j *journal) take() []step {
	j.mutex.Lock()
	defer j.mutex.Unlock()
	// JSON has null for a nil slice, and Whitewater expects a list.
	steps := append([]step{}, j.steps...)
	j.steps = nil
	return steps
}

// A slot holds a client from its open to its close.
type slot struct {
	client   client
	journal  journal
	ctx      context.Context
	cancel   context.CancelFunc
	opened   chan struct{} // closed when open has returned
	outcomes []chan fields // one for each record since the last flush or begin
}

func newSlot(name string) *slot {
	s := &slot{opened: make(chan struct{})}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.client = newClient(name, &s.journal)
	return s
}

func (s *slot) call(request request) (fields, error) {
	switch request.Type {
	case "open":
		defer close(s.opened)
		return nil, s.client.open(s.ctx, request.settings)
	case "send":
		for _, record := range request.Records {
			s.send(request.Topic, record)
		}
		return nil, nil
	case "flush":
		return s.flush()
	case "begin":
		s.outcomes = nil
		return nil, s.client.begin()
	case "commit":
		return nil, s.client.commit(s.ctx)
	case "abort":
		return nil, s.client.abort(s.ctx)
	case "send_offsets":
		return nil, s.client.sendOffsets(request.Offsets)
	case "commit_offsets":
		return nil, s.client.commitOffsets(s.ctx, request.Offsets)
	case "poll":
		steps, err := s.client.poll(s.ctx, request.Timeout.duration())
		return fields{"steps": steps}, err
	case "rewind":
		return nil, s.client.rewind()
	case "close":
		s.close()
		return fields{"steps": s.journal.take()}, nil
	default:
		return nil, fmt.Errorf("unknown request %q", request.Type)
	}
}

func (s *slot) send(topic string, record record) {
	outcome := make(chan fields, 1)
	s.outcomes = append(s.outcomes, outcome)
	s.client.send(s.ctx, topic, record, func(offset int64, err error) {
		result := fields{"offset": offset}
		if err != nil {
			result = describe(err)
		}
		result["value"] = record.value
		outcome <- result
	})
}

func (s *slot) flush() (fields, error) {
	if err := s.client.flush(s.ctx); err != nil {
		return nil, err
	}
	results := []fields{}
	for _, outcome := range s.outcomes {
		select {
		case result := <-outcome:
			results = append(results, result)
		case <-s.ctx.Done():
			return nil, s.ctx.Err()
		}
	}
	s.outcomes = nil
	return fields{"results": results}, nil
}

func (s *slot) close() {
	s.cancel()
	select {
	case <-s.opened:
		s.client.close()
	default:
		// An open that hangs must not delay the answer, so the client closes when that open gives up.
		go guard(func() (fields, error) {
			<-s.opened
			s.client.close()
			return nil, nil
		})
	}
}

// guard turns a panic into an error, because the other clients of this process have to go on.
func guard(call func() (fields, error)) (body fields, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			logPanic(cause)
			err = fmt.Errorf("panic: %v", cause)
		}
	}()
	return call()
}

func logPanic(cause any) {
	log.Printf("panic: %v\n%s", cause, debug.Stack())
}

// library gives the name and version of the library that this program was built with.
var library = sync.OnceValue(func() string {
	if build, ok := debug.ReadBuildInfo(); ok {
		for _, module := range build.Deps {
			if module.Path == libraryModule {
				return libraryName + " " + cmp.Or(module.Replace, module).Version
			}
		}
	}
	return libraryName
})

var outputMutex sync.Mutex

func answer(to message, body fields, err error) {
	kind := to.Body.Type + "_ok"
	if err != nil {
		kind, body = "error", describe(err)
	}
	if body == nil {
		body = fields{}
	}
	body["type"] = kind
	body["in_reply_to"] = to.Body.ID

	outputMutex.Lock()
	defer outputMutex.Unlock()
	if err := json.NewEncoder(os.Stdout).Encode(fields{"src": to.Dest, "dest": to.Src, "body": body}); err != nil {
		log.Fatalf("cannot write an answer: %v", err)
	}
}

func main() {
	slots := map[string]*slot{}
	input := json.NewDecoder(os.Stdin)
	for {
		var message message
		if err := input.Decode(&message); err == io.EOF {
			return
		} else if err != nil {
			log.Fatalf("cannot read a request: %v", err)
		}

		kind := message.Body.Type
		if kind == "open" {
			slots[message.Src] = newSlot(message.Src)
		}
		slot := slots[message.Src]
		if kind == "close" {
			delete(slots, message.Src)
		}

		switch {
		case kind == "init":
			answer(message, fields{"library": library(), "abilities": abilities}, nil)
		case slot == nil && kind == "close":
			answer(message, fields{"steps": []step{}}, nil)
		case slot == nil:
			answer(message, nil, fmt.Errorf("client %s is not open", message.Src))
		default:
			go func() {
				body, err := guard(func() (fields, error) { return slot.call(message.Body) })
				answer(message, body, err)
			}()
		}
	}
}
