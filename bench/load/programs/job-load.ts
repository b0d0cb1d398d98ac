import { parseArgs } from "node:util";
import { Queue, Worker } from "bullmq";
import { Stopwatch } from "../stopwatch.ts";

/**
 * A BullMQ load: 50 callers add jobs one at a time, while a worker processes 50 concurrently.
 *
 *     node dist/bench/load/programs/job-load.js --port 6379 --worker-port 6380 --jobs 2000
 *
 * Prints the jobs completed per second and the latency from adding a job to its completion, as JSON.
 */
const { values: options } = parseArgs({
  options: { port: { type: "string" }, "worker-port": { type: "string" }, jobs: { type: "string" } },
});
const connection = { host: "127.0.0.1", port: Number(options.port) };
const jobs = Number(options.jobs);
const callers = 50;
/**
 * The fraction of the jobs that runs as warm-up, so that client and server code is compiled before the
 * measurement.
 */
const warmUpPart = 0.2;

const queue = new Queue("bench", { connection, defaultJobOptions: { removeOnComplete: true } });
const worker = new Worker("bench", async () => {}, {
  connection: { ...connection, port: Number(options["worker-port"]) },
  concurrency: callers,
});
// A job whose completion the server did not acknowledge would never finish here, so fail the load.
worker.on("error", (error) => {
  throw error;
});

await run(Math.ceil(jobs * warmUpPart));
const stopwatch = new Stopwatch();
await run(jobs, (ms) => stopwatch.record(ms));
stopwatch.print(jobs);
await worker.close();
await queue.close();

async function run(count: number, onDone?: (ms: number) => void): Promise<void> {
  let [unsent, undone] = [count, count];
  const add = async (): Promise<void> => {
    while (unsent-- > 0) await queue.add("job", { sentMs: performance.now() });
  };
  const allDone = new Promise<void>((resolve) => {
    worker.on("completed", ({ data }) => {
      onDone?.(performance.now() - data.sentMs);
      if (--undone === 0) resolve();
    });
  });
  await Promise.all([...Array.from({ length: callers }, add), allDone]);
  worker.removeAllListeners("completed");
}
