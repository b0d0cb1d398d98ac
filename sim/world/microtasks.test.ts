import { execFileSync } from "node:child_process";
import { test } from "node:test";

test("microtasks can be drained after V8 has discarded unused bytecode", () => {
  const program = `import { inOwnTurn } from "${new URL("microtasks.js", import.meta.url)}";
    for (let round = 0; round < 3; round++) await inOwnTurn(gc);`;
  execFileSync(process.execPath, [
    "--expose-gc",
    "--stress-flush-code",
    "--input-type=module",
    "-e",
    program,
  ]);
});
