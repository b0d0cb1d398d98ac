import assert from "node:assert/strict";
import { encodeRequest } from "../../../src/protocol/request-encoder.ts";
import { until } from "../../support/until.ts";
import { type Clients, mib, succeed, times, untilRefused } from "../clients.ts";
import type { Case } from "../endure.ts";

const hourMs = 3_600_000;

async function stayInSession(clients: Clients) {
  const client = await clients.redis();
  const id = Number(await client.call("SESSION", "OPEN", hourMs));
  return async () => assert.equal(await client.call("SESSION", "ID", id, 1, 1, "INCR", "own"), 1);
}

const closeAll = (ids: readonly unknown[]) => (operator: Clients) =>
  operator.redis(...ids.map((id) => ["SESSION", "CLOSE", Number(id)]));

const sessions: Case = {
  name: "sessions",
  limits: { sessionsMax: 10_000 },
  stay: stayInSession,
  async fill(clients) {
    const ids = await untilRefused(await clients.redis(), /^-BUSY/, () => ["SESSION", "OPEN", hourMs]);
    return { amount: ids.length, release: closeAll(ids) };
  },
  async visit(clients) {
    const client = await clients.redis();
    const ids = await succeed(
      client,
      times(45, () => ["SESSION", "OPEN", hourMs]),
    );
    await succeed(client, [
      ...times(5, () => ["SESSION", "OPEN", 100]),
      ["SESSION", "ID", Number(ids[0]), 1, 1, "INCR", "count"],
      ...ids.map((id) => ["SESSION", "CLOSE", Number(id)]),
    ]);
    return 50;
  },
};

const storedReplies: Case = {
  name: "stored replies",
  limits: { sessionsBytesMax: 10 * mib },
  reaches: ["sessionRepliesMax", "sessionBytesMax"],
  stay: stayInSession,
  async fill(clients) {
    const client = await clients.redis(["SET", "small", "v"], ["SET", "large", "v".repeat(10_000)]);
    const ids = await succeed(
      client,
      times(6, () => ["SESSION", "OPEN", hourMs]),
    );
    let amount = 0;
    for (const [at, id] of ids.entries()) {
      const read = ["GETEX", at === 0 ? "small" : "large", "PERSIST"];
      const refusal = at === ids.length - 1 ? /^-BUSY the replies of all sessions/ : /^-BUSY/;
      const replies = await untilRefused(client, refusal, (i) => [
        "SESSION",
        "ID",
        Number(id),
        i + 1,
        1,
        ...read,
      ]);
      amount += replies.join("").length;
    }
    return { amount, release: closeAll(ids) };
  },
  async visit(clients) {
    const client = await clients.redis();
    const id = Number(await client.call("SESSION", "OPEN", hourMs));
    const reads = times(5, (i) => ["SESSION", "ID", id, i + 1, i || 1, "GETEX", "large", "PERSIST"]);
    await succeed(client, [...reads, ["SESSION", "CLOSE", id]]);
    return 50_000;
  },
};

async function stayLocked(clients: Clients) {
  const client = await clients.redis();
  const lease = Number(await client.call("LEASE", "GRANT", hourMs));
  const token = await client.call("LOCK", "TRY", "lock", lease);
  return async () => {
    assert.equal(await client.call("LEASE", "RENEW", lease), hourMs);
    assert.equal(await client.call("LOCK", "TRY", "lock", lease), token);
  };
}

const revokeAll = (ids: readonly unknown[]) => (operator: Clients) =>
  operator.redis(...ids.map((id) => ["LEASE", "REVOKE", Number(id)]));

const leases: Case = {
  name: "leases",
  limits: { leasesMax: 10_000, leaseHoldersKept: 100 },
  stay: stayLocked,
  async fill(clients) {
    const client = await clients.redis();
    const ids = await untilRefused(client, /too many leases/, () => ["LEASE", "GRANT", hourMs]);
    await succeed(
      client,
      ids.map((id) => ["LEASE", "RENEW", Number(id)]),
    );
    return { amount: ids.length, release: revokeAll(ids) };
  },
  async visit(clients) {
    const client = await clients.redis();
    const ids = await succeed(
      client,
      times(45, () => ["LEASE", "GRANT", hourMs]),
    );
    await succeed(client, [
      ...times(5, () => ["LEASE", "GRANT", 100]),
      ["LOCK", "TRY", `lock:${clients.id}`, Number(ids[0])],
      ...ids.map((id) => ["LEASE", "REVOKE", Number(id)]),
    ]);
    return 50;
  },
};

