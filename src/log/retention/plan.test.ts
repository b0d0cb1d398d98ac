import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../base/limits.ts";
import { reserveFor, retainedBytesMax } from "./budget.ts";
import {
  type Base,
  bytesOf,
  type History,
  planRetention,
  type RetainedFile,
  type RetentionBounds,
} from "./plan.ts";

/** Eight segments of ten entries, each followed by a snapshot. Entry N is written at time N. */
const files: readonly RetainedFile[] = [1, 2, 3, 4, 5, 6, 7, 8].flatMap((n): RetainedFile[] => [
  { kind: "segment", name: `log${n}`, bytes: 100, firstIndex: 10 * n - 9, salt: n, previousSalt: n - 1 },
  { kind: "snapshot", name: `s${10 * n}`, bytes: 100, index: 10 * n, wallMs: 10 * n },
]);

function plan(bounds: Partial<RetentionBounds>, history: Partial<History> = {}): string {
  const { kept, oldest } = planRetention(
    {
      files,
      log: { firstIndex: 81, previousSalt: 8 },
      snapshots: [{ index: 90, wallMs: 90 }],
      resetIndex: 0,
      ...history,
    },
    { nowMs: 100, windowMs: 1000, bytesMax: 1e6, isShort: false, ...bounds },
  );
  return [`from ${oldest?.index}:`, ...kept.map(({ name }) => name)].join(" ");
}

test("the history starts at the last base before the window, and has few snapshots", () => {
  assert.equal(plan({}), "from 0: s10 s80 log1 log2 log3 log4 log5 log6 log7 log8");
  assert.equal(plan({ nowMs: 125, windowMs: 80 }), "from 40: s40 s60 s80 log5 log6 log7 log8");
  assert.equal(plan({ nowMs: 1089 }), "from 80: s80");
  assert.equal(plan({ nowMs: 1090 }), "from 90:");
});

test("the byte limit moves the start of the history", () => {
  assert.equal(plan({ bytesMax: 700 }), "from 40: s40 s60 s80 log5 log6 log7 log8");
  assert.equal(plan({ bytesMax: 0 }), "from 90:");
});

test("snapshots are removed before the window is shortened, except for one in the middle", () => {
  assert.equal(plan({ bytesMax: 900 }), "from 0: s40 log1 log2 log3 log4 log5 log6 log7 log8");
  assert.match(plan({ bytesMax: 900, isShort: true }), /^from [1-9]/);
});

test("the snapshot with the least log around it is removed first, but never the one that replaced the log", () => {
  const snapshotsOf = (bytesMax: number, history: Partial<History> = {}): string =>
    plan({ bytesMax }, history).replace(/ log1 .*/, "");
  assert.equal(snapshotsOf(1201), "from 0: s10 s50 s80");
  assert.equal(snapshotsOf(1200), "from 0: s10 s40 s70 s80");
  assert.equal(snapshotsOf(1199), "from 0: s10 s40 s70");
  assert.equal(snapshotsOf(1000), "from 0: s40 s70");
  assert.equal(snapshotsOf(1000, { snapshots: [] }), "from 0: s40 s70");
  assert.equal(snapshotsOf(1000, { resetIndex: 10 }), "from 10: s10 s40");
  assert.equal(snapshotsOf(1000, { resetIndex: 15 }), "from 20: s20 s50");
  const longerStart = files.map((file) => (file.name === "log1" ? { ...file, bytes: 400 } : file));
  assert.equal(snapshotsOf(1300, { files: longerStart }), "from 0: s10 s50");
  const longerEnd = files.map((file) => (file.name === "log8" ? { ...file, bytes: 400 } : file));
  assert.equal(snapshotsOf(1300, { files: longerEnd, snapshots: [] }), "from 0: s50 s80");
});

test("nothing before a missing segment is kept", () => {
  assert.equal(
    plan({}, { files: files.filter(({ name }) => name !== "log6") }),
    "from 60: s60 s80 log7 log8",
  );
});

test("the reported history starts at the snapshot that replaced the log", () => {
  assert.match(plan({}, { resetIndex: 50 }), /^from 50: s10 s50 s80 log1 /);
});

test("the snapshot before a mass deletion is kept", () => {
  const flushed = files.map((file) => (file.name === "s40" ? { ...file, bytes: 5000 } : file));
  assert.match(plan({}, { files: flushed }), / s40 /);
});

test("a disk that is sized by the production page keeps its hour under a steady load", () => {
  const [mib, hourMs, segmentBytes] = [2 ** 20, 3_600_000, limits.logSegmentBytesMax];
  for (const dataBytes of [10 * mib, 100 * mib, 1500 * mib])
    for (const hourBytes of [400 * mib, 3600 * mib]) {
      const diskBytes = 7 * dataBytes + 400 * mib + 2 * hourBytes;
      const segmentsPerSnapshot = Math.ceil(dataBytes / segmentBytes);
      const snapshots: Base[] = [];
      const wal: (RetainedFile & History["log"])[] = [];
      let retained: RetainedFile[] = [];
      for (let n = 1; n * segmentBytes < 3 * hourBytes + 4 * dataBytes; n++) {
        const nowMs = (n * segmentBytes * hourMs) / hourBytes;
        wal.push({
          kind: "segment",
          name: "",
          bytes: segmentBytes,
          firstIndex: n,
          salt: n,
          previousSalt: n - 1,
        });
        if (n % segmentsPerSnapshot === 0 && snapshots.push({ index: n, wallMs: nowMs }) > 2) {
          retained.push({ kind: "snapshot", name: "", bytes: dataBytes, ...snapshots.shift()! });
          while (wal[0]!.firstIndex <= snapshots[0]!.index) retained.push(wal.shift()!);
        }
        // A third snapshot is being written, and two segments are preallocated.
        const availableBytes = diskBytes - 3 * dataBytes - (wal.length + 2) * segmentBytes;
        const bytesMax = retainedBytesMax(retained, 0, {
          freeBytes: availableBytes - bytesOf(retained),
          reserveBytes: reserveFor(dataBytes),
          neighborBytes: [],
        });
        const { kept, isTruncated } = planRetention(
          { files: retained, log: wal[0]!, snapshots, resetIndex: 0 },
          { nowMs, windowMs: hourMs, bytesMax, isShort: false },
        );
        assert.equal(isTruncated, false, `${dataBytes} bytes of data, ${hourBytes} bytes per hour`);
        retained = retained.filter((file) => kept.includes(file));
      }
    }
});
