import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Running } from "../support/command-line.ts";
import { requireProgram } from "../support/programs.ts";

const analyze = requireProgram("systemd-analyze");
const unit = "deploy/kvorum.service";

test("systemd accepts every line of the unit", analyze, async () => {
  // An unknown or invalid setting causes only a message, not another exit code.
  const ending = await new Running(analyze.path, ["verify", "--recursive-errors=no", unit], {}).ended;
  assert.deepEqual(ending, { code: 0, stdout: "", stderr: "" });
});

test("the unit has a static user, so that its state directory can be a mount point", () => {
  const settings = readFileSync(unit, "utf8").match(/^(?:DynamicUser|User|StateDirectory)=.*/gm);
  assert.deepEqual(settings, ["User=kvorum", "StateDirectory=kvorum"]);
});

test("the unit stops before its backups are unmounted, does not require them, and has its own journal tag", () => {
  const text = readFileSync(unit, "utf8");
  assert.deepEqual(text.match(/^\w+(?==.*\bvar-backups-kvorum\.mount)/gm), ["After"]);
  assert.match(text, /^SyslogIdentifier=kvorum$/m);
});

test("the sandbox lets the node write to the paths in the manual", () => {
  const text = readFileSync(unit, "utf8");
  const writable = [
    ...text.match(/(?<=^ReadWritePaths=(?:.* )?-)\S+/gm)!,
    `/run/${text.match(/(?<=^RuntimeDirectory=).*/m)}`,
  ];
  const manual = readFileSync("docs/operations/deploy.md", "utf8").split("## systemd")[1]!;
  const paths = manual.match(/(?<=^\| [^|]+ \| `)[^`]+/gm)!;
  assert.deepEqual(
    paths.map((path) => path.replace(/\/\w+\.\w+$/, "")),
    writable,
  );
});