const lockQueue: Case = {
  name: "the queue of a lock",
  limits: { lockQueueLengthMax: 100 },
  stay: stayLocked,
  async fill(clients) {
    const client = await clients.redis();
    const ids = await succeed(
      client,
      times(100, () => ["LEASE", "GRANT", hourMs]),
    );
    const acquire = async (id: unknown) =>
      (await clients.redis()).call("LOCK", "ACQUIRE", "lock", Number(id));
    assert.match(String(await Promise.any(ids.map(acquire))), /^-TOO_LARGE/);
    return { amount: ((await client.call("KEYS", "lock/*")) as string[]).length, release: revokeAll(ids) };
  },
  async visit(clients) {
    const client = await clients.redis();
    const id = Number(await client.call("LEASE", "GRANT", hourMs));
    await succeed(client, [
      ["LOCK", "ACQUIRE", "lock", id, "TIMEOUT", 1],
      ["LEASE", "REVOKE", id],
    ]);
    return 1;
  },
};

const blocked: Case = {
  name: "blocked commands",
  limits: { waitersMax: 800, recentWaiterKeysMax: 16, returnedElementsMax: 50, poppedRemovalsMax: 4 },
  async stay(clients) {
    const [worker, producer] = [await clients.redis(), await clients.redis()];
    const block = async (): Promise<void> => {
      worker.send(encodeRequest(["BLPOP", "own", 0]));
      await until(async () => String(await producer.call("CLIENT", "LIST")).includes("flags=b"));
    };
    await block();
    return async () => {
      await producer.call("RPUSH", "own", "job");
      assert.deepEqual(await worker.reply(), ["own", "job"]);
      await block();
    };
  },
  async fill(clients) {
    const block = async (i: number) =>
      (await clients.redis()).call("BLPOP", ...times(20, (key) => `all:${i}:${key}`), 0);
    assert.match(String(await Promise.any(times(801, block))), /^-BUSY/);
    return { amount: await clients.site.info("blocked_clients") };
  },
  async visit(clients) {
    const key = `key:${clients.id}`;
    const [worker, producer] = [await clients.redis(), await clients.redis()];
    await succeed(
      worker,
      times(3, (i) => [["BLPOP", "BZPOPMIN", "BRPOP"][i]!, `${key}:${i}`, 0.001]),
    );
    // The worker disconnects at about the time of the push, so that some elements are put back.
    void worker.call("BLPOP", key, 0).catch(() => {});
    await producer.call("PING");
    const pushed = succeed(producer, [["RPUSH", key, "job"], ...times(5, (i) => ["LREM", key, 1, i])]);
    worker.socket.destroy();
    await pushed;
    await succeed(producer, [["DEL", key]]);
    return 4;
  },
};

const watches: Case = {
  name: "watches",
  limits: { watchesBytesMax: 10 * mib, clientWatchesMax: 2_000 },
  async stay(clients) {
    const watcher = await clients.redis(["HELLO", 3], ["WATCHKEYS", "PREFIX", "own"]);
    const writer = await clients.redis();
    return async () => {
      await writer.call("SET", "own", "v");
      while (!String(await watcher.reply()).includes("own"));
    };
  },
  async fill(clients) {
    let amount = 0;
    for (const refusal of [/client has reached/, /client has reached/, /too many watches/]) {
      const client = await clients.redis(["HELLO", 3]);
      amount += (await untilRefused(client, refusal, (i) => ["WATCHKEYS", "PREFIX", `all:${amount + i}`]))
        .length;
    }
    return { amount, bytes: amount * 1_700 };
  },
  async visit(clients) {
    await clients.redis(["HELLO", 3], ...times(30, (i) => ["WATCHKEYS", "PREFIX", `key:${clients.id}:${i}`]));
    return 30;
  },
};

export const coordinationCases: Case[] = [sessions, storedReplies, leases, lockQueue, blocked, watches];
