import { equal, fail, ok } from "node:assert/strict";
import { methodPaths } from "../../src/etcd/gateway/paths.ts";
import { toJson } from "../../src/etcd/messages/json.ts";
import type { Draft, Message } from "../../src/etcd/messages/schema.ts";
import { Chance } from "../support/chance.ts";
import { Front } from "../support/etcd/front.ts";
import { GrpcClient, GrpcError } from "../support/etcd/grpc.ts";
import { startEtcd } from "../support/etcd/real-etcd.ts";
import { type AnyRequest, allKeys, RandomRequests } from "./random-requests.ts";

/** Sends a request and resolves with the part of the response that must be equal on both servers. */
type Ask = (request: AnyRequest) => Promise<Readonly<Record<string, unknown>>>;

/** An empty kvorum has revision 0 until a request needs its history, while etcd starts at 1. A range needs it. */
const firstRange: AnyRequest = {
  method: "KV/Range",
  request: "RangeRequest",
  draft: { key: allKeys[0] },
  response: "RangeResponse",
};

/** Sends the same random requests to a real etcd and to kvorum, and fails at the first answer that differs. */
export async function compareAnswers(seed: number, requests: number): Promise<void> {
  await using real = await startEtcd();
  await using front = await Front.start();
  await using reference = await GrpcClient.connect(real.port);
  await using subject = await GrpcClient.connect(front.port);
  await compare(
    ...([seed, requests] as const),
    (request) => ask(reference, request),
    (request) => ask(subject, request),
  );
  equal(front.redis.server.replica.store.reloadFault(), "", "a snapshot has the same keys and history");
}

/** Sends random requests as JSON to the gateways of both servers, and compares the answers. */
export async function compareGateways(seed: number, requests: number): Promise<void> {
  await using real = await startEtcd();
  await using front = await Front.start();
  await compare(
    ...([seed, requests] as const),
    (request) => post(real.port, request),
    (request) => post(front.port, request),
  );
}

/**
 * Starts random watches on both servers between random requests, and compares their events up to the end of
 * each round.
 */
export async function compareWatches(seed: number, rounds: number): Promise<void> {
  await using real = await startEtcd();
  await using front = await Front.start();
  await using reference = await GrpcClient.connect(real.port);
  await using subject = await GrpcClient.connect(front.port);
  const both = [reference, subject];
  const random = new RandomRequests(new Chance(seed));
  let compacted = 0n;
  let received = 0;
  async function send(request: AnyRequest): Promise<void> {
    const [answer] = await Promise.all(both.map((client) => ask(client, request)));
    if (typeof answer!.revision !== "number") return;
    random.revision = answer!.revision;
    if (request.method === "KV/Compact") compacted = (request.draft as { revision: bigint }).revision;
  }
  for (let round = 0; round < rounds; round++) {
    for (let i = 0; i < 30; i++) await send(random.next());
    // At the compacted revision itself, etcd has lost deletions and previous values.
    const watches = Array.from({ length: 6 }, () => random.watch()).filter(
      ({ start_revision }) => start_revision !== compacted || compacted === 0n,
    );
    const calls = await Promise.all(
      watches.map((watch) => Promise.all(both.map((client) => begin(client, watch)))),
    );
    // etcd cancels a watch that a compaction overtakes, which depends on timing.
    for (let i = 0; i < 10; i++) {
      const request = random.next();
      if (request.method !== "KV/Compact") await send(request);
    }
    // Every watch reports one of these, whatever its filter and start revision.
    const success = allKeys.map((key) => ({ request_put: { key, value: key } }));
    const put = {
      method: "KV/Txn",
      request: "TxnRequest",
      draft: { success },
      response: "TxnResponse",
    } as const;
    for (let i = 0; i < 2; i++) await send(put);
    const all = { key: Buffer.from([0]), range_end: Buffer.from([0]) };
    await send({
      method: "KV/DeleteRange",
      request: "DeleteRangeRequest",
      draft: all,
      response: "DeleteRangeResponse",
    });
    for (const [i, watch] of watches.entries()) {
      const last = BigInt(random.revision - (watch.filters?.includes(noDelete) ? 1 : 0));
      const [expected, answered] = await Promise.all(calls[i]!.map((read) => read(last)));
      const difference = firstDifference(answered, expected);
      if (difference !== "") fail(`seed ${seed}, round ${round}, watch ${shown(watch)}: ${difference}`);
      received += expected!.events.length;
    }
  }
  ok(received > 10 * rounds, `only ${received} events`);
}

const noDelete = 1;

/** What a watch has reported. `compacted` is 0 unless a compaction has ended it. */
interface Watched {
  readonly created: boolean;
  readonly compacted: bigint;
  readonly events: Message<"WatchResponse">["events"];
}

