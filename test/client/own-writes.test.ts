import assert from "node:assert/strict";
import type net from "node:net";
import { test } from "node:test";
import { KvClient } from "../../src/client/api/client.ts";
import { type Answer, BadServer } from "../support/clients/bad-server.ts";
import { type MockReply, status } from "../support/clients/replies.ts";
import { until } from "../support/until.ts";

/** Read-your-writes for stale reads, against mock servers that report how far they have applied. */

const common = (name: string | undefined, sub: string | undefined): MockReply | undefined =>
  sub === "OPEN" ? 1 : name === "CONSISTENCY" ? "+OK" : undefined;

for (const readFrom of ["least-in-flight", "leader"] as const) {
  test(`a stale read (${readFrom}) that only a lagging member can answer sees all writes`, async () => {
    let isLed = true;
    const seeAll = new WeakSet<net.Socket>();
    const answers = (id: string, applied: number): Answer => {
      return ([name, sub, how], socket) => {
        if (name === "HELLO") return undefined;
        if (name === "KVORUM") {
          const members = { n1: first.address, n2: second.address };
          return isLed ? status(id, 1, "n1", members) : status(id, 2, "n2", members);
        }
        if (sub === "AWAIT") return applied;
        // It also cannot report whether the revision sequence is continuous.
        if (name === "EXISTS") return "-LOADING not yet";
        if (how === "linearizable") seeAll.add(socket);
        if (name === "GET") return id === "n1" || seeAll.has(socket) ? "new" : "old";
        return common(name, sub) ?? "+OK";
      };
    };
    await using second = await BadServer.start(answers("n2", 0));
    const first = await BadServer.start(answers("n1", 1));
    await using client = new KvClient({
      addresses: [first.address, second.address],
      consistency: "stale",
      readFrom,
    });
    await client.connect();
    await client.set("k", "new");
    assert.equal(await client.get("k"), "new");
    isLed = false;
    await first[Symbol.asyncDispose]();
    for (let i = 0; i < 10; i++) assert.equal(await client.get("k"), "new");
  });
}

test("a stale read waits for earlier writes, but not for concurrent ones", async () => {
  let writes = 0;
  const waiting: (() => void)[] = [];
  const answer: Answer = ([name, sub]) => {
    if (name === "HELLO") return undefined;
    if (name === "KVORUM") return status("n1", 1, "n1", { n1: "" });
    // Replies after the next two writes, the first of which has been acknowledged by then.
    if (sub === "AWAIT") return new Promise((resolve) => waiting.push(() => resolve(writes)));
    if (name === "GET") return "value";
    if (sub === "ID" && ++writes % 2 === 0) for (const release of waiting.splice(0)) release();
    return common(name, sub) ?? "+OK";
  };
  await using server = await BadServer.start(answer);
  await using client = new KvClient({ addresses: [server.address], timeout: 20_000 });
  await client.set("k", 0);
  let isOver = false;
  const read = client.get("k", { consistency: "stale" }).finally(() => {
    isOver = true;
  });
  while (!isOver) await client.set("k", 1);
  assert.equal(await read, "value");
});

/**
 * A leader that replies to its n-th write with the n-th scripted reply. Also returns the commands that it
 * received from the first read on.
 */
async function questionsAfter(
  work: (client: KvClient) => Promise<unknown>,
  said: MockReply,
): Promise<string[]> {
  const answer: Answer = ([name, sub, ...more]) => {
    if (name === "HELLO") return undefined;
    if (name === "KVORUM") return status("n1", 1, "n1", { n1: "" });
    if (sub === "AWAIT") return 1;
    if (name === "GET") return "value";
    return common(name, sub) ?? (more.length > 0 || name === "SET" ? said : "+OK");
  };
  await using server = await BadServer.start(answer);
  await using client = new KvClient(server.address);
  await work(client);
  assert.equal(await client.get("k", { consistency: "stale" }), "value");
  return server.commands.filter(([, sub]) => sub === "AWAIT").map(([name]) => String(name));
}

