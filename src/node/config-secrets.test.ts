import assert from "node:assert/strict";
import { test } from "node:test";
import { ConfigError } from "../settings/config-error.ts";
import { readConfigFile } from "../settings/config-file.ts";
import { readConfig } from "./config.ts";

/** The secrets that a file puts into effect, and all messages about it. */
function read(
  text: string,
  flags: Record<string, string> = {},
): { secrets: string[]; messages: readonly string[] } {
  try {
    const { config, warnings } = readConfig({
      flags,
      environment: {},
      file: readConfigFile({ path: "f", text }),
    });
    return { secrets: [config.server.requirepass, config.place.secret], messages: warnings };
  } catch (error) {
    assert.ok(error instanceof ConfigError, String(error));
    return { secrets: [], messages: error.problems };
  }
}

const marks = [..."!&*#|>%@`'\"[]{},?-:~\\ ", "!!", "!<", "!e!", "! ", "- ", ": ", "? ", '"\\'];
const values = [
  ...marks.flatMap((mark) => [mark, `${mark}Zq9`, `${mark}Zq9 Zq8`, `Zq9 ${mark}Zq8`, `Zq9${mark}`]),
  ...[
    "null",
    "Null",
    "true",
    "0123",
    "0x1F",
    "1e3",
    ".inf",
    ".nan",
    "2001-01-01",
    "!!str",
    "!!null Zq9",
    "|\n  Zq9",
    ">\n  Zq9",
    "[Zq9]",
    "{Zq9}",
  ],
].map((value) => value.trim());

test("an unquoted secret is in effect as written, or is reported without being printed", () => {
  for (const name of ["requirepass", "cluster-secret"])
    for (const value of values) {
      const { secrets, messages } = read(`id: n1\n${name}: ${value}\ntimeout: 1\n`);
      assert.doesNotMatch(messages.join("\n"), /Z|q[89]/, value);
      if (secrets.includes(value) && value !== "") continue;
      assert.notEqual(messages.length, 0, `${name}: ${value}`);
      assert.notDeepEqual(secrets, ["", ""], `the node would start without a secret: ${value}`);
    }
});

test("quotes, comments, explicit types and aliases cause no warning", () => {
  for (const [text, secrets] of [
    ["requirepass: '!Zq9 #x' #remark", ["!Zq9 #x", ""]],
    ["requirepass: Zq9 # remark", ["Zq9", ""]],
    ["requirepass: !!str 0123", ["0123", ""]],
    ["requirepass: ''", ["", ""]],
    ["requirepass: |-\n  Zq9\n", ["Zq9", ""]],
    ["requirepass: &shared Zq9\ncluster-secret: *shared", ["Zq9", "Zq9"]],
  ] as const)
    assert.deepEqual(read(text), { secrets, messages: [] });
});

test("an empty flag that overrides a password is reported", () => {
  assert.deepEqual(read("requirepass: Zq9", { requirepass: "" }).messages, [
    "requirepass (f:1) has no effect: the empty --requirepass overrides it",
  ]);
});
