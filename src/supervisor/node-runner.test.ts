import assert from "node:assert/strict";
import { test } from "node:test";
import { incarnationOf, MachineDisk } from "../../test/support/machine-disk.ts";
import { SteppedTime } from "../../test/support/stepped-time.ts";
import { readConfig } from "../node/config.ts";
import type { Removal } from "../node/membership.ts";
import type { RunningNode } from "../node/node.ts";
import { encodeMemberMetadata } from "../peers/member-metadata.ts";
import { silentLogger } from "../platform/logger.ts";
import { systemPlatform } from "../platform/platform.ts";
import { MachineFiles } from "./machine-files.ts";
import { unmarkWhenAdopted, unmarkWhenPromoted } from "./markers.ts";
import { removedExitCodes } from "./member-config.ts";
import { NodeRunner, type NodeRunnerOptions } from "./node-runner.ts";
import { Rejoin } from "./rejoin.ts";

const rejoinMarker = "/pod/marker";

async function newMachine() {
  const [disk, time] = [new MachineDisk(), new SteppedTime()];
  await disk.addMember(0);
  const platform = { ...systemPlatform, disk, clock: time.newClock() };
  /** Ends the node of a runner because of its removal. */
  async function remove(
    removal: Removal,
    options: Partial<NodeRunnerOptions>,
    flags: object = { join: "n2:6379" },
  ): Promise<void> {
    const { config } = readConfig({ flags: { id: "n1", data: "/data", ...flags }, environment: {} });
    const runner = new NodeRunner({ config, platform, logger: silentLogger, ...options });
    runner.node = nodeWith({ stopped: Promise.resolve({ reason: "removed", removal }) });
    await runner.stop();
    await runner.untilStopped();
  }
  return { disk, time, platform, files: new MachineFiles(disk, "/data"), remove };
}

/** Returns a node that has this state until it stops. */
function nodeWith(state: object): RunningNode {
  return { stopped: new Promise(setImmediate), stop: async () => {}, ...state } as unknown as RunningNode;
}

test("a node erases itself only with --rejoin-marker, a cluster to join and a confirmed removal", async () => {
  const { disk, remove } = await newMachine();
  await assert.rejects(remove("confirmed", {}), /removed/);
  await assert.rejects(remove("confirmed", { rejoinMarker }, {}), /removed/);
  await assert.rejects(remove("unconfirmed", { rejoinMarker }), /removed/);
  assert.equal(disk.hasLog(0), true);
  await remove("confirmed", { rejoinMarker });
  assert.equal(disk.hasLog(0), false);
});

test("a node that has had a leader may not erase itself until its marker is deleted", async () => {
  const { disk, time, platform } = await newMachine();
  const mayErase = async (hasLeader: boolean): Promise<boolean> => {
    const rejoin = new Rejoin(platform, rejoinMarker, "/data");
    await rejoin.prepare();
    await time.finish(rejoin.mark(nodeWith({ replica: { availability: { hasLeader } } })));
    if (!rejoin.isAllowed) assert.throws(() => rejoin.erase(), /keeps its data/);
    return rejoin.isAllowed;
  };
  assert.deepEqual(
    [await mayErase(false), await mayErase(true), await mayErase(false)],
    [true, false, false],
  );
  await disk.remove(rejoinMarker);
  assert.deepEqual([await mayErase(false), disk.hasLog(0)], [true, true]);
});

test("a member asks to be erased after a confirmed removal, in shard 0 only if it is provisional", async () => {
  const { files, remove } = await newMachine();
  for (const [shard, isProvisional, removal, exitCode] of [
    [1, false, "confirmed", removedExitCodes.erase],
    [1, false, "unconfirmed", 1],
    [0, false, "confirmed", removedExitCodes.keep],
    [0, true, "confirmed", removedExitCodes.erase],
  ] as const) {
    await files.setHomeProvisional(isProvisional);
    await assert.rejects(remove(removal, { member: { shard, machineData: "/data" } }), { exitCode });
  }
});

test("a member stops being provisional when its own incarnation is a voter", async () => {
  const { time, platform, files } = await newMachine();
  await files.setHomeProvisional(true);
  for (const [isVoter, number, isProvisional] of [
    [false, 0, true],
    [true, 9, true],
    [true, 0, false],
  ] as const) {
    const about = encodeMemberMetadata({ peer: "n1:1", client: "n1:2", incarnation: incarnationOf(number) });
    const node = nodeWith({
      replica: { status: { configuration: { members: [{ id: "n1", isVoter, about }] } } },
    });
    await time.finish(unmarkWhenPromoted(platform, node, "/data", "n1"));
    assert.equal(await files.isHomeProvisional(), isProvisional);
  }
});

test("a directory stops being a copy when a current map shows that its split is complete", async () => {
  const { time, platform, files } = await newMachine();
  await files.prepare(1, 7);
  for (const [isCurrent, ticket, split] of [
    [false, 7, 7],
    [true, 6, 7],
    [true, 7, undefined],
  ] as const) {
    const node = nodeWith({ shards: { isCurrent, map: [{ shard: 1, ticket }] } });
    await time.finish(unmarkWhenAdopted(platform, node, "/data", 1));
    assert.equal((await files.read(1)).split, split);
  }
});
