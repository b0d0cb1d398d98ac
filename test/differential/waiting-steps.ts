import { Chance } from "../support/chance.ts";

/** Commands that a client sends at once, or the unblocking of another client. */
export type Step =
  | { readonly client: number; readonly commands: readonly string[] }
  | { readonly unblocks: number; readonly how: "TIMEOUT" | "ERROR" };

export const clients: number = 7;
const steps = 120;
export const lists: readonly string[] = ["l1", "l2", "l3"];
export const sets: readonly string[] = ["z1", "z2"];
export const streams: readonly string[] = ["s1", "s2"];
export const groups: readonly string[] = ["g", "h"];
const allKeys = [...lists, ...sets, ...streams, "text"];
const consumers = ["ann", "bob"];

/**
 * Clients that block, push, pop, publish and run scripts at random. The first client never blocks, which
 * guarantees progress.
 */
export function generate(seed: number, channel: string): Step[] {
  const chance = new Chance(seed);
  const pick = <T>(from: readonly T[]): T => chance.pick(from);
  const some = (from: readonly string[]): string =>
    Array.from({ length: 1 + chance.below(3) }, () => pick(from)).join(" ");
  const end = (): string => pick(["LEFT", "RIGHT"]);
  let entries = 0;
  let messages = 0;
  const counted = (from: readonly string[]): string => {
    const keys = some(from);
    return `${keys.split(" ").length} ${keys}`;
  };
  const waits: readonly (() => string)[] = [
    () => `BLPOP ${some(lists)} 0`,
    () => `BRPOP ${some(lists)} 0`,
    () => `BLMOVE ${pick(lists)} ${pick([...lists, "text"])} ${end()} ${end()} 0`,
    () => `BRPOPLPUSH ${pick(lists)} ${pick(lists)} 0`,
    () => `BLMPOP 0 ${counted(lists)} ${end()} COUNT ${1 + chance.below(3)}`,
    () => `BZPOPMIN ${some(sets)} 0`,
    () => `BZPOPMAX ${some(sets)} 0`,
    () => `BZMPOP 0 ${counted(sets)} ${pick(["MIN", "MAX"])}`,
    () => `XREAD COUNT 2 BLOCK 0 STREAMS s1 s2 $ ${entries}`,
    () => `XREADGROUP GROUP ${pick(groups)} ${pick(consumers)} BLOCK 0 STREAMS ${pick(streams)} >`,
    () => `XREADGROUP BLOCK 0 COUNT 1 NOACK GROUP ${pick(groups)} x STREAMS s1 s2 > >`,
    () => `XREADGROUP GROUP g ${pick(consumers)} BLOCK 0 STREAMS ${pick(streams)} ${pick(["0", ">"])}`,
  ];
  const pushes: readonly (() => string)[] = [
    () => `RPUSH ${pick(lists)} ${some("abcdefgh".split(""))}`,
    () => `LPUSH ${pick(lists)} ${some("abcdefgh".split(""))}`,
    () => `ZADD ${pick(sets)} ${chance.below(9)} ${pick("abcd".split(""))} ${chance.below(9)} x`,
    () => `XADD ${pick(streams)} ${++entries} f v`,
  ];
  const others: readonly (() => string)[] = [
    ...pushes,
    () => `XGROUP CREATE ${pick(streams)} ${pick(groups)} ${pick(["0", "$"])} MKSTREAM`,
    () => `XGROUP DESTROY ${pick(streams)} ${pick(groups)}`,
    () => `XGROUP SETID ${pick(streams)} ${pick(groups)} 0`,
    () => `DEL ${pick(streams)}`,
    () => `SET ${pick(streams)} text`,
    () => `RENAME ${pick(streams)} ${pick(streams)}`,
    () => `LMOVE ${pick(lists)} ${pick(lists)} ${end()} ${end()}`,
    () => `RENAME ${pick(lists)} ${pick(lists)}`,
    () => `COPY ${pick(lists)} ${pick(lists)}`,
    () => `SORT ${pick(lists)} ALPHA STORE ${pick(lists)}`,
    () => `ZUNIONSTORE ${pick(sets)} 2 ${pick(sets)} ${pick(sets)}`,
    () => `DEL ${pick([...lists, ...sets])}`,
  ];
  const publish = (): string => `${pick(["PUBLISH", "SPUBLISH"])} ${channel} ${++messages}`;
  /**
   * A script of several commands. Blocked clients are served after the whole script, also after one that
   * fails halfway.
   */
  const script = (): string => {
    const commands = Array.from({ length: 1 + chance.below(4) }, () =>
      chance.percent(35) ? pick(pushes)() : pick([...others, ...inScripts])(),
    );
    const calls = commands.map(
      (command) => `redis.${pick(["call", "pcall"])}('${command.replaceAll(" ", "','")}')`,
    );
    if (chance.percent(30)) {
      // Only the reply type is compared, because a script is not told the number of subscribers.
      const call = `type(redis.call('${publish().replaceAll(" ", "','")}'))`;
      calls.splice(chance.below(calls.length + 1), 0, call);
    }
    return `EVAL return{${calls.join()}} ${allKeys.length} ${allKeys.join(" ")}`;
  };
  const inScripts: readonly (() => string)[] = [
    () => `LPOP ${pick(lists)}`,
    () => `LLEN ${pick(lists)}`,
    () => `ZPOPMIN ${pick(sets)}`,
    () => "INCR text",
  ];
  return Array.from({ length: steps }, () => {
    const client = chance.below(clients);
    const share = chance.below(100);
    if (client > 0 && share < 55) return { client, commands: [pick(waits)()] };
    if (share < 60) return { unblocks: chance.below(clients), how: pick(["TIMEOUT", "ERROR"]) };
    if (share < 75) return { client, commands: [script()] };
    if (share < 78) return { client, commands: [publish(), publish()] };
    if (share < 90) return { client, commands: [pick(others)()] };
    const extra = pick([script, publish]);
    const queued = Array.from({ length: 1 + chance.below(4) }, () =>
      chance.percent(20) ? extra() : pick([...others, ...waits])(),
    );
    return { client, commands: ["MULTI", ...queued, "EXEC"] };
  });
}
