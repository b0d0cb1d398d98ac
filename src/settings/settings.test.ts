import assert from "node:assert/strict";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { readSettings } from "./read-settings.ts";
import { Settings } from "./settings.ts";
import { allSettings, defaults, formatValue } from "./table.ts";

test("names, aliases and keys are unique", () => {
  const names = allSettings.flatMap(({ name, aliases = [] }) => [name, ...aliases]);
  assert.equal(new Set(names).size, names.length);
  assert.equal(Object.keys(defaults).length, allSettings.length);
});

test("every default is parsed back from its own text in both syntaxes", () => {
  for (const setting of allSettings)
    for (const syntax of ["start", "config"] as const) {
      const value = defaults[setting.key];
      assert.deepEqual(
        setting.type.parse(String(formatValue(setting, value, syntax)), syntax),
        value,
        setting.name,
      );
    }
});

test("a partial client-output-buffer-limit keeps the defaults of the other classes", () => {
  const { values } = readSettings({
    flags: { "client-output-buffer-limit": "pubsub 1mb 2kb 3" },
    environment: {},
  });
  const pubsub = { hardBytes: 1_048_576, softBytes: 2_048, softMs: 3_000 };
  assert.deepEqual(values.outputLimits, { ...defaults.outputLimits, pubsub });
});

test("settings keep V8's fast properties, because every command reads them", () => {
  setFlagsFromString("--allow-natives-syntax");
  const hasFastProperties = new Function("object", "return %HasFastProperties(object)");
  const settings = new Settings(defaults, 2 ** 30);
  settings.update({ maxmemoryBytes: 2 ** 40, requirepass: "secret" });
  assert.equal(hasFastProperties(settings), true);
});
