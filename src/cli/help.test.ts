import assert from "node:assert/strict";
import { test } from "node:test";
import { NarrowCommand } from "./help.ts";

function helpWith(text: string): string {
  let output = "";
  new NarrowCommand("kvorum")
    .configureOutput({ writeOut: (part) => (output += part) })
    .addHelpText("after", text)
    .outputHelp();
  return output;
}

test("a long example is continued with backslashes, and keeps each option beside its value", () => {
  const output = helpWith(`  kvorum start${" --a value".repeat(18)}`);
  const lines = output.slice(output.indexOf("  kvorum start")).trimEnd().split("\n");
  assert.equal(lines.length, 3);
  assert.doesNotMatch(output, /.{81}/);
  for (const line of lines.slice(0, -1)) assert.match(line, /^ .* --a value \\$/);
});

test("a long paragraph is wrapped without backslashes", () => {
  assert.doesNotMatch(helpWith("word ".repeat(40)), /.{81}|\\/);
});
