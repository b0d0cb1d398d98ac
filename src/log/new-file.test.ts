import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { writeTo } from "./file-helpers.ts";
import { writeNewFile } from "./new-file.ts";

for (const [rule, existing, isForced, isValid, error] of [
  ["does not replace a file", "/out", false, true, /out exists/],
  ["does not replace the partial file of another command", "/out.partial", false, true, /out.partial exists/],
  ["replaces a file if forced", "/out", true, true, undefined],
  ["replaces a partial file if forced", "/out.partial", true, true, undefined],
  ["replaces nothing if its check fails", "/out", true, false, /damaged/],
] as const)
  test(`a new file ${rule}`, async () => {
    const disk = SimDisk.fromFiles(new Map([[existing, Buffer.from("old")]]));
    const writing = writeNewFile({
      disk,
      file: "/out",
      isForced,
      fill: (out) => writeTo(out, [Buffer.from("new")], 0),
      check: async () => assert.ok(isValid, "damaged"),
    });
    await (error ? assert.rejects(writing, error) : writing);
    const files = (error ? disk : disk.crash("all-lost")).snapshotFiles();
    assert.equal(String([...files]), error ? `${existing},old` : "/out,new");
  });
