/**
 * Cache-aside: on a cache miss, one caller in the cluster reads the database, and the result is cached for a minute.
 *
 *     node dist/examples/cache-aside.js
 */
import { KvClient } from "kvorum";

interface Product {
  readonly name: string;
  readonly price: number;
}

const minute = 60_000;
const database = new Map<string, Product>([["1", { name: "lamp", price: 40 }]]);
let reads = 0;

await using client = new KvClient(process.env.KVORUM_CONNECT);
const cache = client.prefix("example:cache:product:");

async function product(id: string): Promise<Product> {
  const load = async (): Promise<string> => JSON.stringify(await readDatabase(id));
  return JSON.parse(await cache.getOrSet(id, load, { ttl: minute }));
}

/** Updates the database and the cache. After `delete`, a load that is in progress could still store the old price. */
async function changePrice(id: string, price: number): Promise<void> {
  const changed = { ...(await readDatabase(id)), price };
  database.set(id, changed);
  await cache.set(id, JSON.stringify(changed), { ttl: minute });
}

async function readDatabase(id: string): Promise<Product> {
  reads++;
  await new Promise((resolve) => setTimeout(resolve, 20));
  return database.get(id)!;
}

const products = await Promise.all(Array.from({ length: 100 }, () => product("1")));
console.log(`a hundred at once: ${products[0]!.price}, reads of the database: ${reads}`);
for (let i = 0; i < 100; i++) await product("1");
console.log(`a hundred more: reads of the database: ${reads}`);
await changePrice("1", 35);
console.log(`after the change: ${(await product("1")).price}`);
await cache.delete("1");
