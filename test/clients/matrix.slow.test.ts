import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { killAsLeader } from "../support/clients/leader.ts";
import { redisPy } from "../support/clients/redis-py.ts";
import { ids, sentinelOf, startMember, startSentinels } from "../support/clients/sentinels.ts";
import { Writing, type WritingClient } from "../support/clients/writing.ts";
import type { Cluster } from "../support/cluster.ts";
import { requireProgram, requirePythonModule } from "../support/programs.ts";
import { allModes, type Library, libraries } from "./libraries.ts";
import { redisCli } from "./redis-cli.ts";

const python = requirePythonModule("redis");
const cli = requireProgram("redis-cli");
const all: readonly Library[] = [
  ...libraries,
  { name: "redis-py", modes: allModes, connect: (mode, addresses) => redisPy(python.path, mode, addresses) },
  { name: "redis-cli", modes: allModes, connect: (mode, addresses) => redisCli(cli.path, mode, addresses) },
];
const cases = all.flatMap(({ name, modes, connect, staysWithItsMaster }) =>
  modes.map((mode) => ({
    name: `${name}, ${mode}`,
    mode,
    connect,
    stays: mode === "cluster" && staysWithItsMaster === true,
  })),
);

describe("clients write at once while the leader dies, and lose nothing", {
  skip: python.skip || cli.skip,
  concurrency: true,
}, () => {
  let cluster: Cluster;
  let leader: string;
  let othersProgress: Promise<unknown>;
  const clients: WritingClient[] = [];
  const writings: Writing[] = [];

  before(async () => {
    cluster = await startSentinels();
    leader = await cluster.leader("n1");
    const survivors = ids.filter((id) => id !== leader);
    // The member that dies is listed first, so clients try it first.
    const members = [leader, ...survivors];
    const addresses = {
      plain: [cluster.addressOf(survivors[0]!)],
      cluster: members.map((id) => cluster.addressOf(id)),
      sentinel: members.map((id) => sentinelOf(cluster, id)),
    };
    for (const { name, mode, connect } of cases)
      clients.push({ ...(await connect(mode, addresses[mode])), name });
    writings.push(...clients.map((client) => new Writing(client)));
    await Promise.all(writings.map((writing) => writing.progresses(20)));
    await killAsLeader(cluster, leader);
    othersProgress = Promise.all(
      writings.filter((_, i) => !cases[i]!.stays).map((writing) => writing.progresses(10)),
    );
  });

  after(async () => {
    for (const writing of writings) writing.abandon();
    for (const client of clients) client.close();
    await cluster[Symbol.asyncDispose]();
  });

  for (const [i, { name, stays }] of cases.entries()) {
    test(stays ? `${name}, once the dead member is back` : name, { timeout: 120_000 }, async (t) => {
      const writing = writings[i]!;
      if (stays) {
        await othersProgress;
        startMember(cluster, leader);
      }
      await writing.progresses(20);
      assert.deepEqual(await writing.stop(), [], "acknowledged writes are lost");
      const { errors, acknowledged, longestMs, failures } = writing;
      assert.deepEqual(errors, []);
      t.diagnostic(
        `${name}: ${acknowledged} writes, the longest took ${Math.round(longestMs)} ms, ${failures} were called again`,
      );
    });
  }
});
