import { systemDisk } from "../../../src/platform/disk/disk-system.ts";

/**
 * A child process for tests. It locks a directory, prints the result, and holds the lock until its standard
 * input ends.
 */
try {
  const lock = await systemDisk.lock(process.argv[2]!);
  console.log(lock.weakness === undefined ? "locked" : `locked, but ${lock.weakness}`);
  process.stdin.resume().once("end", () => lock.release());
} catch (error) {
  console.log((error as Error).message);
}
