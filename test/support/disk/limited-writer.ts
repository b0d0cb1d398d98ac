import { systemDisk } from "../../../src/platform/disk/disk-system.ts";

/**
 * A child process for tests. It writes past the file size limit set with `ulimit -f`, and prints the
 * resulting error.
 */
const file = await systemDisk.open(process.argv[2]!, { mode: "create" });
const parts = ["a", "b", "c"].map((letter) => Buffer.alloc(3000, letter));
file.write(parts, 100, (error) => console.log(String(error)));
