import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type Program, requireProgram, requirePythonModule } from "../support/programs.ts";
import type { Store } from "./stores.ts";

const folder = join(import.meta.dirname, "../../../test/applications/frameworks");

/** Starts a program of the `frameworks` folder. `output` resolves when it exits, and rejects if it fails. */
export function start(
  interpreter: Program,
  file: string,
  { address }: Pick<Store, "address">,
  args: readonly unknown[],
): { child: ChildProcess; output: Promise<string> } {
  const child = spawn(interpreter.path, [join(folder, file), ...args.map(String)], {
    cwd: folder,
    env: {
      ...process.env,
      REDIS_URL: `redis://${address.host}:${address.port}/0`,
      PYTHONDONTWRITEBYTECODE: "1",
    },
  });
  const output = Promise.all([once(child, "exit"), text(child.stdout), text(child.stderr)]).then(
    ([[code], stdout, stderr]) => {
      assert.equal(code, 0, `${file} ${args[0]}: ${stdout.slice(0, 2_000)}${stderr.slice(0, 2_000)}`);
      return stdout.trim();
    },
  );
  return { child, output };
}

/** An application of a job queue. It records each finished job in the hash "done". */
interface Queue {
  readonly name: string;
  readonly file: string;
  readonly interpreter: Program;
}

export const celery: Queue = {
  name: "Celery",
  file: "celery_app.py",
  interpreter: requirePythonModule("celery"),
};
export const sidekiq: Queue = {
  name: "Sidekiq",
  file: "sidekiq_app.rb",
  interpreter: { path: requireProgram("ruby").path, skip: requireProgram("sidekiq").skip },
};
