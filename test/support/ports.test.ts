import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { reservePort } from "./ports.ts";

test("no port is reserved twice, by one process or by two", async () => {
  const taken = await reservePort(2);
  // The other process draws both reserved ports, and then the same sequence for each of its calls.
  const program = `
    let next;
    require("node:crypto").randomInt = () => next++;
    import(${JSON.stringify(import.meta.resolve("./ports.js"))}).then(async ({ reservePort }) => {
      for (let call = 0; call < 2; call++) {
        next = ${taken};
        console.log(String(await reservePort()));
      }
    });`;
  const [first, second] = String(execFileSync(process.execPath, ["-e", program]))
    .split("\n")
    .map(Number);
  assert.ok(taken + 1 < first! && first! < second!, `${first} and ${second} after ${taken}`);
});
