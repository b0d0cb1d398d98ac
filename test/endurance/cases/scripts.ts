import assert from "node:assert/strict";
import { type Clients, mib, succeed, times, untilRefused } from "../clients.ts";
import { type Case, reusedPerRound } from "../endure.ts";

/** About 2 KB of ordinary code, which differs for each name. */
const body = (name: string) =>
  `local ${name} = 0\n${times(30, (i) => `if ARGV[${i}] then ${name} = redis.call('incrby', KEYS[1], ARGV[${i}]) end`).join("\n")}`;
const library = (name: string) =>
  `#!lua name=${name}\nredis.register_function('${name}', function(KEYS, ARGV) ${body(name)} end)`;

async function stayScripting(clients: Clients) {
  const client = await clients.redis(["FUNCTION", "LOAD", library("own")]);
  return async () =>
    void (await succeed(client, [
      ["FCALL", "own", 1, "own", 1],
      ["EVAL", "return 1", 0],
    ]));
}

const compiledBytesMax = 2 * mib;

const scripts: Case = {
  name: "scripts",
  limits: {
    scriptsBytesMax: mib,
    scriptsEvaluatedMax: 100,
    scriptsEvaluatedBytesMax: 100_000,
    compiledBytesMax,
    signaturesMax: 100,
  },
  reaches: ["errorCodesMax"],
  args: ["--maxmemory", "1gb"],
  stay: stayScripting,
  async fill(clients) {
    const client = await clients.redis();
    const names = await succeed(
      client,
      times(700, (i) => ["SCRIPT", "LOAD", body(`all_${clients.id}_${i}`)]),
    );
    await client.pipeline(times(200, (i) => ["EVAL", `return redis.error_reply('E${i} failed')`, 0]));
    const kept = ((await client.call("SCRIPT", "EXISTS", ...(names as string[]))) as number[]).filter(
      Boolean,
    );
    assert.ok(kept.length < names.length);
    const release = (operator: Clients) => operator.redis(["SCRIPT", "FLUSH"]);
    return { amount: kept.length, bytes: compiledBytesMax, remains: true, release };
  },
  async visit(clients) {
    const client = await clients.redis(
      ...times(3, (i) => ["EVAL", body(`v_${clients.id}_${i}`), 1, "key", 1]),
    );
    await client.call("EVAL", "return redis.error_reply(ARGV[1])", 0, `E${clients.id} failed`);
    return 3;
  },
  reuse: { round: times(reusedPerRound, (i) => ["EVAL", `return ${i % 10}`, 0]) },
};

const libraries: Case = {
  name: "libraries",
  limits: { scriptsBytesMax: mib, compiledBytesMax },
  stay: stayScripting,
  async fill(clients) {
    const load = (i: number) => ["FUNCTION", "LOAD", library(`all_${i}`)];
    const names = await untilRefused(await clients.redis(), /^-TOO_LARGE/, load, 50);
    const release = (operator: Clients) =>
      operator.redis(...names.map((name) => ["FUNCTION", "DELETE", String(name)]));
    return { amount: names.length, bytes: compiledBytesMax, remains: true, release };
  },
  async visit(clients) {
    for (const name of times(2, (i) => `v_${clients.id}_${i}`))
      await clients.redis(
        ["FUNCTION", "LOAD", library(name)],
        ["FCALL", name, 1, "key", 1],
        ["FUNCTION", "DELETE", name],
      );
    return 2;
  },
  reuse: { round: times(reusedPerRound, () => ["FCALL", "own", 1, "own"]) },
};

export const scriptCases: Case[] = [scripts, libraries];
