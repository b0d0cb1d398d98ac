import { parseArgs } from "node:util";
import { Queue, Worker } from "bullmq";
import { KvClient } from "../../../src/client/index.ts";
import { Stopwatch, warmUpFraction } from "../stopwatch.ts";

/**
 * A load of jobs: 50 callers add jobs one at a time, while a worker processes 50 concurrently. The library is
 * `bullmq` or `consume`. Both store JSON payloads and delete finished jobs.
 *
 *     node dist/bench/load/programs/job-load.js --library bullmq --port 6379 --worker-port 6380 --jobs 2000
 *
 * Prints the jobs completed per second and the latency from adding a job to the acknowledgment of its
 * completion, as JSON.
 */
const text = { type: "string" } as const;
const { values: options } = parseArgs({
  options: { library: text, port: text, "worker-port": text, jobs: text },
});
const host = "127.0.0.1";
const [port, workerPort] = [Number(options.port), Number(options["worker-port"])];
const jobs = Number(options.jobs);
const callers = 50;

interface Payload {
  readonly sentMs: number;
}

/** A producer and a worker, which calls `onCompleted` for each job. */
interface Library {
  add(payload: Payload): Promise<unknown>;
  close(): Promise<unknown>;
}

let onCompleted: (payload: Payload) => void;
const library = options.library === "consume" ? startConsume() : startBullMq();
await run(Math.ceil(jobs * warmUpFraction));
const stopwatch = new Stopwatch();
await run(jobs, (ms) => stopwatch.record(ms));
stopwatch.print(jobs);
await library.close();

async function run(count: number, onDone?: (ms: number) => void): Promise<void> {
  let [unsent, undone] = [count, count];
  const add = async (): Promise<void> => {
    while (unsent-- > 0) await library.add({ sentMs: performance.now() });
  };
  const allDone = new Promise<void>((resolve) => {
    onCompleted = ({ sentMs }): void => {
      onDone?.(performance.now() - sentMs);
      if (--undone === 0) resolve();
    };
  });
  await Promise.all([...Array.from({ length: callers }, add), allDone]);
}

function startBullMq(): Library {
  const queue = new Queue("bench", {
    connection: { host, port },
    defaultJobOptions: { removeOnComplete: true },
  });
  const worker = new Worker<Payload>("bench", async () => {}, {
    connection: { host, port: workerPort },
    concurrency: callers,
  });
  worker.on("completed", ({ data }) => onCompleted(data));
  worker.on("error", fail);
  return {
    add: (payload) => queue.add("job", payload),
    close: () => worker.close().then(() => queue.close()),
  };
}

function startConsume(): Library {
  const [producer, worker] = [new KvClient(`${host}:${port}`), new KvClient(`${host}:${workerPort}`)];
  const stream = producer.jobs<Payload>("bench");
  const working = worker.consume<Payload>(
    "bench",
    "workers",
    (job) => job.done().then(() => onCompleted(job.payload)),
    { concurrency: callers, onError: fail },
  );
  return {
    add: (payload) => stream.add(payload),
    close: () => Promise.all([producer.close(), worker.close(), working]),
  };
}

/** A job whose completion the server did not acknowledge would never finish here, so fail the load. */
function fail(error: unknown): never {
  throw error;
}
