import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { commandsById } from "../src/engine/commands/index.ts";
import { isCostly, isCostlyInTransaction } from "../src/engine/executor/work.ts";
import {
  addsData,
  copiesAcrossDatabases,
  copiesData,
  onlyRemoves,
} from "../src/engine/executor/write-memory.ts";
import { Arguments } from "../src/protocol/arguments.ts";
import { isContainer } from "../src/protocol/commands/categories.ts";
import type { Command } from "../src/protocol/commands/definition.ts";
import { commands } from "../src/protocol/commands/table.ts";
import { isShareable } from "../src/shards/routing/jobs/shareable.ts";

/** Returns the name of a command, followed by the properties by which generic code treats it. */
function lineOf(command: Command): string {
  const { id, growth } = command;
  const properties = {
    allocates: commandsById[id]?.allocates,
    costly: isCostly[id],
    costlyInTransaction: isCostlyInTransaction[id],
    growth: growth !== "none" && growth,
    addsData: addsData(command),
    onlyRemoves: onlyRemoves(command),
    copiesData: copiesData(command),
    copiesAcrossDatabases: copiesAcrossDatabases(command),
    needsUsers: command.needsUsers,
    subscribes: command.subscribes !== undefined,
    publishes: command.publishes !== undefined,
    noReadLease: !command.mayUseLease,
    etcd: command.isEtcdRequest,
    grantsLease: command.grantsLease,
    leaseAt: command.leaseAt,
    changesUsers: command.changesUsers,
    lastsForEntry: command.lastsForEntry,
    namesDatabase: command.namesDatabase,
    flushes: command.flushes,
    needsCluster: command.needsCluster,
    shareable: isShareable(command, new Arguments()),
    prefix: command.prefix,
  };
  const words = Object.entries(properties)
    .filter(([, value]) => value)
    .map(([name, value]) => (value === true ? name : `${name}=${value}`));
  return [command.fullName, ...words].join(" ");
}

// Costs and growth decide the results of log entries, so a change for a released command needs a new engine version.
test("every command has its recorded properties", () => {
  const recorded = readFileSync(new URL("../../test/command-properties.txt", import.meta.url), "utf8");
  const lines = commands.filter((command) => !isContainer(command)).map(lineOf);
  assert.deepEqual(lines.sort(), recorded.trimEnd().split(/\r?\n/));
});
