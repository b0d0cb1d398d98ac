import assert from "node:assert/strict";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { certificate, privateKey } from "../support/certificate.ts";
import { Running } from "../support/command-line.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

test("stopped nodes and clusters have printed nothing, and leave no handle, timer, listener or file", async () => {
  using certificates = new TemporaryFolder();
  using empty = new TemporaryFolder();
  writeFileSync(join(certificates.path, "certificate.pem"), certificate);
  writeFileSync(join(certificates.path, "key.pem"), privateKey);
  const args = [join(import.meta.dirname, "handles-program.js"), certificates.path];
  const environment = { TMPDIR: empty.path, KVORUM_LOGLEVEL: "debug", KVORUM_LISTEN: "invalid" };
  const ending = await new Running(process.execPath, args, { directory: empty.path, environment }).ended;
  assert.deepEqual(ending, { code: 0, stdout: "", stderr: "" });
  assert.deepEqual(readdirSync(empty.path), []);
});
