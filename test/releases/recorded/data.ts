import assert from "node:assert/strict";
import type { Address } from "../../../src/base/address.ts";
import { RawClient } from "../../support/server/raw-client.ts";
import { poll } from "../../support/until.ts";
import { since } from "./recordings.ts";

/** By engine version: a write and the reads that show it. `@` is a hash tag, and `#` the number of the round. */
const samples: readonly (readonly [version: number, write: string, ...reads: string[]])[] = [
  [1, "SET @string:# value#", "GET @string:1", "GET @string:2", "GET @string:3"],
  [1, "INCRBY @counter #", "GET @counter"],
  [1, "SET @expiring # PXAT 400000000000#", "GET @expiring"],
  [since.dataTypes, "HSET @hash field# #", "HMGET @hash field1 field2 field3"],
  [since.dataTypes, "HPEXPIREAT @hash 400000000000# FIELDS 1 field#", "HPEXPIRETIME @hash FIELDS 1 field1"],
  [since.dataTypes, "RPUSH @list a# b#", "LRANGE @list 0 -1"],
  [since.dataTypes, "SADD @set member#", "SMISMEMBER @set member1 member2 member3"],
  [since.dataTypes, "ZINCRBY @scores #.5 member", "ZRANGE @scores 0 -1 WITHSCORES"],
  [since.dataTypes, "PFADD @visitors visitor#", "PFCOUNT @visitors"],
  [since.dataTypes, "XADD @stream #-1 field #", "XRANGE @stream - +"],
  [since.dataTypes, "XGROUP CREATE @stream group# 0"],
  [since.dataTypes, "XREADGROUP GROUP group1 consumer STREAMS @stream >", "XPENDING @stream group1"],
  [since.dataTypes, "EVAL return(redis.call('append',KEYS[1],#)) 1 @scripted", "GET @scripted"],
  [since.documents, 'JSON.SET @document $ {"round":#}', "JSON.GET @document"],
  [since.search, "BF.ADD @filter item#", "BF.MEXISTS @filter item1 item2 item3"],
];

/** Sent in a transaction, which releases before 0.4.0 have logged with its passwords. */
export const password = "recorded-password";

/** A split puts these hash tags into different shards. */
const tags = ["{a}", "{b}"];

function inAllShards(commands: readonly string[]): string[] {
  return tags.flatMap((tag) => commands.map((command) => command.replaceAll("@", tag)));
}

export function writesOf(engineVersion: number, round: number): string[] {
  const known = samples.filter(([version]) => version <= engineVersion);
  return inAllShards(known.map(([, write]) => write.replaceAll("#", String(round))));
}

export function readsOf(engineVersion: number): string[] {
  const known = samples.filter(([version]) => version <= engineVersion);
  return inAllShards(known.flatMap(([, , ...reads]) => reads));
}

/** Waits until the member serves all shards, and returns its replies to the commands, none of which may fail. */
export async function repliesAt({ host, port }: Address, commands: readonly string[]): Promise<string[]> {
  using client = await poll(async () => {
    const candidate = await RawClient.connect(port, host).catch(() => undefined);
    const probes = await candidate?.pipeline(tags.map((tag) => ["EXISTS", tag])).catch(() => undefined);
    if (probes?.every((reply) => reply === 0)) return candidate;
    candidate?.[Symbol.dispose]();
    return undefined;
  }, 50);
  const replies: string[] = [];
  for (const command of commands) {
    const reply = String(await client.call(...command.split(" ")));
    assert.doesNotMatch(reply, /^-[A-Z]/, command);
    replies.push(reply);
  }
  return replies;
}