test("a write that was applied but still rejects is visible to stale reads", async () => {
  for (const said of ["-UNDER_REPLICATED this was applied", "-REPLY_NOT_KEPT this was applied"]) {
    const rejects = (client: KvClient): Promise<void> =>
      assert.rejects(client.set("k", 1) as Promise<unknown>, { applied: "yes" });
    assert.equal((await questionsAfter(rejects, said)).length, 1);
  }
  const refused = (client: KvClient): Promise<void> => assert.rejects(client.set("k", 1), { applied: "no" });
  assert.equal((await questionsAfter(refused, "-OOM full")).length, 0, "nothing was written");
});

test("a write on a borrowed connection is visible to stale reads", async () => {
  const lent = async (client: KvClient): Promise<void> => {
    using lease = await client.acquire();
    await lease.call("SET", "k", 1);
  };
  assert.equal((await questionsAfter(lent, "+OK")).length, 1);
});

test("all nodes that have acknowledged writes are asked, not only the last one", async () => {
  const answers = (id: string): Answer => {
    return (words) => {
      const [name, sub] = words;
      if (name === "HELLO") return undefined;
      if (name === "KVORUM") return status(id, 1, "n1", { n1: first.address, n2: second.address });
      if (sub === "AWAIT") return 1;
      if (name === "GET") return "value";
      if (id === "n1" && words.includes("b")) return `-MOVED 0 ${second.address}`;
      return common(name, sub) ?? "+OK";
    };
  };
  await using second = await BadServer.start(answers("n2"));
  await using first = await BadServer.start(answers("n1"));
  await using client = new KvClient([first.address, second.address]);
  await client.connect();
  await client.set("a", 1);
  await client.set("b", 1);
  await client.get("a", { consistency: "stale" });
  for (const { commands } of [first, second])
    assert.ok(
      commands.some((words) => words.join(" ").startsWith("CONSISTENCY AWAIT 0 ")),
      "it was not asked",
    );
});

test("closing one of several connections to a node keeps what the client knows about that node", async () => {
  const answer: Answer = ([name, sub]) => {
    if (name === "HELLO") return undefined;
    if (name === "KVORUM") return status("n1", 1, "n1", { n1: "" });
    if (sub === "AWAIT") return 1;
    return name === "GET" ? "value" : (common(name, sub) ?? "+OK");
  };
  await using server = await BadServer.start(answer);
  await using client = new KvClient({ addresses: [server.address], pool: { max: 0 } });
  await client.set("k", 1);
  const stale = { consistency: "stale" } as const;
  await client.get("k", stale);
  const gone = new Promise((resolve) => client.on("disconnect", resolve));
  (await client.acquire()).release();
  await gone;
  await client.get("k", stale);
  assert.equal(server.commands.filter(([, sub]) => sub === "AWAIT").length, 1, "it was asked once");
  assert.ok(!server.commands.some(([, , how]) => how === "linearizable"));
});

test("a stale read that reaches its member after a restart is retried", async () => {
  let boot = 1;
  const opened: (() => void)[] = [];
  const lags = new WeakSet<net.Socket>();
  const answer: Answer = ([name, sub, how, ...more], socket) => {
    if (name === "HELLO") return undefined;
    if (name === "KVORUM") return status("n1", 1, "n1", { n1: "" });
    if (sub === "AWAIT") return boot === 1 ? 1 : 0;
    if (how === "stale") {
      lags.add(socket);
      // The read connection opens only after the member has restarted.
      if (more.length > 0 && boot === 1) return new Promise((resolve) => opened.push(() => resolve("+OK")));
    }
    if (name === "BREAK") socket.resetAndDestroy();
    if (name === "GET") return boot === 2 && lags.has(socket) ? "old" : "new";
    return common(name, sub) ?? "+OK";
  };
  await using server = await BadServer.start(answer);
  await using client = new KvClient({ addresses: [server.address], connectTimeout: 60_000 });
  await client.set("k", "new");
  await client.get("k", { consistency: "stale" });
  const lease = await client.acquire();
  const read = client.get("k", { consistency: "stale", maxLag: 1_000 });
  await until(() => opened.length > 0, 0);
  boot = 2;
  await assert.rejects(lease.call("BREAK"), { code: "CLOSED" });
  opened[0]!();
  assert.equal(await read, "new");
});

