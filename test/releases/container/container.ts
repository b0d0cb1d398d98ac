import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { memoryOf } from "../../../bench/measure/memory.ts";
import type { Address } from "../../../src/base/address.ts";
import type { Reply } from "../../../src/protocol/reply.ts";
import { generate } from "../../differential/generator.ts";
import { containerHeapOptions } from "../../support/container-heap.ts";
import { procfs } from "../../support/programs.ts";
import { redis8, startRedis8 } from "../../support/redis-server.ts";
import { RawClient } from "../../support/server/raw-client.ts";
import { testSize } from "../../support/test-size.ts";
import { Comparison, type Program } from "../comparison.ts";
import { conversationProgram, modes } from "../conversations.ts";
import { requireServers, startServers } from "../servers.ts";
import type { LargeProgram } from "./large-programs.ts";

const containerMiB = 512;
const needsServers = { skip: procfs.skip || requireServers(redis8).skip };

function startInContainers(): ReturnType<typeof startServers> {
  return startServers(() => startRedis8("--enable-debug-command", "yes"), {
    ids: ["n1"],
    flags: ["--container-memory", `${containerMiB}mb`],
    nodeOptions: containerHeapOptions(containerMiB),
  });
}

/** Returns the first error, or else a digest of all replies. */
function summarize(replies: readonly Reply[]): string {
  const error = replies.flat().find((reply) => typeof reply === "string" && reply.startsWith("-"));
  return String(error ?? createHash("sha1").update(JSON.stringify(replies)).digest("hex"));
}

function containerProgram(action: string, program: LargeProgram): Program {
  const pipelines = [...program()];
  return async function* ([address]) {
    using client = await RawClient.connect(address!.port, address!.host);
    for (const commands of pipelines) yield { action, result: summarize(await client.pipeline(commands)) };
  };
}

async function peakMiB({ host, port }: Address): Promise<number> {
  using client = await RawClient.connect(port, host);
  const [, pid] = /process_id:(\d+)/.exec(String(await client.call("INFO", "server")))!;
  return Math.ceil(memoryOf(Number(pid)).peakBytes / 1_048_576);
}

export function testLargePrograms(programs: Readonly<Record<string, LargeProgram>>): void {
  test("large programs keep the results of the previous release in 512 MiB", needsServers, async (t) => {
    const comparison = new Comparison();
    for (const [name, program] of Object.entries(programs))
      await t.test(name, async () => {
        await using servers = await startInContainers();
        await comparison.run(servers, containerProgram(name, program));
        assert.deepEqual(comparison.uncorrected.splice(0), []);
        // Nothing enforces the limit here. A program in which a release exceeds it never worked, and must be made smaller.
        for (const version of ["previous", "current"] as const) {
          const peak = await peakMiB(servers[version][0]!);
          assert.ok(peak <= containerMiB, `the ${version} release used ${peak} MiB`);
        }
      });
  });
}

export function testConversations(): void {
  test("generated commands keep the results of the previous release in 512 MiB", needsServers, async (t) => {
    await using servers = await startInContainers();
    const comparison = new Comparison();
    for (const [name, mode] of Object.entries(modes))
      for (let seed = 101; seed <= testSize(101, 105); seed++)
        await t.test(`seed ${seed}, ${name}`, () =>
          comparison.run(servers, conversationProgram(generate(seed), mode)),
        );
  });
}
