import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../test/support/log/harness.ts";
import { engineVersionMax, rulesAt } from "../../engine/version.ts";
import { ClusterTime } from "./cluster-time.ts";
import { Outages, type OutagesParts } from "./outages.ts";
import { decodeWallAhead } from "./wall-time-entry.ts";

test("a leader that was elected in engine version 1 logs the downtime once the version is raised", () => {
  const clock = new HandClock();
  clock.move(10_000);
  const engine = { version: 1, rules: rulesAt(1), wallAheadMs: 0, leases: { earliest: Infinity } };
  const time = new ClusterTime(clock, engine, false);
  time.adoptLeaderTime(clock.wallMs() - 3_000);
  time.leads = true;
  time.recordWallTime("n2", clock.wallMs());
  const offsets: number[] = [];
  const consensus = {
    leads: true,
    term: 2,
    otherVoters: ["n2", "n3"],
    status: () => ({ lastIndex: 2 }),
    propose: (_kind: number, payload: Buffer) => offsets.push(decodeWallAhead(payload)),
  };
  const progress = { applied: { term: 2, index: 2 } };
  const outages = new Outages({
    engine,
    time,
    consensus,
    progress,
    condition: {},
  } as unknown as OutagesParts);

  outages.compensate(time.estimate());
  assert.equal(offsets.length, 0);
  Object.assign(engine, { version: engineVersionMax, rules: rulesAt(engineVersionMax) });
  outages.compensate(time.estimate());
  outages.compensate(time.estimate());
  assert.deepEqual(offsets, [3_000]);
});
