import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { Address } from "../../src/base/address.ts";
import type { Connection, Mode } from "../support/clients/writing.ts";

/** redis-cli as a shell script uses it: one process for each command, and the next address after a failure. */
export function redisCli(path: string, mode: Mode, addresses: readonly Address[]): Connection {
  let failures = 0;
  async function run({ host, port }: Address, ...words: readonly string[]): Promise<string> {
    const { stdout } = await promisify(execFile)(path, ["-e", "-h", host, "-p", String(port), ...words]);
    return stdout.trimEnd();
  }
  async function call(...words: readonly string[]): Promise<string> {
    const address = addresses[failures % addresses.length]!;
    try {
      if (mode !== "sentinel") return await run(address, ...(mode === "cluster" ? ["-c"] : []), ...words);
      const [host, port] = (await run(address, "SENTINEL", "get-master-addr-by-name", "mymaster")).split(
        "\n",
      );
      if (port === undefined) throw new Error("the sentinel knows no master");
      return await run({ host: host!, port: Number(port) }, ...words);
    } catch (error) {
      failures++;
      throw error;
    }
  }
  const mayFail =
    /Could not connect|closed the connection|Connection reset|Broken pipe|knows no master|IDONTKNOW/;
  return {
    set: (key, value) => call("SET", key, value),
    get: async (key) => (await call("GET", key)) || null,
    close() {},
    ...(mode !== "plain" && { mayFail }),
  };
}
