import { randomInt } from "node:crypto";
import { mkdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { requireRight } from "./programs.ts";

/** Options for the tests that listen on a subnet. On macOS and BSD, 127.0.0.1 is the only IPv4 loopback address. */
export const subnets: { skip: string | false } = requireRight(
  process.platform === "linux" || process.platform === "win32",
  "listen on loopback addresses other than 127.0.0.1",
  "run this test on Linux",
);

const locks: string[] = [];

process.on("exit", () => {
  for (const lock of locks) rmSync(lock, { recursive: true, force: true });
});

/**
 * Reserves a /24 network of loopback addresses until this process exits, and returns its prefix, such as
 * "127.8.15". Test files run concurrently, and their nodes listen on the same ports.
 */
export function reserveSubnet(): string {
  for (;;) {
    const subnet = `127.${randomInt(1, 255)}.${randomInt(255)}`;
    const lock = join(tmpdir(), `kvorum-subnet-${subnet}`);
    try {
      mkdirSync(lock);
      locks.push(lock);
      return subnet;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
    }
  }
}
