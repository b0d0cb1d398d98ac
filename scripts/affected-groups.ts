// Prints the test groups that the changes since a commit affect, for `.ci/run --since REV`.
import { join } from "node:path";
import { affectedGroups } from "../test/affected.ts";
import { changedFiles } from "./changes.ts";

const root = join(import.meta.dirname, "../..");
console.log(affectedGroups(root, changedFiles(root, process.argv[2] ?? "HEAD")).join(" "));
