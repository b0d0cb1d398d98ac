import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { commandsPage, commandsPath, configurationPage, configurationPath } from "../scripts/docs.ts";
import { stormFaults } from "../sim/world/knobs.ts";
import { strikes } from "./chaos/strikes.ts";

const root = join(import.meta.dirname, "../..");

test("docs/reference/commands.md matches the command definitions: if not, run node dist/scripts/docs.js", () => {
  assert.equal(readFileSync(commandsPath, "utf8"), commandsPage());
});

test("docs/reference/configuration.md matches the setting definitions: if not, run node dist/scripts/docs.js", () => {
  assert.equal(readFileSync(configurationPath, "utf8"), configurationPage());
});

test("test/README.md names each fault of the simulator and of real clusters", () => {
  const page = readFileSync(join(root, "test/README.md"), "utf8");
  const columns = page.split("\n").map((line) => line.split("|"));
  const missing = (names: readonly string[], column: number): string[] =>
    names.filter((name) => !columns.some((cells) => cells[column]?.includes(`\`${name}\``)));
  assert.deepEqual([missing(stormFaults, 2), missing(Object.keys(strikes), 4)], [[], []]);
});

test("each name in the table of faults is a simulator fault, a chaos fault or a test file", () => {
  const page = readFileSync(join(root, "test/README.md"), "utf8");
  const table = page.split("\n## ").find((section) => section.startsWith("Fault coverage"))!;
  const files = ["src", "test"].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: "utf8" }).map((path) => join(folder, path)),
  );
  const tests = files.map((path) => `/${path.replace(/(?:\.slow)?\.test\.ts$/, "")}`);
  const known = [...stormFaults, ...Object.keys(strikes)];
  const names = table
    .split("\n")
    .filter((line) => line.startsWith("| ") && !line.startsWith("| Fault"))
    .flatMap((line) => [...line.matchAll(/`(.*?)`/g)].map((match) => match[1]!));
  assert.ok(names.length > 50);
  assert.deepEqual(
    names.filter((name) => !known.includes(name) && !tests.some((path) => path.endsWith(`/${name}`))),
    [],
  );
});
