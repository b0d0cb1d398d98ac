import assert from "node:assert/strict";
import { Command } from "commander";
import { createLogger } from "../../src/cli/logger.ts";
import { addSettingOptions, readConfigOf } from "../../src/cli/setting-options.ts";
import { startNode } from "../../src/node/node.ts";
import { systemPlatform } from "../../src/platform/platform.ts";
import { DurableReplica } from "../../src/replica/durable-replica.ts";
import { FaultInjectingDisk } from "./fault-injecting-disk.ts";
import type { Answer, NodeState, Numbered } from "./orders.ts";

/**
 * One node of a chaos run: `kvorum start` with fault injection for the disk and the clock. It takes the same
 * flags, and receives orders from its parent process (orders.ts).
 */
const command = addSettingOptions(new Command("node")).exitOverride();
command.parse();
const { config, refusals } = await readConfigOf(command);
assert.deepEqual(refusals, []);

const disk = new FaultInjectingDisk(systemPlatform.disk);
let jumpedMs = 0;
const clock = { ...systemPlatform.clock, wallMs: () => systemPlatform.clock.wallMs() + jumpedMs };
const node = await startNode(config, createLogger(config.loglevel, config.id), {
  ...systemPlatform,
  ...{ disk, clock },
});
const { replica } = node;
assert(replica instanceof DurableReplica);
const durable: DurableReplica = replica;

process.on("message", (order: Numbered) => {
  const { number } = order;
  execute(order).then(
    () => sendToParent({ number, state: stateOf(order.type === "state" && order.hashes) }),
    (error: unknown) => sendToParent({ number, error: String(error) }),
  );
});
// The parent process is gone, so nothing else would ever stop this one.
process.on("disconnect", () => ended("nobody gives orders any more"));
process.on("SIGTERM", () => void node.stop());
// Runs after a failed start has reported its error. A failed start also stops the node.
void node.stopped.then((ending) => setImmediate(() => ended(ending?.reason ?? "stopped")));
node.ready.then(
  () => sendToParent({ number: 0, state: stateOf(false) }),
  (error: unknown) => {
    process.stderr.write(`kvorum: ${error instanceof Error ? error.message : String(error)}\n`);
    process.exit(1);
  },
);

async function execute(order: Numbered): Promise<void> {
  switch (order.type) {
    case "disk":
      disk.state = order.state;
      return;
    case "clock":
      jumpedMs += order.jumpMs;
      return;
    case "change":
      return durable.administration.changeMembers(order.change);
    case "transfer":
      return durable.administration.transferLeadership(order.to);
    case "state":
  }
}

function stateOf(hashes: boolean): NodeState | undefined {
  const { member } = durable;
  if (member === undefined) return undefined;
  const { role, term, leaderId, configuration } = member.status;
  const idsOf = (isVoter: boolean) =>
    configuration.members.filter((one) => one.isVoter === isVoter).map(({ id }) => id);
  return {
    ...{
      role,
      term,
      leader: leaderId,
      applied: member.appliedIndex,
      hash: hashes ? member.store.stateHash() : "",
    },
    ...{ voters: idsOf(true), learners: idsOf(false) },
  };
}

function ended(reason: string): void {
  process.stderr.write(`kvorum: ${reason}\n`);
  process.exit(reason === "stopped" ? 0 : 1);
}

function sendToParent(answer: Answer): void {
  if (process.connected) process.send!(answer);
}
