import assert from "node:assert/strict";
import { test } from "node:test";
import { Engine } from "../../engine/engine.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import { engineVersionMax, previousRelease } from "../../engine/version.ts";
import type { Clock } from "../../platform/clock.ts";
import { commandOf } from "../../protocol/commands/table.ts";
import type { Consensus } from "../consensus/consensus.ts";
import { heldByMember, olderMember } from "../errors.ts";
import { VersionGate, type VersionGateParts } from "./version-gate.ts";

const hset = encodeArguments(["HSET", "h", "f", "v"].map((word) => Buffer.from(word)));

test("a command that waits tries again at the next tick, although a later one is refused at once", () => {
  let nowMs = 0;
  let hold = Number.POSITIVE_INFINITY;
  const engine = new Engine([1, 2]);
  const members = ["n1", "n2"].map((id) => ({ id, isVoter: true, about: "" }));
  const gate = new VersionGate({
    engine,
    clock: { monotonicMs: () => nowMs } as Clock,
    consensus: {
      configuration: { members },
      roster: { engineVersionOf: () => undefined, engineVersionHoldOf: () => hold },
    } as unknown as Consensus,
    writeTimeoutMs: 1_000,
  });
  const refusal = (): string | undefined => gate.refusalOf(commandOf(hset), hset);
  // Every member supports the command, so only the leader's entry is missing.
  assert.equal(refusal(), undefined);
  nowMs = 1_000;
  assert.match(refusal()!, /^CLUSTERDOWN 'hset' waits for a leader/);
  assert.equal(gate.isAwaited, true);
  // A hold does not end by itself, so the command does not wait.
  hold = 1;
  assert.match(refusal()!, /^ERR 'hset' needs a newer release than engine-version-max allows on n1: to end/);
  engine.raiseVersion(engineVersionMax);
  assert.equal(refusal(), "");
});

test("beside a member of the previous release, every write waits until the cluster has its engine version", () => {
  const set = encodeArguments(["SET", "k", "v"].map((word) => Buffer.from(word)));
  const refusalOf = (version: number, ofPeer: number): string | undefined => {
    const engine = new Engine([1, 2]);
    engine.raiseVersion(version);
    const consensus = {
      configuration: { members: [{ id: "n2" }] },
      roster: { engineVersionOf: () => ofPeer, engineVersionHoldOf: () => Number.POSITIVE_INFINITY },
    };
    const parts = { engine, consensus, clock: { monotonicMs: () => 0 }, writeTimeoutMs: 1_000 };
    return new VersionGate(parts as unknown as VersionGateParts).refusalOf(commandOf(set), set);
  };
  const previous = previousRelease.engineVersion;
  assert.equal(refusalOf(previous - 1, previous), undefined);
  assert.equal(refusalOf(previous, previous), "");
  assert.equal(refusalOf(previous - 1, engineVersionMax), "");
});

test("the obstacle is a member with an older release, or else one that holds a lower engine version", () => {
  const ids = ["n1", "n2", "n3"];
  const obstacleOf = (versions: readonly (number | undefined)[], holds: readonly number[]) => {
    const roster = {
      engineVersionOf: (id: string) => versions[ids.indexOf(id)],
      engineVersionHoldOf: (id: string) => holds[ids.indexOf(id)],
    };
    const consensus = { configuration: { members: ids.map((id) => ({ id })) }, roster };
    return new VersionGate({ consensus } as unknown as VersionGateParts).obstacleTo({ since: 5, what: "X" });
  };
  assert.equal(obstacleOf([5, undefined, 6], [5, 6, 5]), undefined);
  assert.equal(obstacleOf([5, 5, 4], [5, 4, 5]), olderMember("X", "n3"));
  assert.equal(obstacleOf([5, 5, 5], [5, 4, 5]), heldByMember("X", "n2"));
});
