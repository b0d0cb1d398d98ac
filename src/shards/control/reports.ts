import { homeShard } from "../../protocol/shard-map.ts";

/** Returns the ID of a machine's member of a shard. */
export function memberIdOf(machine: string, shard: number): string {
  return shard === homeShard ? machine : `${machine}.${shard}`;
}

/** Returns the ID of the machine that runs a member of a shard. */
export function machineOf(member: string, shard: number): string {
  const suffix = `.${shard}`;
  return shard !== homeShard && member.endsWith(suffix) ? member.slice(0, -suffix.length) : member;
}
