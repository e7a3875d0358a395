const assert = require("node:assert");
const net = require("node:net");
const { describe, it, beforeEach } = globalThis.it ? globalThis : require("node:test");

const connect = () => new Promise((resolve, reject) => net.connect(7000, "127.0.0.1", resolve).on("error", reject));

describe("shop", () => {
  it("down plain", () => connect());
  it("down cause", () => connect().catch((cause) => Promise.reject(new Error("no order", { cause }))));
  it("wrong ECONNREFUSED", () => (globalThis.expect ? expect(3).toBe(4) : assert.strictEqual(3, 4)));
  it("wrong source", () => {
    const code = "paid";
    assert.ok(code === "ECONNREFUSED");
  });
  it("wrong type", () => JSON.parse("{", () => "ECONNREFUSED"));
});

describe("prepared", () => {
  beforeEach(() => connect());
  it("down hook", () => {});
});
