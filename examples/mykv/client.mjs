// The client of mykv for Whitewater, which starts one for each of its clients.
//
// Each line of standard input is a request in JSON, and each line of standard output the answer. To test another server,
// change `ask` and `perform`. Make one attempt for each request, and never repeat it: Whitewater must know what happened.
//
// usage: node client.mjs HOST PORT

import { once } from "node:events";
import { connect } from "node:net";
import { createInterface } from "node:readline";

// These errors say that a request was not executed.
const [NOT_SUPPORTED, UNAVAILABLE, MISMATCH] = [10, 11, 22];
// This error says that the outcome is unknown.
const UNKNOWN = 13;

class Failure extends Error {
  constructor(code, text) {
    super(text);
    this.code = code;
  }
}

const [host, port] = process.argv.slice(2);
let server = null;

/** Connects to the server. Its lines end when the connection is closed or lost. */
async function open() {
  const socket = connect({ host, port: Number(port), noDelay: true });
  try {
    await once(socket, "connect");
  } catch (error) {
    throw new Failure(UNAVAILABLE, error.message);
  }
  const lines = createInterface({ input: socket });
  for (const source of [socket, lines]) source.on("error", () => lines.close());
  return { socket, lines: lines[Symbol.asyncIterator]() };
}

/** Sends a request to the server and returns the answer. */
async function ask(request) {
  server ??= await open();
  server.socket.write(`${request}\n`);
  const { value } = await server.lines.next().catch(() => ({}));
  if (value === undefined) {
    server.socket.destroy();
    server = null;
    throw new Failure(UNKNOWN, "the connection to the server was lost");
  }
  return value;
}

/** Performs a request and returns the fields of the answer. */
async function perform({ type, key, value, from, to }) {
  switch (type) {
    case "init":
      return {};
    case "read": {
      const answer = await ask(`get ${key}`);
      // Whitewater accepts a number as a string, too.
      return { value: answer === "nil" ? null : answer };
    }
    case "write":
      await ask(`set ${key} ${value}`);
      return {};
    case "cas":
      if ((await ask(`cas ${key} ${from} ${to}`)) === "mismatch") {
        throw new Failure(MISMATCH, "the key has another value");
      }
      return {};
    default:
      throw new Failure(NOT_SUPPORTED, type);
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  const { src, dest, body: request } = JSON.parse(line);
  let body;
  try {
    body = { type: `${request.type}_ok`, ...(await perform(request)) };
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    body = { type: "error", code: error.code, text: error.message };
  }
  body.in_reply_to = request.msg_id;
  body.node = dest; // The node that answered. This client always asks the same one.
  console.log(JSON.stringify({ src: dest, dest: src, body }));
}
server?.socket.destroy();
