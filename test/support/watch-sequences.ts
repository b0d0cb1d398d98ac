import assert from "node:assert/strict";
import type { Send } from "./server/virtual-node.ts";

/** A model of one connection and the key that it watches. */
class Model {
  exists = false;
  watch: "none" | "unchanged" | "changed" = "none";

  write(exists: boolean): void {
    if (this.watch === "unchanged" && (this.exists || exists)) this.watch = "changed";
    this.exists = exists;
  }

  createAndDelete(): void {
    this.write(true);
    this.write(false);
  }

  begin(): void {
    if (this.watch === "none") this.watch = "unchanged";
  }

  /** Returns whether EXEC would execute its transaction. */
  end(): boolean {
    const isUnchanged = this.watch !== "changed";
    this.watch = "none";
    return isUnchanged;
  }
}

/** Commands, separated by semicolons, and their effect on the model. */
type Step = readonly [commands: string, apply: (model: Model) => void];

function stepsOn(key: string, unrelated: string): Step[] {
  const twin = `{${key}}twin`;
  const script = "redis.call('SET',KEYS[1],1)redis.call('DEL',KEYS[1])";
  return [
    [`WATCH ${key}`, (model) => model.begin()],
    ["UNWATCH", (model) => model.end()],
    ["MULTI; DISCARD", (model) => model.end()],
    [`MULTI; SET ${key} 1; EXEC`, (model) => model.end() && model.write(true)],
    [`GET ${key}`, () => {}],
    [`SET ${unrelated} 1; DEL ${unrelated}`, () => {}],
    [`SELECT 1; SET ${key} 1; DEL ${key}; SELECT 0`, () => {}],
    [`SET ${key} 1`, (model) => model.write(true)],
    [`SET ${twin} 1; RENAME ${twin} ${key}`, (model) => model.write(true)],
    [`DEL ${key}`, (model) => model.write(false)],
    [`RENAME ${key} ${twin}`, (model) => model.write(false)],
    [`PEXPIREAT ${key} 1`, (model) => model.write(false)],
    ["FLUSHDB", (model) => model.write(false)],
    [`EVAL ${script} 1 ${key}`, (model) => model.createAndDelete()],
  ];
}

function* sequencesOf(steps: readonly Step[], lengthMax: number): Generator<Step[]> {
  yield [];
  if (lengthMax > 0)
    for (const rest of sequencesOf(steps, lengthMax - 1)) for (const step of steps) yield [step, ...rest];
}

/**
 * Sends every sequence of up to `lengthMax` steps between WATCH and a transaction, and compares the reply to EXEC with
 * a model. Each is sent for a missing and an existing key, in one pipeline and command by command.
 */
export async function checkWatchSequences(
  send: Send,
  lengthMax: number,
  key: string = "k",
  unrelated: string = "other",
): Promise<void> {
  for (const steps of sequencesOf(stepsOn(key, unrelated), lengthMax))
    for (const exists of [false, true]) {
      const model = new Model();
      model.write(exists);
      model.begin();
      for (const [, apply] of steps) apply(model);
      const expected = model.end() ? String(Number(model.exists)) : "null";
      const pipeline = [
        `${exists ? `SET ${key} 0` : `DEL ${key}`}; WATCH ${key}`,
        ...steps.map(([commands]) => commands),
        `MULTI; EXISTS ${key}; EXEC`,
      ].join("; ");
      assert.equal((await send(pipeline)).at(-1), expected, `pipelined: ${pipeline}`);
      let reply: string | undefined;
      for (const command of pipeline.split("; ")) [reply] = await send(command);
      assert.equal(reply, expected, `one by one: ${pipeline}`);
    }
}
