// node clients.mjs PORT [PASSWORD]: node-redis and ioredis, at their defaults and with a name.
import assert from "node:assert/strict";
import Redis from "ioredis";
import { createClient } from "redis";

const [port, password] = [Number(process.argv[2]), process.argv[3]];

async function use(client, key) {
  assert.equal(await client.set(key, "1"), "OK");
  const counts = await Promise.all(Array.from({ length: 300 }, () => client.incr(key)));
  assert.deepEqual(counts, Array.from({ length: 300 }, (_, at) => at + 2));
  const mixed = [client.get(key), client.set(key, "x"), client.get(key), client.del(key), client.get(key)];
  assert.deepEqual(await Promise.all(mixed), ["301", "OK", "x", 1, null]);
  await client.quit();
  console.log(key);
}

for (const [key, options] of [["node-redis", {}], ["named", { name: "mine" }], ["resp3", { name: "mine", RESP: 3 }]]) {
  await use(await createClient({ socket: { host: "127.0.0.1", port }, password, ...options }).connect(), key);
}
for (const [key, options] of [["ioredis", {}], ["named-io", { connectionName: "mine" }]]) {
  await use(new Redis({ host: "127.0.0.1", port, password, ...options }), key);
}
