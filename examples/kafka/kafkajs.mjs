// This program lets Whitewater call KafkaJS. Run `npm install kafkajs` in its folder first.

import { setMaxListeners } from "node:events";
import { createRequire } from "node:module";
import { connect } from "node:net";
import { createInterface } from "node:readline";
import kafkajs from "kafkajs";

/** @import { Consumer, EachBatchPayload, KafkaMessage, Producer, RecordMetadata, Transaction } from "kafkajs" */

/**
 * @typedef {object} Times
 * @property {number} request_ms
 * @property {number} delivery_ms
 * @property {number} transaction_ms
 * @property {number} session_ms
 * @property {number} heartbeat_ms
 * @property {number} rebalance_ms
 * @property {number} auto_commit_ms
 */

/**
 * @typedef {object} Subscription
 * @property {string} group
 * @property {string} topic
 * @property {boolean} auto_commit
 * @property {number} records_max
 * @property {number} fetch_bytes
 */

/**
 * @typedef {{transactional_id: string | null, compression: string}} ProducerSettings
 * @typedef {{bootstrap: string, times: Times, producer?: ProducerSettings, consumer?: Subscription}} Settings
 * @typedef {[partition: number, offset: number][]} Offsets
 * @typedef {"retry" | "abort" | "aborted" | "replace"} Advice
 * @typedef {{value: string, offset?: number, text?: string, then?: Advice}} Result
 * @typedef {{type: string, msg_id: number} & Record<string, any>} Request
 */

/**
 * An offer holds the messages that `eachBatch` has for one poll.
 *
 * @typedef {object} Offer
 * @property {number} partition
 * @property {KafkaMessage[]} messages
 * @property {() => boolean} isCurrent whether KafkaJS still wants the messages processed
 * @property {(processed: boolean) => void} finish lets `eachBatch` go on
 */

const { CompressionTypes, Kafka, Partitioners, logLevel } = kafkajs;

const LIBRARY = `kafkajs ${createRequire(import.meta.url)("kafkajs/package.json").version}`;

// KafkaJS lacks the other abilities:
// - order: a send can overtake an earlier one that has not been awaited.
// - fencing: `sendOffsets` takes no generation.
// - rebalances, handover: some rejoins have no event before them, and fetched batches can arrive after a rejoin.
// - confirmed-commits: `commitOffsets` succeeds without a request while the consumer restarts.
const ABILITIES = ["idempotence", "transactions", "groups", "gzip"];

// KafkaJS 2.2.4 runs a timer every millisecond for each connection, so even idle clients cost CPU time.
const CASES_MAX = 30;

const RETRY_PAUSE_MAX_MS = 500;

/** An error with what an application has to do next. Any other error means "replace". */
class AdvisedError extends Error {
  /**
   * @param {unknown} cause
   * @param {Advice} advice
   */
  constructor(cause, advice) {
    super(String(cause), { cause });
    this.advice = advice;
  }
}

/**
 * @param {unknown} error
 * @returns {{text: string, then: Advice}}
 */
function describe(error) {
  if (error instanceof AdvisedError) {
    return { text: error.message, then: error.advice };
  }
  return { text: String(error), then: "replace" };
}

/**
 * KafkaJS has no fatal errors, and the abort of a fenced producer may succeed without a request.
 * @param {any} error the failure of a call within a transaction
 * @returns {AdvisedError}
 */
function advised(error) {
  const types = [error?.type, error?.cause?.type];
  const isFenced = types.includes("INVALID_PRODUCER_EPOCH") || types.includes("PRODUCER_FENCED");
  return new AdvisedError(error, isFenced ? "replace" : "abort");
}

/**
 * @param {unknown} error
 * @returns {never}
 */
function throwAdvised(error) {
  throw advised(error);
}

