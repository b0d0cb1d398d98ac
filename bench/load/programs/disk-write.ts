import { closeSync, constants, openSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { median } from "../../statistics.ts";

/**
 * Prints the median time in ms of one disk write: a synchronous write that replaces a page of a file.
 *
 *     node dist/bench/load/programs/disk-write.js FOLDER
 */
const writes = 101;
const path = join(process.argv[2]!, "page");
const page = Buffer.alloc(4_096);

writeFileSync(path, page, { flush: true });
const file = openSync(path, constants.O_WRONLY | constants.O_DSYNC);
const timesMs = Array.from({ length: writes }, () => {
  const startMs = performance.now();
  writeSync(file, page, 0, page.length, 0);
  return performance.now() - startMs;
});
closeSync(file);
console.log(median(timesMs));
