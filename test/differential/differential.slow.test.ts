import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { redis8, startRedis8 } from "../support/redis-server.ts";
import { firstSeed } from "../support/seed.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { testSize } from "../support/test-size.ts";
import { type OpenPair, openPair } from "./pair.ts";
import { runSeed, runSeeds, shrinkMs } from "./run.ts";
import { showConversation, showDifference } from "./show.ts";
import { shrink } from "./shrink.ts";

/** The number of conversations with each kind of store. */
const memorySeeds = testSize(35, 100);
const durableSeeds = testSize(8, 25);
const clusterSeeds = testSize(6, 20);
const ids = ["n1", "n2", "n3"];

describe("kvorum and Redis reply with the same bytes", redis8, () => {
  let pair: OpenPair;
  before(async () => {
    pair = await openPair();
  });
  after(() => pair[Symbol.asyncDispose]());

  test("in random conversations", () => runSeeds(pair, firstSeed, memorySeeds));

  test("in a conversation that gives XREADGROUP the ID +", () => runSeeds(pair, 25_325_437, 1));
});

describe("so does a node that syncs every write before it replies", redis8, () => {
  const folder = new TemporaryFolder();
  let pair: OpenPair;
  before(async () => {
    pair = await openPair({ data: join(folder.path, "n1") });
  });
  after(async () => {
    await pair[Symbol.asyncDispose]();
    folder[Symbol.dispose]();
  });

  test("in random conversations that are always the same", () => runSeeds(pair, 1001, durableSeeds));
});

describe("so does a cluster, whose members serve every client", redis8, () => {
  let cluster: Cluster;
  let leader: string;
  before(async () => {
    cluster = await Cluster.start(...ids);
    leader = await cluster.leader("n1");
  });
  after(() => cluster[Symbol.asyncDispose]());

  test("through a follower", async () => {
    const follower = ids.find((id) => id !== leader)!;
    await using pair = await openPair({ subject: [cluster.addressOf(follower)] });
    await runSeeds(pair, 2001, clusterSeeds);
  });

  test("through all members at once", async () => {
    await using pair = await openPair({ subject: ids.map((id) => cluster.addressOf(id)) });
    await runSeeds(pair, 3001, clusterSeeds);
  });
});

test("a difference between two servers is detected and shrunk to one command", redis8, async () => {
  await using few = await startRedis8("--enable-debug-command", "yes", "--databases", "3");
  await using pair = await openPair({ subject: [{ host: "127.0.0.1", port: few.port }] });
  let seed = 1;
  let failure = await runSeed(pair, seed);
  while (failure === undefined) failure = await runSeed(pair, ++seed);
  const { conversation, difference } = await shrink(pair, failure, shrinkMs);
  const commands = conversation.flatMap((turn) => (turn.kind === "pipeline" ? turn.steps : []));
  assert.deepEqual(
    [conversation.length, commands.length],
    [1, 1],
    `${showDifference(difference)}\n${showConversation(conversation)}`,
  );
});
