import { Session } from "node:inspector/promises";

const sources = new URL("../../src/", import.meta.url).href;
/** On one node, only the simulated clients use these files. */
const clientFiles = /\/protocol\/(reply-decoder|request-encoder)\.js$/;

/** Counts the calls of the functions in `src`, with V8's precise coverage. Those of Node.js vary by release. */
export class CallCounter implements AsyncDisposable {
  readonly #session: Session = new Session();

  private constructor() {
    this.#session.connect();
  }

  static async start(): Promise<CallCounter> {
    const counter = new CallCounter();
    await counter.#session.post("Profiler.enable");
    await counter.#session.post("Profiler.startPreciseCoverage", { callCount: true });
    return counter;
  }

  /** Returns the calls since the last time, by file and function. */
  async take(): Promise<Map<string, number>> {
    const { result } = await this.#session.post("Profiler.takePreciseCoverage");
    const calls = new Map<string, number>();
    for (const { url, functions } of result) {
      if (!url.startsWith(sources) || clientFiles.test(url)) continue;
      for (const { functionName, ranges } of functions) {
        const name = `${url.slice(sources.length)} ${functionName}`;
        calls.set(name, (calls.get(name) ?? 0) + ranges[0]!.count);
      }
    }
    return calls;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#session.post("Profiler.stopPreciseCoverage");
    this.#session.disconnect();
  }
}
