import assert from "node:assert/strict";
import { test } from "node:test";
import { Side } from "../differential/waiting.ts";
import { generate, type Step } from "../differential/waiting-steps.ts";
import { Chance } from "../support/chance.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { testSize } from "../support/test-size.ts";
import { Comparison, type Program } from "./comparison.ts";
import { requireServers, startServers } from "./servers.ts";

/** By the first letter of a key: a push to the key `K`, and commands that would see or remove its element. */
const producers: Readonly<Record<string, { readonly push: string; readonly next: readonly string[] }>> = {
  l: { push: "LPUSH K job", next: ["LTRIM K 1 0", "LPOP K", "LLEN K", "LREM K 0 job", "LPUSH K other"] },
  z: { push: "ZADD K 5 job", next: ["ZREM K job", "ZPOPMIN K", "ZCARD K", "ZINCRBY K 1 job"] },
  s: { push: "XADD K ID f v", next: ["XTRIM K MAXLEN 0", "XPENDING K g"] },
};

/** After half of the blocking commands, adds a pipeline that pushes to the awaited key and then uses that key. */
function withPipelinedPushes(steps: readonly Step[], chance: Chance): Step[] {
  let lastId = "0";
  return steps.flatMap((step) => {
    const text = "commands" in step ? step.commands.join(" ") : "";
    for (const [, id] of text.matchAll(/XADD\W+s\d\W+(\d+)/g)) lastId = id!;
    const key = /^(?:B|XREAD).*? ([lzs]\d) /.exec(text)?.[1];
    if (key === undefined || chance.percent(50)) return [step];
    const { push, next } = producers[key[0]!]!;
    const pushes = chance.pick([
      [push],
      ["MULTI", push, "EXEC"],
      [`EVAL return(redis.pcall(ARGV[1],KEYS[1],unpack(ARGV,3))) 1 K ${push}`],
    ]);
    const commands = [...pushes, chance.pick([...next, "DEL K", "EXISTS K"])].map((command) =>
      command.replaceAll(" K", ` ${key}`).replace(" ID", ` ${lastId}-*`),
    );
    return [step, { client: 0, commands }];
  });
}

/** Client 0, which never blocks, connects to the leader. Four of the six others connect to followers. */
function blockingProgram(steps: readonly Step[]): Program {
  return async function* (addresses) {
    using side = await Side.open(addresses);
    for (const step of steps) {
      const action = "commands" in step ? step.commands.join(" ; ") : `CLIENT UNBLOCK ${step.unblocks}`;
      yield { action, result: await side.take(step) };
    }
    yield { action: "the final keys", result: await side.state() };
  };
}

test("blocked clients keep the results of the previous release", requireServers(redis), async (t) => {
  await using servers = await startServers(startRedis, { ids: ["n1", "n2", "n3"] });
  const comparison = new Comparison();
  for (let seed = 1; seed <= testSize(1, 4); seed++) {
    const steps = generate(seed, "news");
    await t.test(`seed ${seed}`, () => comparison.run(servers, blockingProgram(steps)));
    await t.test(`seed ${seed}, with commands pipelined after pushes`, () =>
      comparison.run(servers, blockingProgram(withPipelinedPushes(steps, new Chance(seed)))),
    );
  }
  assert.ok(comparison.confirmed > 0);
});
