/** Runs the test files of its arguments in one process, each as a suite, so that hooks apply only to their file. */
import { createRequire } from "node:module";
import { describe } from "node:test";

const require = createRequire(import.meta.url);

for (const file of process.argv.slice(2)) describe(file, () => void require(file));
