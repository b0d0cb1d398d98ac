import { existsSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";

/**
 * Removes the output of deleted sources from dist, so that no deleted test runs and nothing stale is
 * packaged. It runs after the compiler instead of emptying dist beforehand, so that a running node and `npm
 * start` never lose their files, even if the build fails.
 */
const output = join(import.meta.dirname, "..");
const root = join(output, "..");
const emitted = /\.(?:d\.ts|js|js\.map)$/;

for (const folder of ["src", "test", "bench", "scripts", "sim", "examples"]) {
  const from = join(output, folder);
  if (!existsSync(from)) continue;
  for (const entry of readdirSync(from, { recursive: true, encoding: "utf8" })) {
    const source = join(root, folder, entry.replace(emitted, ".ts"));
    if (emitted.test(entry) && !existsSync(source)) rmSync(join(from, entry));
  }
}
