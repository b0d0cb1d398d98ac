import { equal, ok } from "node:assert/strict";
import { Chance } from "../support/chance.ts";
import { DurableFront } from "../support/etcd/durable-front.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { startEtcd } from "../support/etcd/real-etcd.ts";
import { ask, begin, firstDifference, shown } from "./differential.ts";
import { type AnyRequest, allKeys, leaseIds, of, RandomRequests } from "./random-requests.ts";

const all = { key: Buffer.from([0]), range_end: Buffer.from([0]) };
/**
 * How long kvorum is down, which is more than the TTL of any lease. Only its clock is advanced. etcd restores
 * the TTL of its leases at a start, so the length of its own outage makes no difference.
 */
const outageMs = 3_600_000;

/**
 * Sends the same random requests to a real etcd and to kvorum, and restarts both after each round. kvorum
 * recovers from a snapshot and the log after it. Fails if their history or their leases differ afterwards.
 */
export async function compareRestarts(seed: number, rounds: number): Promise<void> {
  await using real = await startEtcd();
  await using front = await DurableFront.start();
  const random = new RandomRequests(new Chance(seed));
  let clients: GrpcClient[] = [];
  let compacted = 1;

  async function send(request: AnyRequest): Promise<void> {
    const [expected, answered] = await Promise.all(clients.map((client) => ask(client, request)));
    const difference = firstDifference(answered, expected);
    equal(difference, "", `seed ${seed}, ${request.method} ${shown(request.draft)}: ${difference}`);
    if (typeof expected!.revision !== "number") return;
    random.revision = expected!.revision;
    if (request.method === "KV/Compact") compacted = Number((request.draft as { revision: bigint }).revision);
  }

  async function connected(work: () => Promise<void>): Promise<void> {
    await using reference = await GrpcClient.connect(real.port);
    await using subject = await GrpcClient.connect(front.port);
    clients = [reference, subject];
    await work();
  }

  async function write(): Promise<void> {
    await send(of("KV/Range", "RangeRequest", all, "RangeResponse"));
    for (let i = 0; i < 120; i++) await send(random.next());
    // Whatever the seed, the snapshot has changes and a removal in its history, and a leased key exists.
    const [key, ID] = [allKeys[0]!, leaseIds[0]!];
    await send(of("KV/Put", "PutRequest", { key, value: key }, "PutResponse"));
    await send(of("KV/Put", "PutRequest", { key: allKeys[1]!, value: key }, "PutResponse"));
    await send(of("KV/DeleteRange", "DeleteRangeRequest", { key: allKeys[1]! }, "DeleteRangeResponse"));
    await front.save();
    await send(of("Lease/LeaseGrant", "LeaseGrantRequest", { ID, TTL: 1000n }, "LeaseGrantResponse"));
    await send(of("KV/Put", "PutRequest", { key, lease: ID }, "PutResponse"));
  }

  async function compareRecovered(): Promise<void> {
    for (const ID of leaseIds) {
      await send(of("Lease/LeaseKeepAlive", "LeaseKeepAliveRequest", { ID }, "LeaseKeepAliveResponse"));
      await send(
        of("Lease/LeaseTimeToLive", "LeaseTimeToLiveRequest", { ID, keys: true }, "LeaseTimeToLiveResponse"),
      );
    }
    for (let revision = Math.max(1, compacted - 1); revision <= random.revision; revision++)
      await send(of("KV/Range", "RangeRequest", { ...all, revision: BigInt(revision) }, "RangeResponse"));
    const watch = { ...all, prev_kv: true, start_revision: BigInt(compacted + 1) };
    const [expected, answered] = await Promise.all(
      clients.map(async (client) => (await begin(client, watch))(BigInt(random.revision))),
    );
    equal(firstDifference(answered, expected), "", `seed ${seed}, watch ${shown(watch)}`);
    ok(expected!.events.length >= 4);
  }

  for (let round = 0; round < rounds; round++) {
    await connected(write);
    await Promise.all([real.restart(), front.restart(outageMs)]);
    await connected(compareRecovered);
  }
}