/**
 * Starts a watch. The result reads its events up to a revision, however the server splits them into
 * responses.
 */
export async function begin(
  client: GrpcClient,
  create_request: Draft<"WatchCreateRequest">,
): Promise<(last: bigint) => Promise<Watched>> {
  const call = client.open("Watch/Watch", "WatchRequest", "WatchResponse");
  call.send({ create_request });
  const { created } = (await call.next()).value!;
  return async (last: bigint) => {
    const events: Message<"WatchResponse">["events"][number][] = [];
    let compacted = 0n;
    while (compacted === 0n && (events.at(-1)?.kv?.mod_revision ?? 0n) < last) {
      const answer = (await call.next()).value!;
      events.push(...answer.events);
      compacted = answer.compact_revision;
    }
    call.cancel();
    return { created, compacted, events };
  };
}

async function compare(seed: number, requests: number, reference: Ask, subject: Ask): Promise<void> {
  const random = new RandomRequests(new Chance(seed));
  const before: string[] = [];
  for (let i = 0; i < requests; i++) {
    const request = i === 0 ? firstRange : random.next();
    const [expected, answered] = await Promise.all([reference(request), subject(request)]);
    before.push(`${request.method} ${shown(request.draft)}`);
    const difference = firstDifference(answered, expected);
    if (difference !== "") fail(`seed ${seed}, request ${i}: ${difference}\n${before.slice(-12).join("\n")}`);
    if (typeof expected.revision === "number") random.revision = expected.revision;
  }
}

/** The text of a response, without the parts that must differ. */
async function post(port: number, { method, request, draft }: AnyRequest) {
  const path = [...methodPaths].find(([, name]) => name.endsWith(method))![0];
  const url = `http://127.0.0.1:${port}/v3/${path}`;
  const response = await fetch(url, { method: "POST", body: toJson(request, draft as never) });
  const text = await response.text();
  const { revision } = /"header":\{[^}]*"revision":"(?<revision>\d+)"/.exec(text)?.groups ?? {};
  const same = text
    .replace(/"(?:cluster_id|member_id|raft_term)":"\d+",?/g, "")
    .replace(/,\}/g, "}")
    .replace(/"TTL":"(\d{3,})"/g, (_, seconds) => `"TTL":"about ${Math.round(seconds / 100)}00"`);
  const isInAnyOrder = method === "Lease/LeaseLeases" || method === "Lease/LeaseTimeToLive";
  return {
    ...(revision !== undefined && { revision: Number(revision) }),
    ...{ status: response.status, text: isInAnyOrder ? [...same].sort().join("") : same },
  };
}

/**
 * A server's response without the parts that must differ: its identity, its term, and the exact remaining
 * seconds of a lease.
 */
export async function ask(
  client: GrpcClient,
  { method, request, draft, response }: AnyRequest,
): ReturnType<Ask> {
  try {
    const answer = await client.call(method, [request, draft as never], response);
    const { header, TTL, leases, keys, ...fields } = answer as Partial<
      Message<"LeaseTimeToLiveResponse"> & Message<"LeaseLeasesResponse">
    >;
    return {
      ...{ ...fields, revision: Number(header?.revision) },
      TTL: TTL === undefined || TTL < 100n ? TTL : (TTL + 50n) / 100n,
      // etcd orders leases by remaining time, which differs by milliseconds, and lists their keys in
      // arbitrary order.
      leases: leases?.map(({ ID }) => ID).sort((a, b) => Number(a - b)),
      keys: keys?.map(String).sort(),
    };
  } catch (error) {
    if (error instanceof GrpcError) return { code: error.code, text: error.message };
    throw error;
  }
}

/** Describes the first difference between two responses, or returns "" if they are equal. */
export function firstDifference(answered: unknown, expected: unknown, place = "answer"): string {
  const [a, b] = [answered, expected].map((one) => (Buffer.isBuffer(one) ? one.toString("latin1") : one));
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null)
    return a === b ? "" : `${place} is ${shown(a)}, and etcd's ${shown(b)}`;
  for (const name of new Set([...Object.keys(a), ...Object.keys(b)])) {
    const [x, y] = [a, b].map((one) => (one as Readonly<Record<string, unknown>>)[name]);
    const difference = firstDifference(x, y, `${place}.${name}`);
    if (difference !== "") return difference;
  }
  return "";
}

export function shown(value: unknown): string {
  return JSON.stringify(value, (_, one) => {
    if (typeof one === "bigint") return Number(one);
    return one?.type === "Buffer" ? Buffer.from(one.data).toString("latin1") : one;
  });
}
