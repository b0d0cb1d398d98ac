import { assert } from "../../base/assert.ts";
import type { Command, CommandDefinition, CompleteDefinition, Resolution } from "./definition.ts";

/**
 * Computes a `Command` from its definition. Without `resolution`, it wraps no other command.
 *
 * Lists every field explicitly, so that all commands share one V8 hidden class and field access stays
 * monomorphic. With object spread, each command would have its own hidden class.
 */
export function toCommand(
  row: CommandDefinition | CompleteDefinition,
  id: number,
  fullName: string,
  children: readonly Command[],
  resolution?: Resolution,
): Command {
  const [firstKey, lastKey, keyStep] = row.keys ?? [0, 0, 0];
  const isEngineCommand = row.route === "read" || row.route === "write";
  const waits = isEngineCommand && row.flags.includes("blocking");
  const { prefix, storeOptions, unknownKeys } = row;
  const accessesData = isEngineCommand || row.flags.includes("readonly") || row.flags.includes("write");
  const hasKeys = (row.keys ?? row.keyCount ?? row.keysAfter) !== undefined;
  const namesAllKeys = hasKeys && (storeOptions ?? unknownKeys) === undefined;
  assert(
    !isEngineCommand || hasKeys || row.isInternal === true || row.sharding?.scope !== undefined,
    `${fullName} states which shards it needs`,
  );
  assert(
    !accessesData || namesAllKeys || row.reaches !== undefined,
    `${fullName} states which keys it reaches`,
  );
  const dependsOnArguments = waits || (prefix ?? storeOptions ?? unknownKeys) !== undefined;
  const denyOom = row.flags.includes("denyoom");
  const command: Omit<Command, "inner"> & { inner: Command | undefined } = {
    id,
    fullName,
    name: row.name,
    arity: row.arity,
    route: row.route,
    isWrite: row.route === "write",
    isLogged: row.route === "write" || row.insideMulti === "commit",
    denyOom,
    mayUseLease: row.script === undefined && prefix !== "user" && !row.ignoresReadLease,
    waits,
    isPlain:
      isEngineCommand &&
      firstKey === 1 &&
      lastKey === 1 &&
      !dependsOnArguments &&
      !row.namesDatabase &&
      !row.flags.includes("movablekeys"),
    firstKey,
    lastKey,
    keyStep,
    children,
    inner: resolution?.inner,
    innerAt: resolution?.innerAt ?? 0,
    numbered: resolution?.numbered,
    sessionAt: resolution?.sessionAt ?? (prefix === "session" ? 2 : 0),
    cost: row.cost,
    growth: row.growth ?? (denyOom ? "request" : "none"),
    needsUsers: row.needsUsers ?? defaultNeeds[row.route],
    flags: row.flags,
    group: row.group,
    insideMulti: row.insideMulti,
    prefix,
    wrappedCommandAt: row.wrappedCommandAt,
    session: row.session,
    whileSubscribed: row.whileSubscribed,
    isInternal: row.isInternal,
    script: row.script,
    publishes: row.publishes,
    pausesAsWrite: row.pausesAsWrite,
    ignoresPause: row.ignoresPause,
    subscribes: row.subscribes,
    isCacheable: row.isCacheable,
    changesConnection: row.changesConnection,
    hasManyReplies: row.hasManyReplies,
    blocksConnection: row.blocksConnection,
    reaches: row.reaches,
    changesUsers: row.changesUsers,
    ignoresReadLease: row.ignoresReadLease,
    isEtcdRequest: row.isEtcdRequest,
    grantsLease: row.grantsLease,
    leaseAt: row.leaseAt,
    lastsForEntry: row.lastsForEntry,
    namesDatabase: row.namesDatabase,
    usesDatabases: row.usesDatabases,
    flushes: row.flushes,
    needsCluster: row.needsCluster,
    hasShortReply: row.hasShortReply,
    sharding: { scope: isEngineCommand ? "keys" : "member", ...row.sharding },
    waitsWith: row.waitsWith,
    queuedSince: row.queuedSince,
    keys: row.keys,
    keyCount: row.keyCount,
    countedKeyStep: row.countedKeyStep,
    keysAfter: row.keysAfter,
    hasKeysOption: row.hasKeysOption,
    storeOptions: row.storeOptions,
    unknownKeys: row.unknownKeys,
    keyUse: row.keyUse,
    keyUseByOptions: row.keyUseByOptions,
    since: row.since,
    summary: row.summary,
    complexity: row.complexity,
    syntax: row.syntax,
    secret: row.secret,
    parsesSubcommand: row.parsesSubcommand,
    categories: row.categories,
    subcommands: row.subcommands,
  };
  command.inner ??= command as Command;
  return command as Command;
}

const defaultNeeds = { write: "always", read: "asRead", local: undefined, transaction: undefined } as const;
