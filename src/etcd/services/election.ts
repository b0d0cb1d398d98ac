import { rangeOfKey } from "../../watches/wait.ts";
import type { Call, Method } from "../calls/call.ts";
import { codes, EtcdError, errorOf } from "../calls/status.ts";
import { decode } from "../messages/codec.ts";
import type { Draft, Message } from "../messages/schema.ts";
import { type Answer, type Answering, long, unary } from "./unary.ts";
import { compareCreated, leave, WaitQueue, type WaitQueueHost } from "./wait-queue.ts";

type Host = Answering & WaitQueueHost;

/**
 * The Election service. Candidates wait in a queue ordered by the create revision of their keys. The first is
 * the leader, and its key holds the proclaimed value.
 */
export function electionService(host: Host): Readonly<Record<string, Method>> {
  return {
    Campaign: long(host, "CampaignRequest", "CampaignResponse", async ({ name, lease, value }, call) => {
      const queue = new WaitQueue(name, call, host);
      const joined = await queue.join(lease, value);
      const { key, created: rev, former } = joined;
      if (former !== undefined && !former.value.equals(value))
        await proclaim(call, { key, rev, lease: joined.lease }, value);
      const { place } = await queue.reachHead(joined);
      const leader = { name, key, rev: place.created, lease: place.lease };
      return { revision: place.revision, response: { leader } };
    }),
    Proclaim: unary(host, "ProclaimRequest", "HeaderOnly", async ({ leader, value }, call) =>
      proclaim(call, requireLeaderKey(leader), value),
    ),
    Leader: unary(host, "LeaderRequest", "LeaderResponse", async ({ name }, call) => {
      const { revision, kv } = await new WaitQueue(name, call, host).head();
      if (kv === undefined) throw new EtcdError(codes.unknown, "election: no leader");
      return { revision, response: { kv } };
    }),
    Observe: {
      request: "LeaderRequest",
      response: "LeaderResponse",
      streamsResponses: true,
      answer(call, bytes, from, to) {
        const { name } = decode("LeaderRequest", bytes, from, to);
        observe(new WaitQueue(name, call, host), call, host).catch((error) => call.refused(errorOf(error)));
      },
    },
    Resign: unary(host, "ResignRequest", "HeaderOnly", async ({ leader }, { client }) => {
      const { key, rev: created } = requireLeaderKey(leader);
      return { revision: await leave(client, { key, created }), response: {} };
    }),
  };
}

/** Sets the value of the leader's key. */
async function proclaim(
  { client }: Call,
  { key, rev, lease }: Pick<Message<"LeaderKey">, "key" | "rev" | "lease">,
  value: Buffer,
): Promise<Answer<"HeaderOnly">> {
  const { revision, response } = await client.request("txn", {
    compare: [{ key, target: compareCreated, create_revision: rev }],
    success: [{ request_put: { key, value, lease } }],
  });
  if (!response.succeeded) throw new EtcdError(codes.unknown, "election: not leader");
  return { revision, response: {} };
}

/** Streams the current leader and every value that it proclaims, until the client cancels. */
async function observe(line: WaitQueue, call: Call, { answers }: Host): Promise<void> {
  const send = async (revision: number, kv: Draft<"KeyValue">): Promise<void> => {
    const { buffer, length } = answers.frameOf("LeaderResponse", revision, { kv });
    if (!call.send(buffer, 0, length, false)) await drained(call, line.signal);
  };
  for (;;) {
    const { revision, kv } = await line.head();
    if (kv === undefined) {
      await line.next(line.range, revision + 1, ({ state }) => state !== undefined);
      continue;
    }
    await send(revision, kv);
    let known = revision;
    for (;;) {
      const change = await line.next(rangeOfKey(0, kv.key), known + 1, () => true);
      if (change?.state === undefined) break;
      known = change.revision;
      const { created, modified, version, value } = change.state;
      const revisions = { create_revision: BigInt(created), mod_revision: BigInt(modified) };
      await send(known, { ...revisions, key: kv.key, version: BigInt(version), value, lease: kv.lease });
    }
  }
}

/** Resolves when the client has read all pending messages, or the call is over. */
function drained(call: Call, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      signal.removeEventListener("abort", done);
      resolve();
    };
    call.onDrained = done;
    signal.addEventListener("abort", done);
  });
}

function requireLeaderKey(leader: Message<"LeaderKey"> | undefined): Message<"LeaderKey"> {
  if (leader !== undefined) return leader;
  throw new EtcdError(codes.unknown, '"leader" field must be provided');
}
