import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { createClient } from "redis";
import { previousRelease } from "../../src/engine/version.ts";
import { startCluster, startNode } from "../../src/node/index.ts";
import { runKvorum } from "../support/command-line.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

/** FT.ALTER and aliases in a cluster. */

const albums = 3_000;
const doubles = "VECTOR FLAT 6 TYPE FLOAT64 DIM 2 DISTANCE_METRIC L2";

test("a restricted user at a follower changes a schema by the guide, and no query fails", async () => {
  const guide = readFileSync(join(import.meta.dirname, "../../../docs/guides/search.md"), "utf8");
  const section = guide.split("## Change a schema")[1]!.split("\n## ")[0]!;
  const [alter, addAlias, ...steps] = Array.from(section.matchAll(/`((?:FT\.|kvorum )[^`]+)`/g), (match) =>
    match[1]!.split(" "),
  );
  await using cluster = await startCluster();
  const leader = await cluster.leader();
  const follower = cluster.members.find((member) => member !== leader)!;
  using admin = await RawClient.connect(leader.port, leader.host);
  await admin.pipeline([
    "ACL SETUSER app on >secret ~album:* +@read +@write +@connection".split(" "),
    "FT.CREATE albums PREFIX 1 album: SCHEMA title TEXT year NUMERIC".split(" "),
    ...Array.from({ length: albums }, (_, i) =>
      `HSET album:${i} title rain genre g${i % 2} year ${i}`.split(" "),
    ),
  ]);
  await until(async () => {
    using raw = await RawClient.connect(follower.port, follower.host);
    return (await raw.call("AUTH", "app", "secret")) === "OK";
  });
  const connect = () => createClient({ url: `redis://app:secret@${follower.address}` }).connect();
  using clients = new DisposableStack();
  const [application, operator] = [await connect(), await connect()];
  for (const client of [application, operator]) clients.defer(() => client.destroy());
  assert.equal(await operator.sendCommand(addAlias!), "OK");
  let isChanging = true;
  const totals = new Set<number>();
  const query = async (): Promise<void> => {
    while (isChanging) totals.add((await application.ft.search("catalog", '"rain"')).total);
  };
  const change = async (): Promise<void> => {
    for (const [name, ...words] of [alter!, ...steps])
      if (name === "kvorum")
        await until(async () => (await runKvorum([...words, "-c", leader.address])).code === 0);
      else assert.equal(await operator.sendCommand([name!, ...words]), "OK");
  };
  await Promise.all([query(), change().finally(() => (isChanging = false))]);
  assert.deepEqual([...totals], [albums]);
  assert.deepEqual([...(await application.ft.tagVals("catalog", "genre"))], ["g0", "g1"]);
  assert.equal((await application.ft.configGet("MAXSEARCHRESULTS")).MAXSEARCHRESULTS, "1000000");

  await operator.ft.alter("catalog", { price: "NUMERIC" });
  await cluster.shutdown(leader);
  await cluster.restart(leader);
  using restarted = await RawClient.connect(leader.port, leader.host);
  const words = "catalog @genre:{g1} FILTER year 0 2 SORTBY year WITHSORTKEYS RETURN 1 __key".split(" ");
  assert.deepEqual(await restarted.call("FT.SEARCH", ...words), [1, "album:1", "#1", ["__key", "album:1"]]);
});

test("a held node refuses what the previous release cannot apply, and names the hold", async () => {
  await using node = await startNode({ engineVersionMax: previousRelease.engineVersion });
  using client = await RawClient.connect(node.port, node.host);
  const send = async (lines: string): Promise<string> =>
    String(await client.pipeline(lines.split("; ").map((line) => line.split(" "))));
  await send("FT.CREATE i PREFIX 1 a: SCHEMA t TAG; ACL SETUSER joe on nopass ~a:* +@all");
  for (const user of ["default", "joe"])
    for (const line of [
      "FT.ALTER i SCHEMA ADD n TAG",
      "FT.ALIASADD a i",
      "FT.ALIASUPDATE a i",
      "FT.ALIASDEL a",
      `FT.CREATE j PREFIX 1 a: SCHEMA v ${doubles}`,
    ])
      for (const way of [line, `MULTI; ${line}; EXEC`, `EVAL return(redis.call(unpack(ARGV))) 0 ${line}`])
        assert.match(
          await send(`AUTH ${user} x; ${way}`),
          /needs a newer release than engine-version-max/,
          way,
        );
  assert.equal(await send("FT._LIST"), "i");
});
