import { randomBytes } from "node:crypto";
import { type Command, Option } from "commander";
import { limits } from "../../base/limits.ts";
import { openClient } from "../../remote/cluster-client.ts";
import { ReportedError } from "../failure.ts";
import { Load, type LoadOptions, type LoadResult, loadKinds } from "../load.ts";
import { wholeNumberOf } from "../option-values.ts";
import { write } from "../print/output.ts";
import { progressBar } from "../print/progress.ts";
import { Interruption } from "../shell/interruption.ts";
import { addTargetOptions, targetOf } from "../target.ts";

type Options = Readonly<Record<string, unknown>>;

export function addBenchCommand(program: Command): void {
  addTargetOptions(program.command("bench"))
    .addOption(
      new Option("--command <KIND>", "workload; mixed is one set per four gets")
        .choices(loadKinds)
        .default("set"),
    )
    .addOption(
      new Option("--callers <NUMBER>", "concurrent callers, each with one request in flight").default(
        "50",
        "50",
      ),
    )
    .addOption(new Option("--seconds <NUMBER>", "duration, after a short warm-up").default("5", "5"))
    .addOption(new Option("--value-bytes <NUMBER>", "size of the values").default("64", "64"))
    .addOption(
      new Option("--keys <NUMBER>", "number of keys; they are deleted afterwards").default("1000", "1000"),
    )
    .option("--json", "print as JSON")
    .addHelpText("after", help)
    .action((options: Options) => bench(options));
}

const help = `
All callers share this process and its client, which numbers writes so that it can retry them safely. To measure a server's peak throughput, run several processes.

Examples:
  kvorum bench
  kvorum bench -c 127.0.0.1:6379,127.0.0.1:6380 --command mixed --callers 200 --seconds 30`;

/** The timeout per operation. A slower operation counts as an error. */
const operationMs = 30_000;

async function bench(options: Options): Promise<void> {
  const load: LoadOptions = {
    kind: options.command as LoadOptions["kind"],
    callers: wholeNumberOf("--callers", options.callers, 1, limits.benchCallersMax),
    seconds: wholeNumberOf("--seconds", options.seconds, 1, limits.benchSecondsMax),
    valueBytes: wholeNumberOf("--value-bytes", options.valueBytes, 0, limits.valueBytesMax),
    keys: wholeNumberOf("--keys", options.keys, 1, limits.benchKeysMax),
  };
  const client = await openClient(targetOf(options), { timeoutMs: operationMs });
  // A random prefix, so that two benchmarks can run at the same time.
  const run = new Load(client, `kvorum-bench:${randomBytes(4).toString("hex")}:`, load);
  const interruption = new Interruption(() => run.stop());
  const bar = await progressBar("measuring");
  try {
    const result = await run.run(bar.update);
    bar.stop();
    await write(
      process.stdout,
      options.json === true ? `${JSON.stringify({ ...load, ...result })}\n` : textOf(load, result),
    );
    await reportErrors(result);
  } finally {
    bar.stop();
    interruption.stop();
    await client.close();
  }
}

async function reportErrors({ errors }: LoadResult): Promise<void> {
  const counts = Object.entries(errors).map(([code, count]) => `${code} ${count}`);
  if (counts.length === 0) return;
  await write(process.stderr, `kvorum: operations failed: ${counts.join(", ")}\n`);
  throw new ReportedError("operations failed");
}

function textOf(load: LoadOptions, { seconds, operations, perSecond, latencyMs }: LoadResult): string {
  const { kind, callers, valueBytes } = load;
  const { p50, p99, p999, max } = latencyMs;
  return [
    `${kind}, ${callers} callers, values of ${valueBytes} bytes, ${seconds.toFixed(1)} s`,
    `  ${count(perSecond)} operations per second (${count(operations)} in total)`,
    `  p50 ${ms(p50)}   p99 ${ms(p99)}   p99.9 ${ms(p999)}   max ${ms(max)}`,
    "",
  ].join("\n");
}

function count(value: number): string {
  return value.toLocaleString("en-US");
}

function ms(value: number): string {
  return `${value.toFixed(value < 10 ? 2 : value < 100 ? 1 : 0)} ms`;
}
