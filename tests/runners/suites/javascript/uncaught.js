const net = require("node:net");

const address = { host: "127.0.0.1", port: 7000 };
const both = (_name, _options, found) => found(null, ["127.0.0.1", "127.0.0.2"].map((address) => ({ address, family: 4 })));
const steps = {
  "down-net": () => net.connect(address),
  "down-addresses": () => net.connect({ host: "shop", port: 7000, lookup: both }),
  "down-fetch": () => fetch("http://127.0.0.1:7000"),
  "down-pg": () => new (require("pg").Client)(address).connect(),
  "down-ioredis": () => new (require("ioredis"))({ ...address, maxRetriesPerRequest: 1 }).ping(),
  "down-printed": () => steps["down-fetch"]().catch((error) => (console.error(error), process.exit(1))),
  "wrong-source": () => require("node:assert").ok(address.host === "ECONNREFUSED"),
  "wrong-handler": () => steps["down-fetch"]().catch((error) => (console.error(error), error.order.id)),
};
steps[process.argv[2]]();