test("a revision that was read is carried to other members", async () => {
  const answers = (id: string, revision: number): Answer => {
    return ([name, sub]) => {
      if (name === "HELLO") return undefined;
      if (name === "KVORUM") return status(id, 1, "n1", { n1: first.address, n2: second.address });
      if (sub === "AWAIT") return revision;
      if (name === "GETREV") return ["value", revision];
      return common(name, sub) ?? "+OK";
    };
  };
  await using second = await BadServer.start(answers("n2", 4));
  await using first = await BadServer.start(answers("n1", 7));
  const addresses = [first.address, second.address];
  await using client = new KvClient({ addresses, consistency: "stale", readFrom: "round-robin" });
  await client.connect();
  const seen: number[] = [];
  for (let i = 0; i < 20; i++) seen.push((await client.getWithRevision("k"))!.revision);
  assert.deepEqual(
    seen,
    [...seen].sort((a, b) => a - b),
    "it never goes back",
  );
  assert.equal(seen.at(-1), 7);
});

test("after revisions are reset, stale reads return to the members instead of going elsewhere forever", async () => {
  let revision = 900;
  const seeAll = new WeakSet<net.Socket>();
  const answer: Answer = ([name, sub, how], socket) => {
    if (name === "HELLO") return undefined;
    if (name === "KVORUM") return status("n1", 1, "n1", { n1: "" });
    if (sub === "AWAIT") return revision;
    if (how === "linearizable") seeAll.add(socket);
    if (name === "GET") return seeAll.has(socket) ? "asked the leader" : "stale";
    return common(name, sub) ?? "+OK";
  };
  await using server = await BadServer.start(answer);
  await using client = new KvClient({ addresses: [server.address], consistency: "stale", timeout: 20_000 });
  await client.set("k", 1);
  assert.equal(await client.get("k"), "stale");
  revision = 3;
  server.cut();
  await client.set("k", 2);
  assert.equal(await client.get("k"), "asked the leader", "nobody is known to have it");
  await until(async () => (await client.get("k")) === "stale", 0);
});

test("a revision reported while the continuity of revisions is in doubt still counts", async () => {
  let isNew = false;
  const held: (() => void)[] = [];
  const awaited: string[] = [];
  const answer: Answer = ([name, sub, wanted]) => {
    if (name === "HELLO") return undefined;
    if (name === "KVORUM") return status("n1", 1, "n1", { n1: "" });
    if (sub === "AWAIT") {
      awaited.push(wanted!);
      return !isNew ? 100 : wanted === "7" ? 7 : 5;
    }
    // A client in doubt sends this first, with a key that its user may read.
    if (name === "EXISTS" && sub === "k") return new Promise((resolve) => held.push(() => resolve(0)));
    if (name === "GETREV") return ["value", 7];
    return name === "GET" ? "value" : (common(name, sub) ?? "+OK");
  };
  await using server = await BadServer.start(answer);
  await using client = new KvClient(server.address);
  await client.set("k", 1);
  const stale = { consistency: "stale" } as const;
  await client.get("k", stale);
  // A different cluster is now at this address, and its revision is lower.
  isNew = true;
  const broken = new Promise((resolve) => client.on("disconnect", resolve));
  server.cut();
  await broken;
  const read = client.get("k", stale);
  await until(() => held.length > 0, 0);
  assert.deepEqual(await client.call("GETREV", "k"), ["value", 7]);
  held[0]!();
  await read;
  for (let i = 0; i < 20 && awaited.at(-1) === "0"; i++) await client.get("k", stale);
  assert.equal(awaited.at(-1), "7", "it has learned of a later position than the 5 of the other reply");
});