/** A producer, with the outcomes of its records. */
class Writer {
  /** @type {Producer} */
  #producer;
  /** @type {ProducerSettings} */
  #settings;
  /** @type {Times} */
  #times;
  /** @type {Transaction | undefined} */
  #transaction;
  /** @type {Promise<Result[]>[]} one for each send since the last flush or begin */
  #sends = [];
  /** @type {unknown} the first error of a send in the open transaction */
  #sendFailure;

  /**
   * @param {kafkajs.Kafka} kafka
   * @param {ProducerSettings} settings
   * @param {Times} times
   */
  constructor(kafka, settings, times) {
    this.#settings = settings;
    this.#times = times;
    this.#producer = kafka.producer({
      // The manual demands these three settings for exactly-once delivery.
      idempotent: true,
      maxInFlightRequests: 1,
      retry: { retries: Number.MAX_SAFE_INTEGER },
      transactionalId: settings.transactional_id ?? undefined,
      transactionTimeout: times.transaction_ms,
      createPartitioner: Partitioners.DefaultPartitioner,
      allowAutoTopicCreation: false,
    });
  }

  async open() {
    await this.#producer.connect();
    if (this.#settings.transactional_id) {
      // Only the first transaction makes KafkaJS fence earlier producers. Aborting an empty one sends no request.
      await this.begin();
      await this.abort();
    }
  }

  /**
   * @param {string} topic
   * @param {[partition: number, value: string][]} records
   */
  send(topic, records) {
    const sent = (this.#transaction ?? this.#producer).send({
      topic,
      messages: records.map(([partition, value]) => ({ partition, value })),
      acks: -1,
      timeout: this.#times.request_ms,
      compression: this.#settings.compression === "gzip" ? CompressionTypes.GZIP : CompressionTypes.None,
    });
    const results = sent.then(
      (batches) => withOffsets(records, batches),
      (error) => {
        this.#sendFailure ??= error;
        return records.map(([, value]) => ({ value, ...describe(advised(error)) }));
      },
    );
    this.#sends.push(results);
  }

  async flush() {
    const results = await Promise.all(this.#sends.splice(0));
    return results.flat();
  }

  async begin() {
    this.#sends = [];
    this.#sendFailure = undefined;
    this.#transaction = await this.#producer.transaction();
  }

  /** The manual awaits each send before the next call of a transaction, and aborts if one has failed. */
  async #awaitSends() {
    await Promise.all(this.#sends);
    if (this.#sendFailure) {
      throwAdvised(this.#sendFailure);
    }
  }

  /**
   * @param {Subscription} subscription
   * @param {Offsets} offsets
   */
  async sendOffsets({ group, topic }, offsets) {
    await this.#awaitSends();
    const partitions = offsets.map(([partition, offset]) => ({ partition, offset: String(offset) }));
    const added = need(this.#transaction, "transaction").sendOffsets({
      consumerGroupId: group,
      topics: [{ topic, partitions }],
    });
    await added.catch(throwAdvised);
  }

  /** After a failed commit or abort, KafkaJS refuses every call of a transaction, so the advice is "replace". */
  async commit() {
    await this.#awaitSends();
    await need(this.#transaction, "transaction").commit();
    this.#transaction = undefined;
  }

  async abort() {
    await Promise.all(this.#sends);
    await this.#transaction?.abort();
    this.#transaction = undefined;
  }

  async close() {
    await this.#producer.disconnect();
  }
}

/**
 * KafkaJS tells only the first offset in each partition, and the other records of the send follow it.
 *
 * @param {[partition: number, value: string][]} records
 * @param {RecordMetadata[]} batches
 * @returns {Result[]}
 */
function withOffsets(records, batches) {
  const nextOffsets = new Map(batches.map((batch) => [batch.partition, Number(batch.baseOffset ?? -1)]));
  return records.map(([partition, value]) => {
    const offset = nextOffsets.get(partition) ?? -1;
    if (offset >= 0) {
      nextOffsets.set(partition, offset + 1);
    }
    return { value, offset };
  });
}

/**
 * A consumer that can be polled. KafkaJS pushes its batches to `eachBatch`, which offers their messages to a poll and
 * then waits until the next poll, as a handler would while it processes them.
 */
class Reader {
  /** @type {Subscription} */
  subscription;
  /** @type {Consumer} */
  #consumer;
  /** @type {Times} */
  #times;
  /** @type {Set<Offer>} the offers that no poll has taken */
  #offers = new Set();
  /** @type {Offer | undefined} the offer that the last poll has answered */
  #polled;
  /** @type {Map<number, string>} the committed offset of each partition that a poll has read since the last join */
  #committed = new Map();
  /** @type {unknown} the error after which KafkaJS has stopped the consumer for good */
  #crash;
  #closed = false;
  /** Ends the wait of a poll. */
  #wake = () => {};

  /**
   * @param {kafkajs.Kafka} kafka
   * @param {Subscription} subscription
   * @param {Times} times
   */
  constructor(kafka, subscription, times) {
    this.subscription = subscription;
    this.#times = times;
    const consumer = kafka.consumer({
      groupId: subscription.group,
      sessionTimeout: times.session_ms,
      heartbeatInterval: times.heartbeat_ms,
      rebalanceTimeout: times.rebalance_ms,
      maxBytesPerPartition: subscription.fetch_bytes,
      // KafkaJS sends heartbeats only between fetches, so its default wait of 5 seconds could end a short session.
      maxWaitTimeInMs: Math.min(500, times.heartbeat_ms),
      readUncommitted: false,
      allowAutoTopicCreation: false,
      retry: { restartOnFailure: async () => !this.#closed },
    });
    this.#consumer = consumer;

    // After a join, KafkaJS starts at the committed offsets by itself.
    consumer.on(consumer.events.GROUP_JOIN, () => this.#committed.clear());
    consumer.on(consumer.events.STOP, () => this.#committed.clear());
    consumer.on(consumer.events.COMMIT_OFFSETS, ({ payload }) => {
      const partitions = payload.topics.flatMap((topic) => topic.partitions);
      this.noteCommitted(partitions.map(({ partition, offset }) => [Number(partition), Number(offset)]));
    });
    consumer.on(consumer.events.CRASH, ({ payload }) => {
      if (!payload.restart) {
        this.#crash = payload.error;
      }
    });
  }

  async open() {
    await this.#consumer.connect();
    await this.#consumer.subscribe({ topics: [this.subscription.topic], fromBeginning: true });
    // `run` returns only after the join, which can wait for another member's next poll.
    const running = this.#consumer.run({
      autoCommit: this.subscription.auto_commit,
      autoCommitInterval: this.#times.auto_commit_ms,
      // KafkaJS commits resolved offsets, so only messages that a poll has answered may be resolved.
      eachBatchAutoResolve: false,
      eachBatch: (payload) => this.#eachBatch(payload),
    });
    running.catch((error) => {
      this.#crash = error;
    });
  }

  /** @param {EachBatchPayload} payload */
  async #eachBatch({ batch, resolveOffset, commitOffsetsIfNecessary, heartbeat, isRunning, isStale }) {
    const isCurrent = () => !this.#closed && isRunning() && !isStale();
    const remaining = [...batch.messages];
    while (remaining.length > 0 && isCurrent()) {
      const messages = remaining.splice(0, this.subscription.records_max);
      const { processed, failure } = await this.#offer({ partition: batch.partition, messages, isCurrent }, heartbeat);
      if (processed) {
        resolveOffset(messages[messages.length - 1].offset);
      }
      // KafkaJS learns of a rebalance only if the error of the heartbeat leaves `eachBatch`.
      if (failure) {
        throw failure;
      }
      if (!processed) {
        return;
      }
      // This call would also commit for a consumer without automatic commits.
      if (this.subscription.auto_commit) {
        await commitOffsetsIfNecessary();
      }
      await heartbeat();
    }
  }

  /**
   * Waits until Whitewater is done with the messages. The manual tells a slow handler to send heartbeats meanwhile.
   *
   * @param {Omit<Offer, "finish">} contents
   * @param {() => Promise<void>} heartbeat
   * @returns {Promise<{processed: boolean, failure: unknown}>}
   */
  async #offer(contents, heartbeat) {
    /** @type {PromiseWithResolvers<boolean>} */
    const { promise, resolve } = Promise.withResolvers();
    const offer = { ...contents, finish: resolve };
    this.#offers.add(offer);
    this.#wake();

    /** @type {unknown} */
    let failure;
    const beat = async () => {
      try {
        await heartbeat();
      } catch (error) {
        failure ??= error;
        if (this.#offers.delete(offer)) {
          offer.finish(false);
        }
      }
    };
    // KafkaJS skips a heartbeat that comes before its interval is over, so the timer has to be faster.
    const timer = setInterval(beat, this.#times.heartbeat_ms / 2);
    const processed = await promise;
    clearInterval(timer);
    return { processed, failure };
  }

  /** @param {boolean} processed */
  #finishPolled(processed) {
    this.#polled?.finish(processed);
    this.#polled = undefined;
  }

  /** @param {number} timeoutMs */
  async poll(timeoutMs) {
    this.#finishPolled(true);
    if (this.#crash) {
      throw this.#crash;
    }
    if (this.#offers.size === 0) {
      const { promise, resolve } = Promise.withResolvers();
      this.#wake = () => resolve(undefined);
      const timer = setTimeout(this.#wake, timeoutMs);
      await promise;
      clearTimeout(timer);
    }

    for (const offer of this.#offers) {
      this.#offers.delete(offer);
      if (offer.isCurrent()) {
        const { partition, messages } = offer;
        this.#polled = offer;
        this.#committed.getOrInsert(partition, messages[0].offset);
        return [["records", messages.map(({ offset, value }) => [partition, Number(offset), String(value)])]];
      }
      offer.finish(false);
    }
    return [];
  }

  /** @param {Offsets} offsets */
  async commitOffsets(offsets) {
    const { topic } = this.subscription;
    const positions = offsets.map(([partition, offset]) => ({ topic, partition, offset: String(offset) }));
    // KafkaJS has made its retries, and rejoins the group by itself, so the consumer goes on.
    await this.#consumer.commitOffsets(positions).catch(throwAdvised);
  }

  /** @param {Offsets} offsets */
  noteCommitted(offsets) {
    for (const [partition, offset] of offsets) {
      this.#committed.set(partition, String(offset));
    }
  }

  /**
   * Asking the broker for the offsets would be wrong: KafkaJS does not wait for stable ones, so it could miss those of
   * a transaction that has just committed. A seek makes `isStale` true for the batches that KafkaJS has fetched.
   */
  rewind() {
    for (const [partition, offset] of this.#committed) {
      this.#consumer.seek({ topic: this.subscription.topic, partition, offset });
    }
    this.#finishPolled(false);
  }

  async close() {
    this.#closed = true;
    this.#finishPolled(true);
    for (const offer of this.#offers) {
      offer.finish(false);
    }
    this.#offers.clear();
    await this.#consumer.disconnect();
  }
}

/**
 * @template T
 * @param {T | undefined} part
 * @param {string} name
 * @returns {T}
 */
function need(part, name) {
  if (part === undefined) {
    throw new Error(`this client has no ${name}`);
  }
  return part;
}

/** A producer, a consumer or both. */
class Client {
  /** @type {Writer | undefined} */
  #writer;
  /** @type {Reader | undefined} */
  #reader;
  /** @type {Offsets} the offsets in the open transaction */
  #sentOffsets = [];
  /** KafkaJS reconnects for its retries even after `disconnect`, so a closed client must get no more sockets. */
  #sockets = new AbortController();

  get writer() {
    return need(this.#writer, "producer");
  }

  get reader() {
    return need(this.#reader, "consumer");
  }

  /**
   * @param {string} name
   * @param {Settings} settings
   */
  async open(name, { bootstrap, times, producer, consumer }) {
    const { signal } = this.#sockets;
    setMaxListeners(0, signal);
    const kafka = new Kafka({
      clientId: name,
      brokers: [bootstrap],
      connectionTimeout: times.request_ms,
      requestTimeout: times.request_ms,
      // KafkaJS limits the number of retries, and not their time.
      retry: {
        initialRetryTime: 100,
        maxRetryTime: RETRY_PAUSE_MAX_MS,
        retries: Math.ceil(times.delivery_ms / RETRY_PAUSE_MAX_MS),
      },
      // KafkaJS would log to stdout, which is for answers.
      logLevel: logLevel.NOTHING,
      socketFactory: ({ host, port, onConnect }) => {
        signal.throwIfAborted();
        return connect({ host, port, signal }, onConnect);
      },
    });
    if (producer) {
      this.#writer = new Writer(kafka, producer, times);
      await this.#writer.open();
    }
    if (consumer) {
      this.#reader = new Reader(kafka, consumer, times);
      await this.#reader.open();
    }
  }

  /**
   * @param {Request} request
   * @returns {Promise<object | void>} the fields of the answer
   */
  async call(request) {
    switch (request.type) {
      case "send":
        return this.writer.send(request.topic, request.records);
      case "flush":
        return { results: await this.writer.flush() };
      case "begin":
        this.#sentOffsets = [];
        return this.writer.begin();
      case "send_offsets":
        this.#sentOffsets.push(...request.offsets);
        return this.writer.sendOffsets(this.reader.subscription, request.offsets);
      case "commit":
        await this.writer.commit();
        return this.#reader?.noteCommitted(this.#sentOffsets);
      case "abort":
        return this.writer.abort();
      case "commit_offsets":
        return this.reader.commitOffsets(request.offsets);
      case "poll":
        return { steps: await this.reader.poll(request.timeout_ms) };
      case "rewind":
        return this.reader.rewind();
      default:
        throw new Error(`unknown request ${request.type}`);
    }
  }

  async close() {
    await Promise.allSettled([this.#reader?.close(), this.#writer?.close()]);
    this.#sockets.abort();
  }
}

/** @type {Map<string, Client>} */
const clients = new Map();

/**
 * @param {string} name
 * @param {Request} request
 * @returns {Promise<object | void>} the fields of the answer
 */
async function handle(name, request) {
  if (request.type === "init") {
    return { library: LIBRARY, abilities: ABILITIES, cases_max: CASES_MAX };
  }
  if (request.type === "open") {
    const client = new Client();
    clients.set(name, client);
    return client.open(name, /** @type {Request & Settings} */ (request));
  }
  const client = clients.get(name);
  if (request.type === "close") {
    clients.delete(name);
    await client?.close();
    return { steps: [] };
  }
  if (!client) {
    throw new Error(`client ${name} is not open`);
  }
  return client.call(request);
}

/** @param {{src: string, dest: string, body: Request}} message */
async function answer({ src, dest, body: request }) {
  const body = await handle(src, request).then(
    (fields) => ({ type: `${request.type}_ok`, ...fields }),
    (error) => ({ type: "error", ...describe(error) }),
  );
  console.log(JSON.stringify({ src: dest, dest: src, body: { ...body, in_reply_to: request.msg_id } }));
}

// An error in the background of one client must not end the other clients. This also covers unhandled rejections.
process.on("uncaughtException", (error) => console.error(error));

createInterface({ input: process.stdin })
  .on("line", (line) => answer(JSON.parse(line)))
  .on("close", () => process.exit());
