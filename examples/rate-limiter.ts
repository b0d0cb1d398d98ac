/**
 * Limits each user's requests per minute, across all servers of an application.
 *
 *     node dist/examples/rate-limiter.js
 */
import { KvClient } from "kvorum";

const limit = 5;
const windowMs = 60_000;

await using client = new KvClient(process.env.KVORUM_CONNECT);
const counters = client.prefix("example:rate:");

/**
 * Counts a request and returns whether it is allowed. The increment is applied exactly once, even during a
 * failover.
 */
async function mayPass(user: string): Promise<boolean> {
  // The first request starts the window by creating the counter with a TTL.
  const [, count] = await counters
    .transaction()
    .set(user, 0, { ifAbsent: true, ttl: windowMs })
    .increment(user)
    .commit();
  return count <= limit;
}

async function burst(user: string, requests: number): Promise<number> {
  const answers = await Promise.all(Array.from({ length: requests }, () => mayPass(user)));
  return answers.filter(Boolean).length;
}

console.log(`alice: ${await burst("alice", 12)} of 12 pass`);
console.log(`bob: ${await burst("bob", 3)} of 3 pass`);
const waitMs = await counters.ttl("alice");
console.log(`alice may come again within a minute: ${waitMs! <= windowMs}`);
await counters.deleteMany(["alice", "bob"]);
