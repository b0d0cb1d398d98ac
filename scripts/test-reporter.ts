import { AssertionError } from "node:assert";
import { writeSync } from "node:fs";
import type { TestEvent } from "node:test/reporters";
import { inspect } from "node:util";

/** What a test process tells the runner. `path` has the names of a test's suites, and then its own. */
export type TestMessage =
  | { readonly type: "running" | "passed" | "suite-ended"; readonly path: readonly string[] }
  | { readonly type: "failed" | "skipped"; readonly path: readonly string[]; readonly reason: string };

/**
 * The node:test reporter of each test process. It sends lines of JSON to file descriptor 3, where the output of
 * tests cannot corrupt them, and prints diagnostics such as errors that were thrown after their test ended.
 */
export default async function* reporter(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  // Tests are dequeued in the order of execution, but reported in the order of declaration.
  let running: string[] = [];
  let reported: string[] = [];
  for await (const { type, data } of events) {
    if (type === "test:diagnostic" && !/^[a-z_]+ [\d.]+$/.test(data.message)) yield `${data.message}\n`;
    else if (type === "test:start") reported = [...reported.slice(0, data.nesting), data.name];
    else if (type === "test:dequeue") {
      running = [...running.slice(0, data.nesting), data.name];
      send({ type: "running", path: running });
    } else if (type === "test:pass" || type === "test:fail") {
      const path = [...reported.slice(0, data.nesting), data.name];
      if (type === "test:fail") send({ type: "failed", path, reason: describe(data.details.error) });
      else if ((data.skip ?? data.todo) !== undefined)
        send({ type: "skipped", path, reason: String(data.skip ?? data.todo) });
      else send({ type: data.details.type === "suite" ? "suite-ended" : "passed", path });
    }
  }
}

function send(message: TestMessage): void {
  writeSync(3, `${JSON.stringify(message)}\n`);
}

/** Returns the error that a test threw with its causes, without the stack frames of Node.js. */
function describe({ cause, message }: Error): string {
  // The message of an assertion already shows its values.
  const shown = cause instanceof AssertionError ? cause.stack : (cause ?? message);
  const text =
    typeof shown === "string" ? shown : inspect(shown, { maxStringLength: 200, maxArrayLength: 10 });
  return text.replace(/\n\s+at (?:.*\()?node:\S+/g, "");
}
