import assert from "node:assert/strict";
import { test } from "node:test";
import { UsageError } from "../base/errors.ts";
import { DestinationKeys } from "./destination-keys.ts";
import { openSource } from "./open-source.ts";
import { ImportReport } from "./report.ts";

const wrong: readonly (readonly [name: string, message: RegExp])[] = [
  [
    "mysql://localhost",
    /^mysql:\/\/ is not a supported source: expected redis:\/\/, .* or the path of an RDB file$/,
  ],
  ["redis://localhost/x", /expected redis:\/\/\[USER:PASSWORD@\]HOST:PORT\[\/DATABASE\]$/],
  ["localhost:1", /^there is no file localhost:1; a server is named redis:\/\/localhost:1$/],
];

for (const [name, message] of wrong)
  test(`${name} is rejected with a hint at the correct form`, async () => {
    // No connection is attempted, because the name is already invalid.
    const cluster = new DestinationKeys({ addresses: [], username: undefined, password: undefined, db: 0 });
    const parts = {
      name,
      options: {},
      isMirror: false,
      cluster,
      report: new ImportReport(),
      bars: { async begin() {}, update() {}, stop() {} },
    };
    await assert.rejects(async () => openSource(parts).copy(), { name: UsageError.name, message });
  });
