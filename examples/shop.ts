/**
 * A shop with carts, recently viewed products and a bestseller list.
 *
 *     node dist/examples/shop.js
 */
import { KvClient } from "kvorum";

/** The quantity of each product. */
type Cart = Record<string, number>;

await using client = new KvClient(process.env.KVORUM_CONNECT);
const shop = client.prefix("example:shop:");
const bestsellers = shop.sortedSet("bestsellers");

/** Records a product view at the front of the customer's three most recent products. */
async function look(customer: string, product: string): Promise<void> {
  const key = `recent:${customer}`;
  await shop
    .transaction()
    .add((keys) => keys.list(key).delete(product))
    .add((keys) => keys.list(key).unshift(product))
    .add((keys) => keys.list(key).trim(0, 2))
    .commit();
}

/**
 * Reads and empties the cart atomically, so that no item is bought twice and no concurrent addition is lost.
 */
async function buy(customer: string): Promise<string[]> {
  const [cart] = await shop
    .transaction()
    .add((keys) => keys.hash<Cart>(`cart:${customer}`).getAll())
    .delete(`cart:${customer}`)
    .commit();
  for (const [product, count] of Object.entries(cart)) await bestsellers.increment(product, Number(count));
  return Object.entries(cart).map(([product, count]) => `${count} ${product}`);
}

for (const product of ["lamp", "desk", "chair", "lamp", "shelf"]) await look("alice", product);
console.log(`alice looked at ${await shop.list("recent:alice").range()}`);

await shop.hash<Cart>("cart:alice").increment("lamp", 2);
await shop.hash<Cart>("cart:alice").increment("desk");
await shop.hash<Cart>("cart:bob").increment("lamp");
console.log(`alice buys ${await buy("alice")}, and then ${(await buy("alice")).length} things`);
console.log(`bob buys ${await buy("bob")}`);

for await (const [product, sold] of bestsellers.range({ reverse: true, limit: 10 }))
  console.log(`${product}: ${sold} sold`);
await shop.deleteMany(["bestsellers", "recent:alice"]);
