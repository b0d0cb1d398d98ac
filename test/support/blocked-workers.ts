import assert from "node:assert/strict";
import type { Address } from "../../src/base/address.ts";
import type { KvClient } from "../../src/client/api/client.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { RawClient } from "./server/raw-client.ts";

/** These keys are in different halves of the slot range. */
const queues = ["{a}jobs", "{b}jobs"];

/**
 * Blocks clients in BLPOP at each address while `during` runs. Then pushes one job for each of them, and checks
 * that every job is delivered once.
 */
export async function whileBlocked(
  addresses: readonly Address[],
  producer: KvClient,
  during: () => Promise<unknown>,
): Promise<void> {
  const jobs = queues.flatMap((queue) => addresses.map((address, i) => ({ queue, address, job: `job${i}` })));
  const workers = await Promise.all(jobs.map(({ address }) => RawClient.connect(address.port, address.host)));
  try {
    for (const [i, { queue }] of jobs.entries()) workers[i]!.send(encodeRequest(["BLPOP", queue, 0]));
    await during();
    for (const { queue, job } of jobs) await producer.call("RPUSH", queue, job);
    const received = await Promise.all(workers.map((worker) => worker.reply()));
    assert.deepEqual(
      received.map(String).sort(),
      jobs.map(({ queue, job }) => `${queue},${job}`),
    );
    for (const queue of queues) assert.equal(await producer.call("LLEN", queue), 0);
  } finally {
    for (const worker of workers) worker.socket.destroy();
  }
}
