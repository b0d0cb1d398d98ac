import assert from "node:assert/strict";
import { test } from "node:test";
import { previousRelease } from "../../engine/version.ts";
import type { ClusterStatus, NodeReport } from "../../remote/cluster-status.ts";
import { versionHoldOf } from "./version-hold.ts";

/** A shard whose members n1, n2, … have sent these reports. */
function shard(...reports: (Partial<NodeReport> | undefined)[]): { status: ClusterStatus } {
  const members = reports.map((report, i) => ({ id: `n${i + 1}`, report }));
  return { status: { members } as unknown as ClusterStatus };
}

const held = { engineVersion: 10, engineVersionMax: 10 };

test("a hold names its members and how to end it, also among older and unreachable members", () => {
  assert.equal(versionHoldOf([shard({ engineVersion: 10 }, {})]), undefined);
  const { notes, ...fields } = versionHoldOf([shard({}, held, undefined)])!;
  assert.deepEqual(fields, { ...held, members: ["n2"], canRollBack: true });
  assert.match(
    notes.join("\n"),
    /held at 10 by engine-version-max on n2, so members can return .*\nTo end the hold/,
  );
});

test("a rollback is not promised if a shard is above the hold or unreachable", () => {
  for (const other of [shard({ engineVersion: 11 }), { problem: "no answer" }]) {
    const { canRollBack, notes } = versionHoldOf([shard(held), other])!;
    assert.equal(canRollBack, false);
    assert.doesNotMatch(notes.join(), /can return/);
  }
});

test("a hold below the version of the data says which release it still allows", () => {
  const { notes } = versionHoldOf([shard({ ...held, engineVersion: 11 })])!;
  assert.match(
    notes.join("\n"),
    /11 cannot be undone.* readable by the release of version 11.\nTo end the hold/,
  );
});

test("the lowest hold and the highest version of the data count", () => {
  const { notes: _, ...fields } = versionHoldOf([shard({ engineVersion: 9, engineVersionMax: 11 }, held)])!;
  assert.deepEqual(fields, { ...held, members: ["n1", "n2"], canRollBack: true });
  assert.equal(versionHoldOf([shard({ engineVersionMax: 10 })])!.engineVersion, 0);
});

test("a hold below the previous release must end before the upgrade", () => {
  const lastNote = (version: number) => versionHoldOf([shard({ engineVersionMax: version })])!.notes.at(-1)!;
  assert.match(lastNote(previousRelease.engineVersion - 1), /^End this hold before you upgrade/);
  assert.doesNotMatch(lastNote(previousRelease.engineVersion), /^End this hold/);
});
