import assert from "node:assert/strict";
import { test } from "node:test";
import { KvClient } from "../../src/client/api/client.ts";
import { type Answer, BadServer } from "../support/clients/bad-server.ts";
import { status } from "../support/clients/replies.ts";

/**
 * Retry storms can bring down a cluster after a minor fault: all clients connect, query or retry at once. The
 * counts are limits for one second of faults, far above what the client does and far below what a client that
 * retries per operation would do.
 */
const callers = 500;

/** Makes five calls per caller, each of which fails after 200 ms. */
async function troubled(client: KvClient): Promise<void> {
  const call = async (i: number): Promise<void> => {
    for (let count = 0; count < 5; count++)
      await assert.rejects(client.get(`k${i}`, { timeout: 200 }), { code: "TIMEOUT" });
  };
  await Promise.all(Array.from({ length: callers }, (_, i) => call(i)));
}

test("reconnects to a server that closes every connection are rate-limited, however many callers there are", async () => {
  await using server = await BadServer.start((_, socket) => {
    socket.destroy();
    return undefined;
  });
  await using client = new KvClient(server.address);
  await troubled(client);
  assert.ok(server.connections > 1, "it is tried again");
  assert.ok(server.connections < 60, `${server.connections} connections`);
});

test("leaderless members are polled for a leader with backoff", async () => {
  const answer: Answer = ([name]) => {
    if (name === "HELLO") return undefined;
    return name === "KVORUM"
      ? status("n1", 3, "", { n1: server.address })
      : "-CLUSTERDOWN no leader is known";
  };
  await using server = await BadServer.start(answer);
  await using client = new KvClient(server.address);
  await troubled(client);
  const questions = server.commands.filter(([name]) => name === "KVORUM").length;
  assert.ok(questions > 1 && questions < 40, `${questions} questions`);
  assert.ok(server.connections <= 3, `${server.connections} connections`);
});

test("two members that name each other as the leader cause no redirect loop", async () => {
  const moved =
    (to: () => BadServer): Answer =>
    ([name]) => {
      if (name === "HELLO") return undefined;
      if (name === "KVORUM") return "-LOADING not yet";
      return `-MOVED 7 ${to().address}`;
    };
  await using first: BadServer = await BadServer.start(moved(() => second));
  await using second: BadServer = await BadServer.start(moved(() => first));
  await using client = new KvClient([first.address, second.address]);
  await assert.rejects(client.get("k", { timeout: 1_000 }), {
    code: "TIMEOUT",
    message: /last error: MOVED 7/,
  });
  const tries = [...first.commands, ...second.commands].filter(([name]) => name === "GET").length;
  assert.ok(tries > 3 && tries < 40, `${tries} tries`);
});
