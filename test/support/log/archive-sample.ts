import type { ArchiveFile } from "../../../src/log/archive/archive-file.ts";

/** The content of the file in test/backup/golden/archive-1. */
export const archiveSample: ArchiveFile = {
  header: {
    nodeId: "node-1.2",
    clusterId: "0123456789abcdef0123456789abcdef",
    group: 3,
    previousIndex: 20,
    previousTerm: 3,
    lastIndex: 22,
    lastTerm: 4,
    coveredWallMs: 1_700_000_000_000,
    skipped: [{ index: 21, term: 3, position: 1 }],
  },
  entries: [
    { term: 3, index: 21, kind: 1, payload: Buffer.from("a batch of commands") },
    { term: 4, index: 22, kind: 2, payload: Buffer.alloc(0) },
  ],
};
