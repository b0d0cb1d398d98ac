import type { Method } from "../calls/call.ts";
import { type Answering, long, unary } from "./unary.ts";
import { WaitQueue, type WaitQueueHost } from "./wait-queue.ts";

/**
 * The Lock service, for clients without their own lock implementation. Clients queue for each lock name, and
 * the first in the queue holds the lock.
 */
export function lockService(host: Answering & WaitQueueHost): Readonly<Record<string, Method>> {
  return {
    Lock: long(host, "LockRequest", "LockResponse", async ({ name, lease }, call) => {
      const queue = new WaitQueue(name, call, host);
      const { place, revision } = await queue.reachHead(await queue.join(lease, Buffer.alloc(0)));
      return { revision, response: { key: place.key } };
    }),
    Unlock: unary(host, "UnlockRequest", "HeaderOnly", async ({ key }, { client }) => {
      const { revision } = await client.request("deleterange", { key });
      return { revision, response: {} };
    }),
  };
}
