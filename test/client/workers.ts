import type { JobHandler, Namespace, WorkerOptions } from "../../src/client/index.ts";

export interface StartedWorker extends AsyncDisposable {
  readonly ended: Promise<void>;
}

/** Starts a worker. Disposing of it stops it and waits for its running jobs. */
export function startWorker<T>(
  client: Namespace,
  stream: string,
  handler: JobHandler<T>,
  options: WorkerOptions<T> = {},
  group: string = "g",
): StartedWorker {
  const stop = new AbortController();
  const ended = client.consume(stream, group, handler, { ...options, signal: stop.signal });
  return {
    ended,
    [Symbol.asyncDispose]: (): Promise<void> => {
      stop.abort();
      return ended;
    },
  };
}
